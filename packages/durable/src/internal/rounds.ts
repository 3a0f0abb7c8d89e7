/**
 * Moves the history of a job to its past round, in one transaction that only the job's owner can make. The core's
 * `job/rounds.ts` says what moves.
 *
 * The job's own mailbox never moves, so a sender needs no lock. It keeps the name of each used signal for ever. Therefore
 * the first round that ends in a log adds an index, with which readers skip those rows.
 */
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import { pastRoundPrefixOf, type RoundChange, roundFormat, withoutRound } from "@toolscope/core/internal/shared/rounds"
import { programMailboxOf, type Tick } from "@toolscope/core/internal/shared/runners"
import { LogError, Replaced } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { retryOnConflict, runIdempotent } from "./failure.ts"
import { inDurableTransaction } from "./postgres.ts"
import { isAmong, selectIds } from "./sessionBatches.ts"
import { lockTables, prepareTables, type SideTables } from "./sideTables.ts"
import { withLongTimeLimit } from "./timeLimit.ts"

const unreadMailIndex: SideTables = {
  migrationsTable: "toolscope_mail_migrations",
  migrations: {
    // Writers wait while it is built. So the operator of a large log may have built it beforehand, with `CONCURRENTLY`.
    "0001_unread": Effect.gen(function* () {
      const sql = yield* SqlClient
      yield* lockTables("toolscope_mail", "SHARE")
      yield* sql`CREATE INDEX IF NOT EXISTS toolscope_mail_unread ON toolscope_mail (session, question, asked) WHERE body IS NOT NULL`
    })
  },
  warningIfMissing: "a job gets slower with each signal that it takes"
}

/** `token` is that of the job's owner. Fails as `Replaced` if another process has taken the job over. */
export type ChangeRound = (change: RoundChange, token: number) => Effect.Effect<void, LogError | SqlError>

type EncodeTick = (session: string, tick: Tick) => string

const moveHistory = Effect.fnUntraced(function* (
  sql: SqlClient,
  encodeTick: EncodeTick,
  change: RoundChange,
  token: number
) {
  const { firstTick, job, keptRecords, lastTick, pastRound, usedEntries } = change
  const owned =
    yield* sql`UPDATE toolscope_sessions SET format = ${roundFormat} WHERE id = ${job} AND owner = ${token} RETURNING 1`
  if (owned.length === 0) return yield* new LogError({ reason: new Replaced({ session: job }) })
  yield* sql`INSERT INTO toolscope_sessions (id, owner, host, pid, format, format_owner)
    SELECT ${pastRound}, owner, host, 0, format, format_owner FROM toolscope_sessions WHERE id = ${job}`
  yield* sql`UPDATE toolscope_ticks SET session = ${pastRound} WHERE session = ${job}`
  yield* sql`UPDATE toolscope_mail SET session = ${inboxMailboxOf(pastRound)}
    WHERE session = ${inboxMailboxOf(job)} AND NOT ${isAmong(sql, "question", selectIds(sql, keptRecords))}`
  // the row `scope` says that a job has begun to write and has not ended, and the next write stores it again
  yield* sql`DELETE FROM toolscope_writes WHERE session = ${job} AND id = 'scope'`
  yield* sql`UPDATE toolscope_writes SET session = ${pastRound} WHERE session = ${job}`
  // new code may have continued a job that had failed, or an operator may have replaced the input of this round
  yield* sql`DELETE FROM toolscope_mail WHERE session = ${programMailboxOf(job)} AND question IN ('result', 'input')`
  if (usedEntries.length > 0)
    yield* sql`UPDATE toolscope_mail SET body = NULL WHERE session = ${job} AND ${isAmong(sql, "question", selectIds(sql, usedEntries))}`
  const toRow = (session: string, tick: Tick) => ({
    session,
    seq: tick.seq,
    time: Math.trunc(tick.time),
    body: encodeTick(session, tick),
    owner: token
  })
  yield* sql`INSERT INTO toolscope_ticks ${sql.insert([toRow(pastRound, lastTick), toRow(job, firstTick)])}`
  // This comes last, because its trigger locks the job's row in the index of jobs. A sender locks that row last too.
  yield* sql`UPDATE toolscope_sessions SET owner = owner + 1, pid = 0 WHERE id = ${job}`
})

export const makeChangeRound = (sql: SqlClient, encodeTick: EncodeTick): ChangeRound => {
  let hasPreparedIndex = false
  // the job needs the index only to be fast, so it neither fails with it, nor do other jobs wait for it
  const prepareIndexOnce = Effect.suspend(() => {
    if (hasPreparedIndex) return Effect.void
    hasPreparedIndex = true
    return Effect.ignore(Effect.provideService(prepareTables(unreadMailIndex, false), SqlClient, sql))
  })
  // After a lost connection, nobody knows whether the round has moved. The runner then reads the job again.
  return (change, token) =>
    Effect.andThen(
      prepareIndexOnce,
      retryOnConflict(inDurableTransaction(sql, moveHistory(sql, encodeTick, change, token)))
    )
}

export const filterStoredSessions = (
  sql: SqlClient,
  ids: ReadonlyArray<string>
): Effect.Effect<ReadonlySet<string>, LogError> =>
  Effect.map(
    runIdempotent(
      sql<{ readonly id: string }>`SELECT id FROM toolscope_sessions WHERE ${isAmong(sql, "id", selectIds(sql, ids))}`
    ),
    (rows) => new Set(rows.map(({ id }) => id))
  )

/** Scans all sessions, but only for a job whose format allows rounds. */
export const listPastRounds = Effect.fnUntraced(function* (
  sql: SqlClient,
  job: string
): Effect.fn.Return<ReadonlyArray<string>, LogError> {
  if (withoutRound(job) !== job) return []
  const mayHaveRounds = yield* runIdempotent(
    sql`SELECT 1 FROM toolscope_sessions WHERE id = ${job} AND format >= ${roundFormat}`
  )
  return mayHaveRounds.length === 0 ? [] : yield* scanForPastRounds(sql, job)
})

export const scanForPastRounds = (sql: SqlClient, job: string): Effect.Effect<ReadonlyArray<string>, LogError> => {
  const prefix = pastRoundPrefixOf(job)
  const rows = sql<{ readonly id: string }>`SELECT id FROM toolscope_sessions
    WHERE substr(id, 1, CAST(${Array.from(prefix).length} AS integer)) = ${prefix}`
  return Effect.map(runIdempotent(withLongTimeLimit(rows)), (found) => found.map(({ id }) => id))
}
