/**
 * The stored form of a signal: an entry in the mailbox of its job. The mailbox keeps the name of a used entry, so each
 * sender's id counts once. The end of a child is a signal too, under a reserved name.
 */
import type { Json } from "effect/Schema"
import type { Mail } from "../../Log.ts"
import type { Question } from "../../Question.ts"
import { sha256 } from "../data/digest.ts"
import type { Tick } from "./encode.ts"

/** The answer of the entry. */
export interface SignalRecord {
  readonly version: 1
  readonly name: string
  /** The sender's id. */
  readonly id: string
  /** Exceeds that of each signal that was unread at the time. Clocks could not order two signals of one millisecond. */
  readonly order: number
  readonly value: Json
}

export interface StoredSignal extends SignalRecord {
  /** The name of the entry. */
  readonly entry: string
  readonly at: number
}

/** The input with which the log notes that the job's code has received a signal. `taker` identifies the wait that got it. */
export type TakenSignal = { readonly entry: string; readonly taker: string }

/** The `?` makes the index of the inbox notice the entry, as it notices a reply. */
export const signalEntryPrefix = "?signal "

/** We hash the names, because a log may limit the length of an entry's name, and does not encrypt it. */
export const signalEntryOf = (name: string, id: string): string =>
  signalEntryPrefix + sha256(JSON.stringify([name, id]))

export const isSignal = ({ question }: Pick<Mail, "question">): boolean => question.startsWith(signalEntryPrefix)

export const encodeSignal = ({ at, entry, id, name, order, value, version }: StoredSignal): Mail => ({
  question: entry,
  askedAt: 0,
  at,
  reply: { answer: { version, name, id, order, value } }
})

/** Lists the signals of a mailbox, the oldest first. */
export const listSignals = (mailbox: ReadonlyArray<Mail>): ReadonlyArray<StoredSignal> =>
  mailbox
    .flatMap(({ at = 0, question, reply }) =>
      isSignal({ question }) && "answer" in reply
        ? { ...(reply.answer as unknown as SignalRecord), entry: question, at }
        : []
    )
    .sort((a, b) => a.order - b.order || a.at - b.at)

export const listTakenSignals = (ticks: ReadonlyArray<Tick>): ReadonlyArray<TakenSignal> =>
  ticks.flatMap(({ input }) => (input?.kind === "signal" ? (input.value as TakenSignal) : []))

/** The application's signals that a job has not taken. Their values may hold secrets, which only the job's schemas could mask. */
export const listUnreadSignals = (
  ticks: ReadonlyArray<Tick>,
  mailbox: ReadonlyArray<Mail>
): ReadonlyArray<{ readonly name: string; readonly id: string; readonly sentAt: number }> => {
  const taken = new Set(listTakenSignals(ticks).map(({ entry }) => entry))
  return listSignals(mailbox)
    .filter(({ entry, name }) => !taken.has(entry) && !name.startsWith(reservedPrefix))
    .map(({ at, id, name }) => ({ name, id, sentAt: at }))
}

// ---- children

/** Begins the names of Toolscope's own signals, steps and patches. */
export const reservedPrefix = "toolscope/"

const childPrefix = `${reservedPrefix}child `

/** `key` has no space, and tells the waits for one child apart. */
export const signalOfChild = (key: string, child: string): string => `${childPrefix}${key} ${child}`

/** Returns `undefined` for a signal of the application. */
export const childOfSignal = (name: string): string | undefined =>
  name.startsWith(childPrefix) ? name.slice(name.indexOf(" ", childPrefix.length) + 1) : undefined

// ---- open questions

export const isForPerson = ({ signal }: Pick<Question, "signal">): boolean => signal === undefined

/** The signals and children for which a job waits. */
export interface Awaited {
  /** The names of the signals. */
  readonly signals: ReadonlyArray<string>
  /** The ids of the children. */
  readonly children: ReadonlyArray<string>
}

export const findAwaited = (questions: ReadonlyArray<Question>): Awaited => {
  const names = questions.flatMap(({ signal, state }) => (state === "open" ? (signal ?? []) : []))
  return {
    signals: [...new Set(names.filter((name) => childOfSignal(name) === undefined))],
    children: [...new Set(names.flatMap((name) => childOfSignal(name) ?? []))]
  }
}
