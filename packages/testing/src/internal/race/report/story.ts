/**
 * Tells the events of a run in their order.
 */
import { basename } from "node:path"
import type { Place } from "../owner.ts"

export type Entry = Place & { readonly time: number; readonly words: string } & (
    { readonly _tag: "event" | "line" } | { readonly _tag: "change"; readonly others: ReadonlyArray<Place> }
  )

/** A long story keeps so many entries on each side of its change, and at its end. */
const margin = 15

/** A report shows only the last of the lines that an owner passes in one go. */
const isPassedOver = (entry: Entry, next: Entry | undefined): boolean =>
  entry._tag === "line" && next?._tag === "line" && next.owner === entry.owner && next.time === entry.time

const wordsOf = ({ _tag, line, words }: Entry): string => {
  if (line === undefined || _tag === "change") return words
  return _tag === "line" ? `${words} ${basename(line)}` : `${words} (${basename(line)})`
}

export const showStory = (story: ReadonlyArray<Entry>): ReadonlyArray<string> => {
  const entries = story.filter((entry, i) => !isPassedOver(entry, story[i + 1]))
  const change = entries.findIndex(({ _tag }) => _tag === "change")
  const centre = Math.max(change, margin)
  const isChange = (i: number): boolean => entries[i]?._tag === "change"
  const isKept = (i: number): boolean => isChange(i) || Math.abs(i - centre) <= margin || i >= entries.length - margin
  const times = entries.map(({ time }) => `${Math.round(time - entries[0]!.time)} ms`)
  const width = times.at(-1)?.length ?? 0
  return entries.flatMap((entry, i) => {
    if (isKept(i)) return `  ${isChange(i) ? ">" : " "} ${times[i]!.padStart(width)}  ${wordsOf(entry)}`
    return isKept(i + 1) ? "    …" : []
  })
}
