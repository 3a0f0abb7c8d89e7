/**
 * Tells in plain sentences what became of the demo's calls. Every statement comes from the report.
 */
import type { Report } from "@toolscope/core"

type Call = Report.Json["calls"][number]

const list = new Intl.ListFormat("en-GB")

export const accountOf = ({ calls }: Report.Json): string => {
  const about = (isMeant: (call: Call) => boolean, say: (names: string) => string): string | undefined => {
    const names = calls.filter(isMeant).map(({ id }) => `"${id.slice(id.lastIndexOf("/") + 1)}"`)
    return names.length === 0 ? undefined : say(list.format(names))
  }
  const hasEnded = (outcome: Call["outcome"]) => (call: Call) => call.outcome === outcome && !call.leftBehind
  return [
    about(hasEnded("Failed"), (names) => `${names} failed.`),
    about(hasEnded("Cancelled"), (names) => `Toolscope stopped and awaited ${names}.`),
    about(hasEnded("Unknown"), (names) => `${names} may have had a side effect.`),
    about(
      ({ leftBehind }) => leftBehind,
      (names) => `${names} may still be running.`
    ) ?? "Nothing is still running."
  ]
    .filter((sentence) => sentence !== undefined)
    .join(" ")
}
