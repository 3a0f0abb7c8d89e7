/**
 * Tells in plain sentences what became of the demo's calls. Every statement comes from the report.
 */
import type { Report } from "@toolscope/core"

type Call = Report.Json["calls"][number]

const list = new Intl.ListFormat("en-GB")

export const accountOf = ({ calls }: Report.Json): string => {
  const about = (isMeant: (call: Call) => boolean, say: (tools: string) => string): string | undefined => {
    const tools = calls.filter(isMeant).map(({ tool }) => tool)
    return tools.length === 0 ? undefined : say(list.format(tools))
  }
  const hasEnded = (outcome: Call["outcome"]) => (call: Call) => call.outcome === outcome && !call.leftBehind
  return [
    `${calls.filter(hasEnded("Succeeded")).length} of ${calls.length} calls succeeded.`,
    about(hasEnded("Failed"), (tools) => `${tools} failed.`),
    about(hasEnded("Cancelled"), (tools) => `Toolscope stopped ${tools}, and waited for the end.`),
    about(hasEnded("Skipped"), (tools) => `${tools} never had to start.`),
    about(
      ({ effects }) => effects.some(({ state }) => state === "committed"),
      (tools) => `${tools} had a side effect.`
    ),
    about(hasEnded("Unknown"), (tools) => `${tools} may have had a side effect.`),
    about(
      ({ leftBehind }) => leftBehind,
      (tools) => `${tools} may still be running.`
    ) ?? "Nothing is still running."
  ]
    .filter((sentence) => sentence !== undefined)
    .join("\n")
}
