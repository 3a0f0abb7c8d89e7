/**
 * The heartbeat of an atomic scope that is still open. Each tick counts as a heartbeat, so we store others only while
 * the job is idle.
 *
 * - **A database can rest.** Each heartbeat lasts twice as long as the one before, up to an hour.
 * - **Only for its own tick.** A process that has lost its session cannot keep the next owner's row alive.
 */
import { type OpenScope, openScopeRowId } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { SqlClient } from "effect/sql/SqlClient"
import { runIdempotent } from "./failure.ts"
import { nowSecondsSql } from "./writeSchema.ts"

const maxIntervalSeconds = 3_600

/**
 * `intervalSeconds` is the time between two heartbeats of a running write. Returns the function that stops the
 * heartbeat.
 */
export const startScopeHeartbeat = (
  sql: SqlClient,
  intervalSeconds: number,
  { isOverdue, onMissed, seq, session }: OpenScope
): (() => void) => {
  let timer: NodeJS.Timeout
  let isRunning = true
  const renewAfter = (seconds: number): void => {
    timer = setTimeout(renew, seconds * 1_000, Math.ceil(Math.min(2 * seconds, maxIntervalSeconds))).unref()
  }
  const renew = (validSeconds: number): void => {
    const update = sql`UPDATE toolscope_writes SET alive = ${sql.literal(`${nowSecondsSql(sql)} + ${validSeconds}`)}
      WHERE session = ${session} AND id = ${openScopeRowId} AND seq <= ${seq} AND state = 'running' RETURNING seq`
    Effect.runFork(runIdempotent(update)).addObserver((exit) => {
      if (!isRunning) return
      if (Exit.isFailure(exit)) return renewAfter(intervalSeconds)
      renewAfter(validSeconds)
      if (exit.value.length === 0) onMissed()
    })
  }
  renewAfter(isOverdue ? 1 : 2 * intervalSeconds)
  return () => {
    isRunning = false
    clearTimeout(timer)
  }
}
