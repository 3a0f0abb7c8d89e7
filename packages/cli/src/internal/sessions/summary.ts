/**
 * The state of a stored session, derived from its log and from whether its process still runs.
 */
import { type Log, type Report, Session } from "@toolscope/core"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { hostname } from "node:os"
import { isLeftInRead } from "./stalled.ts"

export interface Summary extends SqlLog.StoredSession {
  /**
   * - `running`: a process runs it.
   * - `unfinished`: its process or its job has died, or its runner has given up, so the same command continues it.
   * - `suspended`: it waits for answers.
   * - Otherwise the status of its job or, if that has succeeded, of its last report.
   */
  readonly state: "running" | "unfinished" | "suspended" | Report.Json["status"]
  readonly runs: ReadonlyArray<Session.StoredRun>
  /** Present if it is `unfinished`, and was left in a read, as after an outage. */
  readonly stalled?: true
}

export const summaryOf = (log: Log.Log, session: SqlLog.StoredSession): Effect.Effect<Summary, Log.LogError> =>
  Effect.gen(function* () {
    const runs = yield* Session.runs(log, session.id)
    const state = stateOf(session, runs, yield* Session.status(log, session.id))
    const isStalled = state === "unfinished" && (yield* isLeftInRead(log, session.id, runs))
    return { ...session, state, runs, ...(isStalled && { stalled: true }) }
  })

export const stateOf = (
  session: SqlLog.StoredSession,
  runs: ReadonlyArray<Session.StoredRun>,
  status: Session.Status,
  hasProcess: boolean = isAlive(session)
): Summary["state"] => {
  const states = new Set(runs.map(({ state }) => state))
  if (states.has("suspended") && !states.has("unfinished")) return "suspended"
  // between two fan-outs, all runs of a job have ended, but the job has not
  if (states.has("unfinished") || status === "open") return hasProcess ? "running" : "unfinished"
  if (status === "died") return "unfinished"
  // the command's job succeeds even if its run fails, so use the report's status
  return status === "succeeded" ? (runs.at(-1)?.report.status ?? status) : status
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
