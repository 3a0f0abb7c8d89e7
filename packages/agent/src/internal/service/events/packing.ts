/**
 * A full page of events as one entry, in which the pieces of a text share their fields. Unpacking restores each event
 * with its cursor and its stamp, so a client that resumes notices nothing. Only bulky transient parts are dropped. Pure.
 *
 * Every entry must have an `askedAt`, which events leave at 0.
 */
import type { Log } from "@toolscope/core"
import { packedPageEntryName } from "@toolscope/core/internal/shared/chats"
import type * as Schema from "effect/Schema"

/** Events that follow each other from the cursor `from` on, and differ only in their `delta`. */
export type PackedEventSeries = {
  readonly from: number
  readonly by?: string
  readonly event: Schema.JsonObject
  readonly deltas?: Array<string>
}

const cursorOf = ({ question }: Log.Mail): number => Number(question.slice("event ".length))

export const pack = (page: ReadonlyArray<Log.Mail>): Schema.Json => {
  const allSeries: Array<PackedEventSeries> = []
  for (const entry of page.toSorted((a, b) => cursorOf(a) - cursorOf(b))) {
    const { answer, ...stamp } = entry.reply as { readonly answer: Schema.JsonObject; readonly by?: string }
    const { delta, ...event } = answer
    const from = cursorOf(entry)
    const lastSeries = allSeries.at(-1)
    if (typeof delta !== "string") allSeries.push({ from, ...stamp, event: answer })
    else if (
      lastSeries?.deltas &&
      lastSeries.by === stamp.by &&
      JSON.stringify(lastSeries.event) === JSON.stringify(event)
    )
      lastSeries.deltas.push(delta)
    else allSeries.push({ from, ...stamp, event, deltas: [delta] })
  }
  return allSeries
}

/** Stands in for a dropped transient part, so that its cursor stays taken. No response shows it. */
export const droppedPart = { type: "data-toolscope-dropped", data: null, transient: true } as const

/** The characters of transient parts that a page may keep. */
const maxTransientCharacters = 8_000

const eventInEntry = ({ reply }: Log.Mail): Schema.JsonObject =>
  (reply as { readonly answer: Schema.JsonObject }).answer

const isTransient = (entry: Log.Mail): boolean => {
  const { _tag, chunk } = eventInEntry(entry)
  return _tag === "Shown" && (chunk as Schema.JsonObject)["transient"] === true
}

/** Returns `undefined` if the transient parts of this page are too small to matter. */
export const withoutTransient = (page: ReadonlyArray<Log.Mail>): ReadonlyArray<Log.Mail> | undefined => {
  if (JSON.stringify(page.filter(isTransient).map(eventInEntry)).length <= maxTransientCharacters) return undefined
  const answer = { _tag: "Shown", chunk: droppedPart }
  return page.map((entry) => (isTransient(entry) ? { ...entry, reply: { ...entry.reply, answer } } : entry))
}

export const isPacked = ({ question }: Log.Mail): boolean => question === packedPageEntryName

const expandSeries = ({ deltas, event, from, ...stamp }: PackedEventSeries): ReadonlyArray<Log.Mail> =>
  (deltas?.map((delta) => Object.assign({}, event, { delta })) ?? [event]).map((answer, i) => ({
    question: `event ${from + i}`,
    askedAt: 0,
    reply: { answer, ...stamp }
  }))

/**
 * Expands packed entries. If a replaced writer stored an event under the same name during the packing, the packed event
 * wins.
 */
export const unpack = (mail: ReadonlyArray<Log.Mail>): ReadonlyArray<Log.Mail> => {
  if (!mail.some(isPacked)) return mail
  const series = mail
    .filter(isPacked)
    .flatMap(({ reply }) => (reply as { readonly answer: Array<PackedEventSeries> }).answer)
  const entries = [...mail.filter((entry) => !isPacked(entry)), ...series.flatMap(expandSeries)]
  return [...new Map(entries.map((entry) => [entry.question, entry])).values()]
}
