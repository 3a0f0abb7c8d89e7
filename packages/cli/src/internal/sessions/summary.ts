/**
 * The state of a stored session, derived from its log and from whether its process still runs.
 */
import { type Log, type Report, Session } from "@toolscope/core"
import { findWakeTime, programServicePrefix } from "@toolscope/core/internal/shared/inbox"
import { mayReportFailure } from "@toolscope/core/internal/shared/reports"
import type { Tick } from "@toolscope/core/internal/shared/runners"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { hostname } from "node:os"
import { isLeftInRead } from "./stalled.ts"

export interface Summary extends SqlLog.StoredSession {
  /**
   * - `running`: a process runs it.
   * - `unfinished`: its process or its job has died, or its runner has given up, so the same command continues it.
   * - `suspended`: it waits for answers, signals or children, or its runner wakes it after a sleep.
   * - Otherwise the status of its job or, if that job returns a report, of the report.
   */
  readonly state: "running" | "unfinished" | "suspended" | Report.Json["status"]
  readonly runs: ReadonlyArray<Session.StoredRun>
  /** Present if it is `unfinished`, and was left in a read, as after an outage. */
  readonly stalled?: true
}

export interface Progress {
  readonly runs: ReadonlyArray<Session.StoredRun>
  readonly status: Session.Status
  readonly mayReportFailure: boolean
  /** Whether it is the job of a `Program` that only sleeps. */
  readonly isAsleep: boolean
}

const isSleepingProgram = (ticks: ReadonlyArray<Tick>): boolean =>
  findWakeTime(ticks) !== undefined && ticks.some(({ keeper }) => keeper?.startsWith(programServicePrefix))

export const progressOf = (
  log: Log.Log,
  id: string,
  ticks: ReadonlyArray<Json>
): Effect.Effect<Progress, Log.LogError> => {
  const same = { ...log, read: () => Effect.succeed(ticks) }
  return Effect.zipWith(Session.runs(same, id), Session.status(same, id), (runs, status) => ({
    runs,
    status,
    mayReportFailure: mayReportFailure(ticks),
    isAsleep: isSleepingProgram(ticks as unknown as ReadonlyArray<Tick>)
  }))
}

export const summaryOf = (log: Log.Log, session: SqlLog.StoredSession): Effect.Effect<Summary, Log.LogError> =>
  Effect.gen(function* () {
    const progress = yield* progressOf(log, session.id, yield* log.read(session.id))
    const { runs } = progress
    const state = stateOf(session, progress)
    const isStalled = state === "unfinished" && (yield* isLeftInRead(log, session.id, runs))
    return { ...session, state, runs, ...(isStalled && { stalled: true }) }
  })

export const stateOf = (
  session: SqlLog.StoredSession,
  { isAsleep, mayReportFailure, runs, status }: Progress,
  hasProcess: boolean = isAlive(session)
): Summary["state"] => {
  const states = new Set(runs.map(({ state }) => state))
  if (states.has("suspended") && !states.has("unfinished")) return "suspended"
  if (isAsleep && status === "open" && !hasProcess) return "suspended"
  // between two fan-outs, all runs of a job have ended, but the job has not
  if (states.has("unfinished") || status === "open") return hasProcess ? "running" : "unfinished"
  if (status === "died") return "unfinished"
  // the command's job succeeds even if its run fails, so use the report's status
  return status === "succeeded" && mayReportFailure ? (runs.at(-1)?.report.status ?? status) : status
}

/** Whether another process holds the session. A session still looks suspended while a process is about to continue it. */
export const isTaken = (session: Summary): boolean =>
  session.state === "running" || (session.state === "suspended" && isAlive(session))

export const isOver = ({ state }: Summary): boolean => !["running", "suspended", "unfinished"].includes(state)

/** Whether another process owns the session. Processes of other machines are out of sight, so these count as alive. */
export const isAlive = ({ host, pid }: SqlLog.Process): boolean => {
  // its process has released it
  if (pid === 0) return false
  if (host !== hostname()) return true
  if (pid === process.pid) return false
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM"
  }
}
