/**
 * The signs of life of an open scope. Each tick is one, so we store others only while the job is idle.
 *
 * - **A database can rest.** Each sign lasts twice as long as the one before, up to an hour.
 * - **Only for its own tick.** A process that has lost its session cannot keep the next owner's row alive.
 */
import { type OpenScope, openScopeMark } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { SqlClient } from "effect/sql/SqlClient"
import { use } from "./failure.ts"
import { nowIn } from "./writeSchema.ts"

const longestPauseSeconds = 3_600

/** `pause` is the number of seconds between the signs of a running write. Returns the function that ends the signs. */
export const showScope = (
  sql: SqlClient,
  pause: number,
  { isOverdue, onMissed, seq, session }: OpenScope
): (() => void) => {
  let timer: NodeJS.Timeout
  let isShown = true
  const renewAfter = (seconds: number): void => {
    timer = setTimeout(renew, seconds * 1_000, Math.ceil(Math.min(2 * seconds, longestPauseSeconds))).unref()
  }
  const renew = (lasts: number): void => {
    const update = sql`UPDATE toolscope_writes SET alive = ${sql.literal(`${nowIn(sql)} + ${lasts}`)}
      WHERE session = ${session} AND id = ${openScopeMark} AND seq <= ${seq} AND state = 'running' RETURNING seq`
    Effect.runFork(use(update)).addObserver((exit) => {
      if (!isShown) return
      if (Exit.isFailure(exit)) return renewAfter(pause)
      renewAfter(lasts)
      if (exit.value.length === 0) onMissed()
    })
  }
  renewAfter(isOverdue ? 1 : 2 * pause)
  return () => {
    isShown = false
    clearTimeout(timer)
  }
}
