/**
 * A log in an SQL database, through `effect/sql`: SQLite or PostgreSQL 15 and later.
 *
 * - **The database is the fence.** The statement that stores ticks locks their sessions, and leaves out the ticks of those that belong to another
 *   process by now. So a process that was replaced can store nothing, however late it wakes up ("One writer").
 * - **An old confirmation proves nothing.** The database's answer may reach a frozen or cut-off process after its session has moved. So `flush`
 *   asks who the owner is unless a recent statement has shown that.
 * - **Group commit.** All ticks that wait share one statement. Ticks that nobody waits for are stored within milliseconds. If the
 *   database refuses that statement, each session stores its own ticks, so that only the one at fault fails.
 * - **Storing twice is storing once.** After a lost connection nobody knows whether a transaction was committed, so every write may be repeated.
 *
 * @since 0.1.0
 */
import { PeekKey } from "@toolscope/core/internal/shared/chats"
import { IndexKey, watchTicks, WritesKey } from "@toolscope/core/internal/shared/inbox"
import { type Gap, type Log, LogError, type Mail, type Opened, Replaced, Unreadable } from "@toolscope/core/Log"
import { BlocksKey } from "@toolscope/core/internal/shared/transactions"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { flow } from "effect/Function"
import type { Option } from "effect/Option"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { randomInt } from "node:crypto"
import { hostname } from "node:os"
import type { RowCodec } from "./Encryption.ts"
import { makeBlocks } from "./internal/blocks.ts"
import { mayPass, persist, toLogError, whenFree } from "./internal/failure.ts"
import { afterOthers, makeGathering, type Writer } from "./internal/gathering.ts"
import { mailKey, withCheckedIds } from "./internal/ids.ts"
import { makeIndex, mayHaveEntries, readOnlyIndex, sessionIds, withLooseEndsNamed } from "./internal/inboxIndex.ts"
import { inboxTables } from "./internal/inboxSchema.ts"
import { durably, inTransaction } from "./internal/postgres.ts"
import { listSessions, type Page, type StoredSession } from "./internal/listing.ts"
import { makePeek } from "./internal/peek.ts"
import { migrate } from "./internal/schema.ts"
import { prepare } from "./internal/sideTables.ts"
import { makeWriteIndex } from "./internal/writeIndex.ts"
import { writeTables } from "./internal/writeSchema.ts"

/**
 * @since 0.1.0
 */
export interface Options {
  /** Encrypts the rows: see `Encryption.make`. Default: parameters, values and answers are stored as they are. */
  readonly encryption?: RowCodec
}

export type { Page, StoredSession } from "./internal/listing.ts"

/**
 * A process that runs sessions.
 *
 * @since 0.1.0
 */
export type Process = Pick<StoredSession, "host" | "pid">

/**
 * A log that can list and delete its sessions.
 *
 * A session id must not have a NUL character or half of a surrogate pair, nor more than 2,000 bytes in PostgreSQL. The
 * `LogError` (`InvalidId`) comes before the program starts. A session that is already stored under such an id still
 * opens.
 *
 * @since 0.1.0
 */
export interface SqlLog extends Log {
  /** All sessions in which something has happened, the one that changed last first. */
  readonly sessions: Effect.Effect<ReadonlyArray<StoredSession>, LogError>
  /** The replies that wait for the owner of a session. */
  readonly mail: (session: string) => Effect.Effect<ReadonlyArray<Mail>, LogError>
  /** Removes one item from a session's mailbox without taking the session over. */
  readonly drop: (session: string, mail: Mail) => Effect.Effect<void, LogError>
  /**
   * Records this process as running the session, if the session is new or still belongs to `from`, which defaults to
   * this process. Returns the process on record afterwards. Unlike `open`, this does not stop the current owner from
   * writing. Fails with a `LogError` if the database cannot be used.
   */
  readonly claim: (session: string, from?: Process) => Effect.Effect<Process, LogError>
  /** Records that this process no longer runs a session. Does nothing if another process owns it. */
  readonly release: (session: string) => Effect.Effect<void, LogError>
  /** Deletes a session, and logs a warning for each of its open loose ends. A process that still runs it can store nothing more. */
  readonly remove: (session: string) => Effect.Effect<void, LogError>
  /**
   * Returns the session's _incarnation_: a number that distinguishes it from a later session that reuses its id after
   * a deletion. The session need not have started. Store the number with a queued request, and pass it to `unlessDeleted`.
   * Fails with a `LogError` if the database cannot be used, or has no space for a new incarnation.
   */
  readonly incarnation: (session: string) => Effect.Effect<number, LogError>
  /**
   * Runs an effect that opens the session, such as `Session.run`. Returns `None` if the given incarnation is already
   * deleted, or if a deletion makes the effect fail with a `LogError`. Without this check, the program would run again
   * from the top. Fails with the effect's own errors, or with a `LogError` if the database cannot be used.
   *
   * @example
   * ```ts
   * import { Session } from "@toolscope/core"
   * import { SqliteLog } from "@toolscope/durable"
   * import * as Effect from "effect/Effect"
   *
   * const lateRequest = Effect.gen(function* () {
   *   const log = yield* SqliteLog.make(":memory:")
   *   const incarnation = yield* log.incarnation("trip")
   *   yield* log.remove("trip")
   *   return yield* log.unlessDeleted("trip", incarnation, Session.run(Effect.succeed("paid"), { id: "trip", log }))
   * })
   * console.log((await Effect.runPromise(Effect.scoped(lateRequest)))._tag) // => None
   * ```
   */
  readonly unlessDeleted: <A, E, R>(
    session: string,
    incarnation: number,
    effect: Effect.Effect<A, E, R>
  ) => Effect.Effect<Option<A>, E | LogError, R>
  /** Gives the space of deleted sessions back to the disk. PostgreSQL does that by itself. */
  readonly compact: Effect.Effect<void, LogError>
}

/**
 * A log that can list its sessions page by page. Every log that this package makes is one.
 *
 * @since 0.2.0
 */
export interface PagedLog extends SqlLog {
  /**
   * Returns a part of {@link SqlLog.sessions}, in the same order. The database selects it. A session that changes
   * between two pages moves to the front, so no later page has it. Dies if `limit` is not a whole number of at least 1.
   *
   * @example
   * ```ts
   * import { Session } from "@toolscope/core"
   * import { SqliteLog } from "@toolscope/durable"
   * import * as Effect from "effect/Effect"
   *
   * const secondPage = Effect.gen(function* () {
   *   const log = yield* SqliteLog.make(":memory:")
   *   for (const id of ["a", "b", "c"]) yield* Session.run(Effect.sleep(1), { id, log })
   *   const first = yield* log.page({ limit: 2 })
   *   return yield* log.page({ limit: 2, after: first.at(-1) })
   * })
   * console.log((await Effect.runPromise(Effect.scoped(secondPage))).length) // => 1
   * ```
   */
  readonly page: (page: Page) => Effect.Effect<ReadonlyArray<StoredSession>, LogError>
}

const thisProcess = (): Process => ({ host: hostname(), pid: process.pid })

/** One owner of a session: the process that opened it with this token. */
interface Owner extends Writer {
  readonly session: string
  readonly token: number
  isReplaced: boolean
  /** When we sent the last statement that checked the token, by `performance.now`. */
  checkedAt: number
  /** Set if the database had no space for one of its ticks. Its later ticks are dropped, because they would leave a gap. */
  refusal?: LogError
}

/** A check that `open` runs after it has taken a session over. After a later deletion, the owner's next write fails as `Replaced`. */
const AfterOpen = Context.Reference<(session: string) => Effect.Effect<void, LogError>>(
  "@toolscope/durable/AfterOpen",
  {
    defaultValue: () => () => Effect.void
  }
)

/** The `question` of the mailbox row that stores an incarnation. The row has no body, so `mail` skips it. */
const incarnationKey = ""

/** How long a check of the token counts. Far shorter than any useful lease. */
const freshMillis = 250

interface Row {
  readonly owner: Owner
  readonly seq: number
  readonly time: number
  readonly text: string
  /** Whether the tick cannot change the inbox. */
  readonly isQuiet: boolean
  /** Its news for the index of writes, or `""`. */
  readonly marks: string
}

/** Rows in one `INSERT`: SQLite takes at most 32,766 values in a statement. */
const rowsPerInsert = 4_000

const noGap: Gap = { from: 0, to: 0 }

const plain: RowCodec = { encode: (text) => text, decode: (stored) => stored }

/** Names a row, and nothing else. */
const tickAt = (session: string, seq: number): string => JSON.stringify(["tick", session, seq])
const mailAt = (session: string, question: string, asked: number): string =>
  // the database stores UTF-8, so a lone surrogate comes back as U+FFFD
  JSON.stringify(["mail", session, Buffer.from(question).toString(), asked])

const whyUnreadable = (error: unknown): string =>
  error instanceof SyntaxError ? "it is encrypted, or damaged" : error instanceof Error ? error.message : String(error)

const parse = (text: () => string) => Result.try((): unknown => JSON.parse(text()))

/**
 * Fails if we cannot read the log, because other processes could not read the rows that we would add. One
 * readable row is enough, so that a damaged row or a retired key locks nobody out.
 */
const refuseToMix = Effect.fnUntraced(function* (encryption: RowCodec) {
  const sql = yield* SqlClient.SqlClient
  let refusal: Unreadable | undefined
  // finding the newest rows scans the table, so we try an unordered sample first
  for (const order of [sql``, sql`ORDER BY time DESC`]) {
    const rows = yield* persist(sql<{ readonly session: string; readonly seq: number; readonly body: string }>`
      SELECT session, seq, body FROM toolscope_ticks ${order} LIMIT 10`)
    for (const { body, seq, session } of rows) {
      const read = parse(() => encryption.decode(body, tickAt(session, seq)))
      if (Result.isSuccess(read)) return
      const why =
        encryption === plain
          ? "the log is encrypted: open it with its key"
          : Result.isSuccess(parse(() => body))
            ? "the log is not encrypted: open it without a key, or start a new log"
            : `${whyUnreadable(read.failure)}. If another key wrote the log, add that key after the new one`
      refusal ??= new Unreadable({ session, row: `tick ${seq}`, why })
    }
  }
  if (refusal !== undefined) return yield* new LogError({ reason: refusal })
})

/**
 * A log in the database of the `SqlClient`. Creates its tables (`toolscope_…`) if they are missing. Fails as
 * `Unreadable` if you open a plain log with a key, or an encrypted log without the right key.
 *
 * Give the log a client of its own: a transaction of yours would hold its ticks back, or roll them back.
 *
 * @since 0.1.0
 */
export const make = (options: Options = {}): Effect.Effect<PagedLog, LogError, SqlClient.SqlClient> =>
  Effect.gen(function* () {
    const { encryption = plain } = options
    const isReadOnly = "readOnly" in options && options.readOnly === true
    const sql = yield* SqlClient.SqlClient
    yield* whenFree(migrate(isReadOnly))
    yield* refuseToMix(encryption)
    const hasIndex = yield* prepare(inboxTables, isReadOnly)
    const hasWrites = hasIndex && !isReadOnly && (yield* prepare(writeTables, false))
    const writes = hasWrites ? yield* makeWriteIndex(sql, options.encryption) : undefined
    const turn = Semaphore.makeUnsafe(1)
    let waiting: Array<Row> = []
    const gathering = makeGathering()
    // SQLite has one writer at a time. PostgreSQL has to lock the rows that the statement relies on.
    const lock = sql.onDialectOrElse({ pg: () => sql`FOR SHARE OF toolscope_sessions`, orElse: () => sql`` })

    // the first owner is a random number: the owner of a deleted session must not pass for that of a new one with its id
    const newSession = (id: string) => sql.insert({ id, owner: randomInt(2 ** 30), ...thisProcess() })
    const isOwnedBy = ({ host, pid }: Process) =>
      sql`toolscope_sessions.host = ${host} AND toolscope_sessions.pid = ${pid}`

    const use = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, LogError> =>
      Effect.mapError(Effect.withTracerEnabled(effect, false), toLogError)

    const decode = <A>(session: string, row: string, place: string, body: string) =>
      Effect.try({
        try: () => JSON.parse(encryption.decode(body, place)) as A,
        catch: (error) => new LogError({ reason: new Unreadable({ session, row, why: whyUnreadable(error) }) })
      })

    /** One statement checks who owns the sessions, and stores the ticks of these owners, in order for the sake of their marks. */
    const insertion = (rows: number): string => {
      const values = Array.from({ length: rows }, () => sql`(${0}, ${0}, ${0}, ${0}, ${0}, ${0}, ${0})`)
      const [quiet, isQuiet] = hasIndex ? [sql`, quiet`, sql`, NULLIF(CAST(column6 AS integer), 0)`] : [sql``, sql``]
      const [marks, ownMarks] = hasWrites ? [sql`, marks`, sql`, NULLIF(column7, '')`] : [sql``, sql``]
      return sql`
        INSERT INTO toolscope_ticks (session, seq, time, body, owner ${quiet} ${marks})
        SELECT id, CAST(column2 AS integer), CAST(column3 AS bigint), column4, toolscope_sessions.owner ${isQuiet} ${ownMarks}
        FROM toolscope_sessions JOIN (VALUES ${sql.csv(values)}) AS ticks
        ON id = column1 AND toolscope_sessions.owner = CAST(column5 AS integer)
        WHERE ${durably(sql)} ORDER BY 1, 2 ${lock}
        ON CONFLICT (session, seq) DO UPDATE SET owner = excluded.owner`.compile()[0]
    }
    const insertOne = insertion(1)

    // every call waits for this, so we do without the spans and templates of the client
    const store = (rows: ReadonlyArray<Row>): Effect.Effect<void, SqlError | LogError> => {
      if (rows.length > rowsPerInsert)
        return Effect.forEach(Arr.chunksOf(rows, rowsPerInsert), store, { discard: true })
      const sentAt = performance.now()
      const insert = rows.length === 1 ? insertOne : insertion(rows.length)
      const encoded = Result.try(() =>
        rows.flatMap(({ isQuiet, marks, owner: { session, token }, seq, text, time }) => {
          return [session, seq, time, encryption.encode(text, tickAt(session, seq)), token, Number(isQuiet), marks]
        })
      )
      if (Result.isFailure(encoded)) return Effect.fail(toLogError(encoded.failure))
      const values = encoded.success
      return Effect.scoped(
        Effect.flatMap(sql.reserve, (connection) =>
          Effect.flatMap(connection.executeRaw(insert, values), (result) => {
            const { changes, rowCount = changes } = result as { readonly changes?: number; readonly rowCount?: number }
            if (rowCount === rows.length) {
              for (const { owner } of rows) owner.checkedAt = sentAt
              return Effect.void
            }
            // an owner was replaced. Storing the rows again shows which one
            return Effect.map(connection.execute(`${insert} RETURNING session, owner`, values, undefined), (stored) => {
              const owners = new Set(stored.map(({ owner, session }) => `${owner} ${session}`))
              for (const { owner } of rows) owner.isReplaced = !owners.has(`${owner.token} ${owner.session}`)
            })
          })
        )
      )
    }

    /** A connection that has gone silent must not hold up every session of this process. */
    const storeInTime: (rows: ReadonlyArray<Row>) => Effect.Effect<void, unknown> = sql.onDialectOrElse({
      pg: () => (rows: ReadonlyArray<Row>) => Effect.timeout(Effect.interruptible(store(rows)), "30 seconds"),
      orElse: () => (rows: ReadonlyArray<Row>) => gathering.watch(rows, store(rows))
    })

    /** Stores the waiting ticks, or only those of one owner. If that fails, they keep waiting for the next flush. */
    const storeWaiting = (only?: Owner) =>
      Effect.suspend(() => {
        const rows = only === undefined ? waiting : waiting.filter(({ owner }) => owner === only)
        if (rows.length === 0) return Effect.void
        waiting = only === undefined ? [] : waiting.filter(({ owner }) => owner !== only)
        return Effect.onError(Effect.uninterruptible(storeInTime(rows)), () =>
          Effect.sync(() => {
            waiting = [...rows, ...waiting]
          })
        )
      })

    const flushAll = turn.withPermits(1)(storeWaiting())

    const flushTogether = (owner: Owner) =>
      Effect.suspend(() => {
        if (waiting.length === 0 || !gathering.pays(owner)) return flushAll
        // if another session has stored our ticks meanwhile, those that wait now belong to the next group
        const rest = Effect.suspend(() => (waiting.some((row) => row.owner === owner) ? storeWaiting() : Effect.void))
        return afterOthers(turn.withPermits(1)(rest))
      })

    const flushAlone = (owner: Owner) =>
      Effect.tapError(persist(turn.withPermits(1)(storeWaiting(owner))), (error) =>
        Effect.sync(() => {
          const refusal = toLogError(error)
          // after any other error, a later flush may still store these ticks
          if (refusal.reason._tag !== "Full") return
          owner.refusal = refusal
          waiting = waiting.filter((row) => row.owner !== owner)
        })
      )

    /** A crash must not lose how a call has ended, even if nobody waits for that. */
    let isStoring = false
    const storeSoon = () => {
      if (isStoring) return
      isStoring = true
      const stored = Effect.suspend(() => {
        isStoring = false
        return Effect.withTracerEnabled(flushAll, false)
      })
      // the next flush reports a failure
      Effect.runFork(Effect.ignoreCause(Effect.delay(stored, "10 millis")))
    }

    const read = (session: string, { from, to }: Gap = noGap) => {
      const all = sql`SELECT seq, body FROM toolscope_ticks WHERE session = ${session}`
      // with OR, a database may scan the gap
      const rows = from === to ? all : sql`${all} AND seq < ${from} UNION ALL ${all} AND seq >= ${to}`
      return Effect.flatMap(
        persist(sql<{ readonly seq: number; readonly body: string }>`${rows} ORDER BY seq`),
        Effect.forEach(({ body, seq }, index) => {
          const expected = index < from ? index : index + to - from
          return seq === expected
            ? decode<Json>(session, `tick ${seq}`, tickAt(session, seq), body)
            : Effect.fail(
                new LogError({ reason: new Unreadable({ session, row: `tick ${expected}`, why: "it is missing" }) })
              )
        })
      )
    }

    /** How many ticks a session has, if `found` of them lie outside the gap. */
    const lengthOf = (session: string, found: number, { from, to }: Gap) =>
      found > from || from === to
        ? Effect.succeed(found + to - from)
        : Effect.map(
            persist(sql<{ readonly last: number | null }>`
              SELECT MAX(seq) AS last FROM toolscope_ticks WHERE session = ${session}`),
            ([row]) => (row!.last ?? -1) + 1
          )

    const mailOf = (session: string) =>
      Effect.flatMap(
        persist(sql<{ readonly question: string; readonly asked: number | string; readonly body: string }>`
          SELECT question, asked, body FROM toolscope_mail
          WHERE session = ${session} AND body IS NOT NULL ORDER BY question, asked`),
        Effect.forEach(({ asked, body, question }) =>
          decode<Mail>(session, `the answer to ${question}`, mailAt(session, question, Number(asked)), body)
        )
      )

    const drop = (session: string, { askedAt, question }: Mail, isUsed = false) => {
      // earlier versions stored every reply under the id of its question
      const keys = [mailKey(sql, session, question), ...(question.includes("\0") ? [] : [question])]
      const which = sql`WHERE session = ${session} AND ${sql.in("question", keys)} AND asked = ${askedAt}`
      // the row of a reply that was used stays, so that a later one is refused
      return use(
        persist(isUsed ? sql`UPDATE toolscope_mail SET body = NULL ${which}` : sql`DELETE FROM toolscope_mail ${which}`)
      )
    }

    /** Fails if the owner was replaced. Each retry doubles how long a check stays valid, so the loop ends even with a slow database. */
    const confirm = (owner: Owner, millis = freshMillis): Effect.Effect<void, SqlError | LogError> =>
      Effect.suspend(() => {
        const { session, token } = owner
        if (owner.isReplaced) return Effect.fail(new LogError({ reason: new Replaced({ session }) }))
        if (owner.refusal !== undefined) return Effect.fail(owner.refusal)
        const now = performance.now()
        if (now - owner.checkedAt <= millis) return Effect.void
        const owned = persist(sql`SELECT 1 FROM toolscope_sessions WHERE id = ${session} AND owner = ${token}`)
        return Effect.flatMap(owned, (rows) => {
          owner.isReplaced ||= rows.length === 0
          owner.checkedAt = now
          return confirm(owner, 2 * millis)
        })
      })

    const open = (session: string, gap = noGap): Effect.Effect<Opened, SqlError | LogError> =>
      Effect.gen(function* () {
        const clock = yield* Clock.Clock
        const [taken] = yield* persist(sql<{ readonly owner: number }>`
          INSERT INTO toolscope_sessions ${newSession(session)}
          ON CONFLICT (id) DO UPDATE SET owner = toolscope_sessions.owner + 1, host = excluded.host, pid = excluded.pid
          RETURNING owner, ${durably(sql)}`)
        const owner: Owner = { session, clock, token: taken!.owner, isReplaced: false, checkedAt: -Infinity }
        yield* (yield* AfterOpen)(session)
        const ticks = yield* read(session, gap)
        let seq = yield* lengthOf(session, ticks.length, gap)
        const concernsInbox = watchTicks(ticks)
        return {
          ticks,
          append: (tick) => {
            if (owner.refusal !== undefined) return
            const time = clock.currentTimeMillisUnsafe()
            waiting.push({
              owner,
              seq: seq++,
              time,
              text: JSON.stringify(tick),
              isQuiet: !concernsInbox(tick),
              marks: writes?.marksOf(tick) ?? ""
            })
            storeSoon()
          },
          flush: use(
            Effect.andThen(
              Effect.catchIf(
                persist(flushTogether(owner)),
                (error) => !mayPass(error),
                () => flushAlone(owner)
              ),
              confirm(owner)
            )
          ),
          mail: use(mailOf(session)),
          drop: (mail, isUsed) => drop(session, mail, isUsed)
        }
      })

    /** Two processes may both create an incarnation of a new session. Both numbers are then valid. */
    const incarnationsOf = (session: string) =>
      Effect.map(
        persist(sql<{ readonly asked: number | string }>`
          SELECT asked FROM toolscope_mail WHERE session = ${session} AND question = ${incarnationKey}`),
        Arr.map(({ asked }) => Number(asked))
      )

    const incarnate = (session: string) => {
      const row = { session, question: incarnationKey, asked: randomInt(2 ** 47) }
      return Effect.as(
        persist(sql`INSERT INTO toolscope_mail ${sql.insert(row)} ON CONFLICT DO NOTHING RETURNING ${durably(sql)}`),
        row.asked
      )
    }

    const page = (page: Page) => use(persist(listSessions(sql, page)))

    const log: SqlLog = {
      sessions: page({}),
      mail: (session) => use(mailOf(session)),
      drop,
      claim: (session, from = thisProcess()) =>
        use(
          Effect.gen(function* () {
            yield* persist(sql`INSERT INTO toolscope_sessions ${newSession(session)} ON CONFLICT (id)
              DO UPDATE SET host = excluded.host, pid = excluded.pid WHERE ${isOwnedBy(from)}`)
            const [named] = yield* persist(sql<Process>`SELECT host, pid FROM toolscope_sessions WHERE id = ${session}`)
            return named ?? thisProcess()
          })
        ),
      release: (session) =>
        use(persist(sql`UPDATE toolscope_sessions SET pid = 0 WHERE id = ${session} AND ${isOwnedBy(thisProcess())}`)),
      remove: (session) =>
        withLooseEndsNamed(
          hasIndex ? mayHaveEntries(sql, session) : Effect.succeed(true),
          log,
          session
        )(
          use(
            persist(
              inTransaction(
                sql,
                Effect.gen(function* () {
                  // delete the session first: that waits for an owner that is storing ticks, and afterwards no more can arrive
                  yield* sql`DELETE FROM toolscope_sessions WHERE id = ${session}`
                  yield* sql`DELETE FROM toolscope_ticks WHERE session = ${session}`
                  yield* sql`DELETE FROM toolscope_mail WHERE session = ${session}`
                })
              )
            )
          )
        ),
      incarnation: (session) =>
        use(
          Effect.flatMap(incarnationsOf(session), ([known]) =>
            known === undefined ? incarnate(session) : Effect.succeed(known)
          )
        ),
      unlessDeleted: <A, E, R>(session: string, incarnation: number, effect: Effect.Effect<A, E, R>) => {
        const exists = use(Effect.map(incarnationsOf(session), (all) => all.includes(incarnation)))
        const replaced = Effect.fail(new LogError({ reason: new Replaced({ session }) }))
        const mustExist = Effect.flatMap(exists, (exists) => (exists ? Effect.void : replaced))
        return effect.pipe(
          Effect.provideService(AfterOpen, (opened) => (opened === session ? mustExist : Effect.void)),
          // check first as well, because `open` would create the session again
          Effect.when(exists),
          Effect.catch((error): Effect.Effect<Option<never>, E | LogError> =>
            error instanceof LogError ? Effect.when(Effect.fail(error), exists) : Effect.fail(error)
          )
        )
      },
      compact: use(sql.onDialectOrElse({ pg: () => Effect.void, orElse: () => whenFree(Effect.asVoid(sql`VACUUM`)) })),
      open: Object.assign((session: string) => use(open(session)), { without: flow(open, use) }),
      read: Object.assign((session: string) => use(read(session)), { without: flow(read, use) }),
      post: (session, mail) => {
        const asked = mail.askedAt
        const question = mailKey(sql, session, mail.question)
        const encode = () => encryption.encode(JSON.stringify(mail), mailAt(session, question, asked))
        const posted = Effect.flatMap(Effect.try({ try: encode, catch: toLogError }), (body) =>
          // not after a lost connection: the reply may be stored, and would then pass for an earlier one
          whenFree(sql`INSERT INTO toolscope_mail ${sql.insert({ session, question, asked, body })}
            ON CONFLICT (session, question, asked) DO NOTHING RETURNING ${durably(sql)}`)
        )
        return use(Effect.map(posted, (rows) => rows.length > 0))
      }
    }
    const index = hasIndex ? (isReadOnly ? readOnlyIndex : makeIndex)(sql, log, encryption) : sessionIds(sql)
    return {
      ...withCheckedIds(sql, log),
      page,
      [IndexKey]: index,
      [WritesKey]: writes,
      [PeekKey]: makePeek(sql),
      [BlocksKey]: yield* makeBlocks(sql)
    }
  }).pipe(Effect.mapError(toLogError))
