/**
 * The interface of a log in an SQL database.
 */
import type { Log, LogError, Mail } from "@toolscope/core/Log"
import type * as Effect from "effect/Effect"
import type { Option } from "effect/Option"
import type { Page, StoredSession } from "./listing.ts"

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
 * `LogError` (`InvalidId`) comes before the job starts. A session that is already stored under such an id still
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
  /** Deletes a session, and logs a warning for each of its open inbox entries. A process that still runs it can store nothing more. */
  readonly remove: (session: string) => Effect.Effect<void, LogError>
  /**
   * Returns the session's _incarnation_: a number that distinguishes it from a later session that reuses its id after
   * a deletion. The session need not have started. Store the number with a queued request, and pass it to `unlessDeleted`.
   * Fails with a `LogError` if the database cannot be used, or has no space for a new incarnation.
   */
  readonly incarnation: (session: string) => Effect.Effect<number, LogError>
  /**
   * Runs an effect that opens the session, such as `Session.run`. Returns `None` if the given incarnation is already
   * deleted, or if a deletion makes the effect fail with a `LogError`. Without this check, the job would run again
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
