/** The statements on the index of jobs (`jobSchema.ts`). A row only says which jobs are worth reading: their logs remain the truth. */
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"
import { createHmac } from "node:crypto"
import type { RowCodec } from "../../Encryption.ts"
import { type Database, findDatabase } from "../database.ts"
import { isPermissionDenied, runIdempotent, toLogError } from "../failure.ts"
import { isPostgres } from "../ids.ts"
import { indexes, jobTables, selectJobsOfMailboxes } from "../jobSchema.ts"
import { isAmong, selectIds, tableOf } from "../sessionBatches.ts"
import { prepareTables } from "../sideTables.ts"
import { withLongTimeLimit } from "../timeLimit.ts"
import { hashSecretIdentity } from "../writeIndex.ts"

export interface JobRow {
  /** Grows with each new job. */
  readonly position: number
  readonly session: string
  readonly changed: number
  readonly program: string | null
  readonly status: string | null
  readonly owner: string | null
  /** These two are not in the index. They spare the reader of a job further statements. */
  readonly incarnation: number | undefined
  readonly tickCount: number
}

/** Drivers return a `bigint` in different forms. */
type NumberColumn = "changed" | "incarnation" | "position"

export interface JobFilter {
  readonly program: string
  readonly statuses: ReadonlyArray<string> | undefined
  readonly owner: string | undefined
}

export interface JobRows {
  readonly hasIndex: boolean
  /** How the index may spell an owner. It stores the first. */
  readonly digestsOf: (owner: string) => ReadonlyArray<string>
  /** The rows that fit a filter, and those that may fit it, from the newest below a position. */
  readonly candidates: (
    filter: JobFilter,
    below: number,
    limit: number
  ) => Effect.Effect<ReadonlyArray<JobRow>, LogError>
  /** The stale rows, and those of `programs` whose owner is unknown, from the newest below a position. */
  readonly outdated: (
    programs: ReadonlyArray<string>,
    below: number,
    limit: number
  ) => Effect.Effect<ReadonlyArray<JobRow>, LogError>
  /** The jobs without a tick, from the newest below a position. It may read the whole index. */
  readonly unbegun: (
    filter: { readonly partOfId: string; readonly owner: string | undefined },
    below: number,
    limit: number
  ) => Effect.Effect<ReadonlyArray<JobRow>, LogError>
  /** Stores what was derived from jobs that were read after their rows. A null owner keeps the stored one. */
  readonly store: (rows: ReadonlyArray<JobRow>) => Effect.Effect<void, LogError>
  /** Notes a change of status that no trigger sees. */
  readonly markChanged: (session: string) => Effect.Effect<void, LogError>
}

/** An encrypted log keys the digests, so that nobody can guess its users from them. */
const readSecrets = (
  sql: SqlClient,
  encryption: RowCodec | undefined
): Effect.Effect<ReadonlyArray<string>, LogError> =>
  encryption === undefined
    ? Effect.succeed([""])
    : Effect.map(
        runIdempotent(sql<{ readonly body: string }>`SELECT body FROM toolscope_secrets ORDER BY id`),
        (rows) =>
          rows.flatMap(
            ({ body }) => Result.getOrUndefined(Result.try(() => encryption.decode(body, hashSecretIdentity))) ?? []
          )
      )

const makeJobRows = (sql: SqlClient, hasIndex: boolean, secrets: ReadonlyArray<string>): JobRows => {
  const digestsOf = (owner: string) =>
    secrets.map((secret) =>
      createHmac("sha256", secret)
        .update(JSON.stringify(["owner", owner]))
        .digest("hex")
        .slice(0, 32)
    )

  /** Merges the newest rows of several queries, each of which walks one index. */
  const selectNewest = (
    queries: ReadonlyArray<readonly [from: Fragment, where: Fragment]>,
    below: number,
    limit: number
  ) => {
    const newest = sql`ORDER BY position DESC LIMIT ${sql.literal(String(limit))}`
    const parts = queries.map(
      ([from, where]) => sql`SELECT * FROM (SELECT position, session, changed, program, status, owner FROM ${from}
        WHERE ${where} AND position < CAST(${below} AS bigint) ${newest}) AS part`
    )
    const rows = sql<Omit<JobRow, NumberColumn | "tickCount"> & Record<NumberColumn | "ticks", unknown>>`
      SELECT job.*, (SELECT MAX(seq) + 1 FROM toolscope_ticks WHERE session = job.session) AS ticks,
        (SELECT asked FROM toolscope_mail WHERE session = job.session AND question = '' LIMIT 1) AS incarnation
      FROM (${sql.join(" UNION ", false)(parts)} ${newest}) AS job ORDER BY position DESC`
    return Effect.map(runIdempotent(hasIndex ? rows : withLongTimeLimit(rows)), (rows) =>
      rows.map(({ changed, incarnation, position, ticks, ...row }) => ({
        ...row,
        position: Number(position),
        changed: Number(changed),
        incarnation: incarnation === null ? undefined : Number(incarnation),
        tickCount: Number(ticks)
      }))
    )
  }

  // Name the index for SQLite, which has no statistics.
  const through = (index: keyof typeof indexes, where: Fragment) => {
    const [name, , rows] = indexes[index]
    const from = sql.literal(isPostgres(sql) ? "toolscope_jobs" : `toolscope_jobs INDEXED BY ${name}`)
    return [sql`${from}`, sql`${sql.literal(rows)} AND ${where}`] as const
  }

  const allJobs = sql`(SELECT position, session, 0 AS changed, NULL AS program, NULL AS status, NULL AS owner
    FROM (${sql.literal(selectJobsOfMailboxes)}) AS jobs) AS jobs`

  const queriesOf = ({ owner, program, statuses }: JobFilter) => {
    if (!hasIndex) return [[allJobs, sql`true`] as const]
    const stale = through("stale", sql`(program IS NULL OR program = ${program})`)
    const conditions = statuses?.map((status) => sql`program = ${program} AND status = ${status}`) ?? [
      sql`program = ${program}`
    ]
    if (owner === undefined)
      return [stale, ...conditions.map((where) => through(statuses ? "byStatus" : "byProgram", where))]
    const owned = digestsOf(owner).flatMap((digest) =>
      conditions.map((where) => through("byOwner", sql`${where} AND owner = ${digest}`))
    )
    return [stale, ...owned, ...conditions.map((where) => through("withUnknownOwner", where))]
  }

  const unbegun: JobRows["unbegun"] = ({ owner, partOfId }, below, limit) => {
    const pattern = `%${partOfId.replaceAll(/[!%_]/g, "!$&")}%`
    const where = sql.and([
      sql`(status IS NULL OR status IN ('Queued', 'Running'))`,
      sql`LOWER(session) LIKE LOWER(${pattern}) ESCAPE '!'`,
      sql`NOT EXISTS (SELECT 1 FROM toolscope_ticks AS tick WHERE tick.session = jobs.session)`,
      ...(owner === undefined ? [] : [sql.in("owner", digestsOf(owner))])
    ])
    return selectNewest([[hasIndex ? sql`toolscope_jobs AS jobs` : allJobs, where]], below, limit)
  }

  const store: JobRows["store"] = (rows) => {
    const batch = tableOf(
      sql,
      rows.map((row) => [
        row.session,
        row.position,
        row.changed,
        row.program!,
        row.status!,
        ...(row.owner === null ? [] : [row.owner])
      ])
    )
    const isInBatch = isAmong(
      sql,
      "session",
      selectIds(
        sql,
        rows.map(({ session }) => session)
      )
    )
    // A group commit locks the rows of many jobs in an order of its own, so waiting for one could deadlock. It stays stale.
    const isFree = isPostgres(sql)
      ? isAmong(sql, "session", sql`SELECT session FROM toolscope_jobs WHERE ${isInBatch} FOR UPDATE SKIP LOCKED`)
      : sql`true`
    // the position tells a job from a later one with the same id
    const update = sql`UPDATE toolscope_jobs SET indexed = CAST(batch.value ->> 2 AS bigint), program = batch.value ->> 3,
        status = batch.value ->> 4, owner = COALESCE(batch.value ->> 5, owner)
      FROM ${batch} WHERE session = batch.value ->> 0 AND position = CAST(batch.value ->> 1 AS bigint)
        AND indexed <= CAST(batch.value ->> 2 AS bigint) AND ${isFree}`
    return rows.length === 0 ? Effect.void : Effect.asVoid(runIdempotent(update))
  }

  return {
    hasIndex,
    digestsOf,
    candidates: (filter, below, limit) => selectNewest(queriesOf(filter), below, limit),
    outdated: (programs, below, limit) =>
      selectNewest(
        [through("stale", sql`true`), ...programs.map((name) => through("withUnknownOwner", sql`program = ${name}`))],
        below,
        limit
      ),
    unbegun,
    store,
    markChanged: (session) =>
      hasIndex
        ? Effect.asVoid(runIdempotent(sql`UPDATE toolscope_jobs SET changed = changed + 1 WHERE session = ${session}`))
        : Effect.void
  }
}

const prepare = Effect.fnUntraced(function* ({ encryption, sql }: Database, isReadOnly: boolean) {
  // If two runners create the table at once, one may fail, and then finds it.
  const hasIndex = yield* prepareTables(jobTables, isReadOnly).pipe(
    Effect.filterOrElse(Boolean, () => prepareTables(jobTables, true)),
    Effect.catchIf(isPermissionDenied, () => Effect.succeed(false)),
    Effect.mapError(toLogError),
    Effect.provideService(SqlClient, sql)
  )
  return makeJobRows(sql, hasIndex, hasIndex ? yield* readSecrets(sql, encryption) : [])
})

/** With `"create"`, adds the index to a log that lacks it. Without an index, every job is a candidate. */
export const openJobRows = (log: object, mode: "create" | "read"): Effect.Effect<JobRows, LogError> =>
  prepare(findDatabase(log)!, mode === "read")

/** The encryption of an SQL log. */
export const encryptionOf = (log: object): RowCodec | undefined => findDatabase(log)?.encryption
