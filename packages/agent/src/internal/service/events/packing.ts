/**
 * A full page of events as one entry, in which the pieces of a text share their fields. Unpacking restores each event
 * with its cursor and its stamp, so a client that resumes notices nothing. Only bulky transient parts are dropped. Pure.
 */
import type { Log } from "@toolscope/core"
import { packedName } from "@toolscope/core/internal/shared/chats"
import type * as Schema from "effect/Schema"

/** Events that follow each other from the cursor `from` on, and differ only in their `delta`. */
export type Series = {
  readonly from: number
  readonly by?: string
  readonly event: Schema.JsonObject
  readonly deltas?: Array<string>
}

const cursorOf = ({ question }: Log.Mail): number => Number(question.slice("event ".length))

export const pack = (page: ReadonlyArray<Log.Mail>): Schema.Json => {
  const all: Array<Series> = []
  for (const entry of page.toSorted((a, b) => cursorOf(a) - cursorOf(b))) {
    const { answer, ...stamp } = entry.reply as { readonly answer: Schema.JsonObject; readonly by?: string }
    const { delta, ...event } = answer
    const [from, last] = [cursorOf(entry), all.at(-1)]
    if (typeof delta !== "string") all.push({ from, ...stamp, event: answer })
    else if (last?.deltas && last.by === stamp.by && JSON.stringify(last.event) === JSON.stringify(event))
      last.deltas.push(delta)
    else all.push({ from, ...stamp, event, deltas: [delta] })
  }
  return all
}

/** Keeps the cursor of a transient part. No response shows it. */
export const droppedPart = { type: "data-toolscope-dropped", data: null, transient: true } as const

/** The characters of transient parts that a page may keep. */
const mostTransient = 8_000

const answerIn = ({ reply }: Log.Mail): Schema.JsonObject => (reply as { readonly answer: Schema.JsonObject }).answer

const isTransient = (entry: Log.Mail): boolean => {
  const { _tag, chunk } = answerIn(entry)
  return _tag === "Shown" && (chunk as Schema.JsonObject)["transient"] === true
}

/** Returns `undefined` if the transient parts of this page are too small to matter. */
export const withoutTransient = (page: ReadonlyArray<Log.Mail>): ReadonlyArray<Log.Mail> | undefined => {
  if (JSON.stringify(page.filter(isTransient).map(answerIn)).length <= mostTransient) return undefined
  const answer = { _tag: "Shown", chunk: droppedPart }
  return page.map((entry) => (isTransient(entry) ? { ...entry, reply: { ...entry.reply, answer } } : entry))
}

export const isPacked = ({ question }: Log.Mail): boolean => question === packedName

const entriesOf = ({ deltas, event, from, ...stamp }: Series): ReadonlyArray<Log.Mail> =>
  (deltas?.map((delta) => Object.assign({}, event, { delta })) ?? [event]).map((answer, i) => ({
    question: `event ${from + i}`,
    askedAt: 0,
    reply: { answer, ...stamp }
  }))

/** A packed event beats one that a replaced writer has stored under its name in the moment of packing. */
export const unpack = (mail: ReadonlyArray<Log.Mail>): ReadonlyArray<Log.Mail> => {
  if (!mail.some(isPacked)) return mail
  const series = mail.filter(isPacked).flatMap(({ reply }) => (reply as { readonly answer: Array<Series> }).answer)
  const entries = [...mail.filter((one) => !isPacked(one)), ...series.flatMap(entriesOf)]
  return [...new Map(entries.map((one) => [one.question, one])).values()]
}
