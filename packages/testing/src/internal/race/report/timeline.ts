/**
 * Formats the timeline of a run: its events, its changes, and the source lines that it passed.
 */
import { basename } from "node:path"
import type { OwnerLocation } from "../owner.ts"

export type TimelineEntry = OwnerLocation & { readonly time: number; readonly description: string } & (
    { readonly _tag: "event" | "line" } | { readonly _tag: "change"; readonly others: ReadonlyArray<OwnerLocation> }
  )

/** A long timeline shows so many entries on each side of its change, and at its end. */
const contextEntries = 15

/** A report shows only the last of the lines that an owner passes in one go. */
const isSupersededLine = (entry: TimelineEntry, next: TimelineEntry | undefined): boolean =>
  entry._tag === "line" && next?._tag === "line" && next.owner === entry.owner && next.time === entry.time

const describeEntry = ({ _tag, line, description }: TimelineEntry): string => {
  if (line === undefined || _tag === "change") return description
  return _tag === "line" ? `${description} ${basename(line)}` : `${description} (${basename(line)})`
}

export const showTimeline = (timeline: ReadonlyArray<TimelineEntry>): ReadonlyArray<string> => {
  const entries = timeline.filter((entry, i) => !isSupersededLine(entry, timeline[i + 1]))
  const changeIndex = entries.findIndex(({ _tag }) => _tag === "change")
  const centre = Math.max(changeIndex, contextEntries)
  const isChange = (i: number): boolean => entries[i]?._tag === "change"
  const isShown = (i: number): boolean =>
    isChange(i) || Math.abs(i - centre) <= contextEntries || i >= entries.length - contextEntries
  const times = entries.map(({ time }) => `${Math.round(time - entries[0]!.time)} ms`)
  const width = times.at(-1)?.length ?? 0
  return entries.flatMap((entry, i) => {
    if (isShown(i)) return `  ${isChange(i) ? ">" : " "} ${times[i]!.padStart(width)}  ${describeEntry(entry)}`
    return isShown(i + 1) ? "    …" : []
  })
}
