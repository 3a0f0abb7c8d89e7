/**
 * The fault that nobody runs a job again, after a crash or after an answer. Only a job that has begun a write, and has not
 * ended, can suffer it.
 *
 * **A reported loss is no failure.** No code can finish such a job. So the invariant may fail if the job has an entry in the
 * inbox, of which a person would be told. The summary counts those runs.
 */
import type { Inbox } from "@toolscope/core"
import type { Row } from "@toolscope/core/internal/shared/inbox"
import { inboxWorkersOf } from "@toolscope/core/internal/shared/sweep"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import { IdleTime } from "./idleTime.ts"
import type { Process } from "./process.ts"

/** The application's worker gets this long to alert somebody, or to end the job. */
const workerLimitMillis = 3_600_000

/** Returns whether this trial abandons the job here. */
export const injectAbandonment = Effect.fnUntraced(function* (
  { trial }: Process,
  after: "crash" | "answer"
): Effect.fn.Return<boolean, LogError> {
  if (!trial.isStrict || !trial.hasBegunWrite || !(yield* trial.storage.hasUnfinishedJob)) return false
  const fault = trial.reachStrictPoint(after === "crash" ? "restart" : "rerun", `the job after ${after}`, "the job")
  if (fault !== undefined) trial.recordEvent({ _tag: "fault", fault })
  return fault !== undefined
})

type Worker = Pick<Inbox.Options<unknown>, "onPerson" | "review">

/** Gives the job its entry, and lets the workers in the test's `layer` work on it. Returns those workers. */
export const awaitOwnWorkers = Effect.fnUntraced(function* (
  process: Process
): Effect.fn.Return<ReadonlyArray<Worker>, LogError> {
  const { log, trial, world } = process
  yield* trial.storage.recordKilledWrites
  const idleTime = new IdleTime(process)
  yield* idleTime.awaitQuietRound
  const workers = [...inboxWorkersOf(log)] as ReadonlyArray<Worker>
  const endsAt = world.now + workerLimitMillis
  while (workers.length > 0) {
    const dueAt = yield* idleTime.findNextDueTime()
    if (dueAt > endsAt) break
    idleTime.skipTo(dueAt)
    yield* idleTime.awaitQuietRound
  }
  return workers
})

/** A test without a worker says nothing about alerts, so an entry is enough there. */
export const isLossReported = (rows: ReadonlyArray<Row>, ownWorkers: ReadonlyArray<Worker>): boolean => {
  const isAlerted = ({ state }: Row): boolean =>
    ownWorkers.some(({ onPerson, review }) => onPerson !== undefined && (state !== "review" || review !== false))
  const openRows = rows.filter(({ state }) => state === "open" || state === "review")
  return openRows.some((row) => ownWorkers.length === 0 || isAlerted(row))
}
