/** Reads from the log for which signals and children a job still waits. */
import type { Mail } from "../../../Log.ts"
import type { Tick } from "../../log/encode.ts"
import type { InboxRecords } from "../../log/inbox/records.ts"
import { type Awaited, findAwaited, listSignals, type StoredSignal } from "../../log/signalMail.ts"
import { questionsOf } from "../read/storedQuestions.ts"
import { findEntryOfSignal } from "./unreadable.ts"

export interface AwaitedNow extends Awaited {
  /** Present if the job cannot read an awaited signal, and no person has closed that entry. */
  readonly unreadable: string | undefined
}

/** Leaves out the waits whose signal has come, although the job has yet to take it. */
export const findAwaitedNow = (
  session: string,
  ticks: ReadonlyArray<Tick>,
  mailbox: ReadonlyArray<Mail>,
  records: InboxRecords
): AwaitedNow => {
  const signals = listSignals(mailbox)
  const entryOf = (signal: StoredSignal) => findEntryOfSignal(session, records, signal)
  const arrived = new Set<string | undefined>(signals.filter((one) => !entryOf(one)).map(({ name }) => name))
  const questions = questionsOf(ticks).flatMap(({ question }) => (arrived.has(question.signal) ? [] : question))
  const awaited = findAwaited(questions)
  const entry = signals
    .flatMap((signal) => (awaited.signals.includes(signal.name) ? (entryOf(signal) ?? []) : []))
    .find(({ id }) => records.closingOf(id) === undefined)
  return { ...awaited, unreadable: entry && `${entry.why}: ${entry.error}` }
}
