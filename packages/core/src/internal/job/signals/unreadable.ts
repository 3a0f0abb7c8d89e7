/**
 * Tells a person of a stored signal that the schema of its job rejects, as after a deploy has changed that schema.
 *
 * - **One entry for each signal**, however often the job runs. The entry closes by itself once the job has taken that signal.
 * - **The job keeps waiting** for the next signal of that name, so a person can also send a corrected one.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import { describeIssues, type Issue } from "../../data/json/codec.ts"
import { logWarning } from "../../data/warnings.ts"
import { closeEntry, type InboxRecords, readRecords, writeRecord } from "../../log/inbox/records.ts"
import { listStalls, type ListedStall } from "../../log/inbox/stallRecords.ts"
import { childOfSignal, type StoredSignal } from "../../log/signalMail.ts"

type Issues = ReadonlyArray<Pick<Issue, "message" | "pointer">>

export interface UnreadableSignalsHost {
  readonly home: { readonly log: Log; readonly id: string }
  readonly lateWork: { readonly serviceFields: { readonly keeper?: string } }
  /** Writes to the log in the background. The job neither suspends nor returns before that has ended. */
  updateLog(update: Effect.Effect<unknown, LogError>): void
}

/** The answer to the question of a signal has the signal in its field `value`. */
export const withPointersIntoValue = (issues: Issues): Issues =>
  issues.map(({ message, pointer }) => ({ message, pointer: pointer.replace(/^\/value/, "") }))

/** This text is stored, and identifies the entry of a signal. */
const describeSignal = ({ id, name }: StoredSignal): string =>
  `its job cannot read the signal ${JSON.stringify(name)} with the id ${JSON.stringify(id)}`

/** The entry that says that the job could not read this signal. It may be closed. */
export const findEntryOfSignal = (
  session: string,
  records: InboxRecords,
  signal: StoredSignal
): ListedStall | undefined => listStalls(session, records).find(({ why }) => why === describeSignal(signal))

const remedy = "Mend the schema and retry this entry, or send a corrected signal and close it"

export class UnreadableSignals {
  private readonly host: UnreadableSignalsHost
  /** The signals that the code of this run has rejected. */
  private readonly entries = new Set<string>()
  /** Numbers the records one after the other. */
  private lastReport: Effect.Effect<unknown, LogError> = Effect.void

  constructor(host: UnreadableSignalsHost) {
    this.host = host
  }

  has({ entry }: StoredSignal): boolean {
    return this.entries.has(entry)
  }

  add(signal: StoredSignal, issues: Issues): void {
    this.entries.add(signal.entry)
    this.lastReport = Effect.runSync(Effect.cached(Effect.andThen(this.lastReport, this.report(signal, issues))))
    this.host.updateLog(this.lastReport)
  }

  private report(signal: StoredSignal, issues: Issues): Effect.Effect<void, LogError> {
    const { id: session, log } = this.host.home
    const { keeper = "" } = this.host.lateWork.serviceFields
    const why = describeSignal(signal)
    const error = `${describeIssues(withPointersIntoValue(issues))}. ${remedy}`
    return Effect.gen(function* () {
      const records = yield* readRecords(log, session)
      if (findEntryOfSignal(session, records, signal) !== undefined) return
      const stall = { at: yield* Clock.currentTimeMillis, keeper, tool: "signal", why, error, canRetry: true }
      yield* writeRecord(log, session, ["stalled", "work", listStalls(session, records).length], stall)
      yield* logWarning(`toolscope: session ${session}: ${why}: ${error}`)
    })
  }

  /** Call this when the job has taken a signal, which an earlier run may have rejected. */
  closeEntryOf(signal: StoredSignal): Effect.Effect<unknown, LogError> {
    const { id: session, log } = this.host.home
    if (childOfSignal(signal.name) !== undefined) return Effect.void
    return Effect.flatMap(Effect.zip(readRecords(log, session), Clock.currentTimeMillis), ([records, at]) => {
      const entry = findEntryOfSignal(session, records, signal)
      const isOpen = entry !== undefined && records.closingOf(entry.id) === undefined
      return isOpen ? closeEntry(log, session, entry.id, { as: "happened", at, through: "repeat" }) : Effect.void
    })
  }
}
