/**
 * Looks after the lines in which a job waits. Only the first job of a line costs anything, however long that line is.
 *
 * - **No entry outlives its job.** A job that was deleted or given up never leaves its line by itself.
 * - **A line that stands still reaches a person**, through one entry in the inbox, for its first job.
 */
import { recordStuck } from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Runner } from "../../Runner.ts"
import { serviceNameOfProgram } from "../definition.ts"
import { withRealSleeps } from "../pollClock.ts"
import { findRequest, isUnfinished, readJob } from "../storedJob.ts"
import {
  type Entry,
  type Head,
  type Line,
  listLine,
  mailboxOf,
  placeOf,
  readHead,
  readListedLines,
  ticketOf,
  unlistLine
} from "./entries.ts"
import { linesOf, type Turns } from "./turns.ts"

const roundMillis = 2_000
const pauseBetweenLinesMillis = 20

/** How many jobs each round lets go once a deploy has removed `concurrency`. */
const releasedPerRound = 100

/** The id of a deleted job may have been used again, with another key or time of arrival. */
const listStaleEntries = Effect.fnUntraced(function* (
  { log, program }: Turns,
  line: Line,
  { all, next, places, waiting }: Head
): Effect.fn.Return<ReadonlyArray<Entry>, LogError> {
  const stale: Array<Entry> = []
  for (const id of new Set([...places, ...next, ...waiting.slice(0, 1)].map(({ job }) => job))) {
    const job = yield* readJob(log, id)
    const request = findRequest(job)
    const isInLine =
      request?.program === program.name &&
      isUnfinished(job) &&
      linesOf(program, request).some(({ keyDigest }) => keyDigest === line.keyDigest)
    const ownNames = isInLine ? [ticketOf(id, request).question, placeOf(id).question] : []
    stale.push(...all.filter(({ job, mail }) => job === id && !ownNames.includes(mail.question)))
  }
  return stale
})

const describeStandstill = ({ keyDigest }: Line, places: ReadonlyArray<Entry>): string => {
  const holders = `${places
    .slice(0, 3)
    .map(({ job }) => job)
    .join(", ")}${places.length > 3 ? " and others" : ""}`
  return keyDigest === undefined
    ? `it is queued, because all places of its Program's concurrency are taken, by ${holders}. It continues when one of them ends or waits`
    : `it is queued behind ${holders}, which has the same key. It continues when that job ends or is stopped`
}

const tendLine = Effect.fnUntraced(function* (
  turns: Turns,
  line: Line,
  waitForMillis: number
): Effect.fn.Return<void, LogError> {
  const { log, program } = turns
  const limit = line.keyDigest === undefined ? program.concurrency : 1
  const read = readHead(log, line, limit ?? releasedPerRound)
  let head = yield* read
  if (limit === undefined) yield* turns.call(head.waiting)
  for (let stale; (stale = limit === undefined ? head.all : yield* listStaleEntries(turns, line, head)).length > 0;) {
    for (const { mail } of stale) yield* log.drop(mailboxOf(line), mail)
    if (limit === undefined) return
    head = yield* read
  }
  const [first] = head.waiting
  if (first === undefined) {
    yield* unlistLine(log, line)
    // a job may have been turned away since
    if ((yield* read).waiting.length > 0) yield* listLine(log, line)
    return
  }
  if (head.next.length > 0) return yield* turns.call(head.next)
  const movedAt = Math.max(first.at, ...head.places.map(({ at }) => at))
  if ((yield* Clock.currentTimeMillis) < movedAt + waitForMillis) return
  // the cause `crashes` needs a person at once, and this job has had its wait
  const error = describeStandstill(line, head.places)
  yield* recordStuck(log, first.job, { cause: "crashes", error, keeper: serviceNameOfProgram(program.name) })
})

/** Without limits, this ends as soon as no job of an earlier deploy waits. */
export const watchLines = (
  turns: Turns,
  hasLimits: boolean,
  waitForMillis: number
): Effect.Effect<unknown, never, Runner> => {
  const round = Effect.gen(function* () {
    yield* withRealSleeps(Effect.sleep(roundMillis))
    const lines = yield* readListedLines(turns.log, turns.program.name)
    for (const line of lines) {
      yield* Effect.ignore(tendLine(turns, line, waitForMillis))
      yield* withRealSleeps(Effect.sleep(pauseBetweenLinesMillis))
    }
    return hasLimits || lines.length > 0
  })
  // the Program's own worker warns if the log cannot be read
  return Effect.repeat(
    Effect.orElseSucceed(round, () => true),
    { while: (goesOn) => goesOn }
  )
}
