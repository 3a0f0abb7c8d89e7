/**
 * Classifies the errors of databases, retries the transient ones, and turns the rest into errors of a log.
 */
import { trackLogWait } from "@toolscope/core/internal/shared/chats"
import { Full, LogError, Unavailable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { isSqlError } from "effect/sql/SqlError"
import { asSecondTry, isStatementTimeout } from "./timeLimit.ts"

/** SQLite: the disk or the file is full, or the row is too long. PostgreSQL: the disk is full, or a limit of the server is exceeded. */
const fullCodes = new Set<unknown>([13, 18, 4874, "53100", "54000"])

/** PostgreSQL shuts down, starts, has no connection left, or has ended an idle transaction. */
const busyCodes = new Set<unknown>(["57P01", "57P02", "57P03", "53300", "25P03"])

/** Does the database give one of these codes as the cause? */
const hasCode = (error: unknown, codes: ReadonlySet<unknown>): boolean => {
  for (let current = error; current instanceof Error; current = current.cause) {
    const { code, errcode } = current as { readonly code?: unknown; readonly errcode?: unknown }
    if (codes.has(code) || codes.has(errcode)) return true
  }
  return false
}

export const toLogError = (cause: unknown): LogError =>
  cause instanceof LogError
    ? cause
    : new LogError({ reason: hasCode(cause, fullCodes) ? new Full({ cause }) : new Unavailable({ cause }) })

export const staleReadError = (session: string): LogError =>
  toLogError(
    `a read of session ${session} has returned old rows: connect to the primary, and turn off any cache of queries`
  )

const backoffSchedule = Schedule.min([Schedule.exponential("20 millis"), Schedule.spaced("1 second")]).pipe(
  Schedule.upTo({ duration: "15 seconds" })
)

/**
 * Retries with backoff while the error matches. Most effects do not fail, so the retry is built only after a first
 * failure.
 */
const retryWhile =
  (shouldRetry: (error: unknown) => boolean) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.catch(effect, (error) =>
      shouldRetry(error)
        ? Effect.delay(Effect.retry(effect, { while: shouldRetry, schedule: backoffSchedule }), "20 millis")
        : Effect.fail(error)
    )

const conflictTags = new Set(["LockTimeoutError", "SerializationError", "DeadlockError"])

const readOnlyCodes = new Set(["25006"])

/** PostgreSQL: the connection leads to a server that can only read, as for a moment after a failover. */
export const isReadOnlyRefusal = (error: unknown): boolean => hasCode(error, readOnlyCodes)

/**
 * Tries again while other processes use the database, or while it can only read. A statement that was refused for those
 * reasons has changed nothing.
 */
export const retryOnConflict = retryWhile(
  (error) => isSqlError(error) && (conflictTags.has(error.reason._tag) || isReadOnlyRefusal(error))
)

/** PostgreSQL: another transaction has kept a lock beyond our `lock_timeout`. */
export const isLockTimeout = (error: unknown): boolean => hasCode(error, new Set(["55P03"]))

/** PostgreSQL: our role lacks a right. */
export const isPermissionDenied = (error: unknown): boolean => hasCode(error, new Set(["42501"]))

/** SQLite: the path names no file that can be opened. */
export const isCannotOpenFile = (error: unknown): boolean => hasCode(error, new Set([14]))

/** Whether the error is transient: the database is restarting, failing over or busy. */
export const isTransient = (error: unknown): boolean =>
  isSqlError(error) &&
  (error.isRetryable || hasCode(error, busyCodes) || isReadOnlyRefusal(error)) &&
  !isCannotOpenFile(error)

const retryWhileUnavailable = retryWhile((error) => isTransient(error) && !isStatementTimeout(error))

/**
 * Retries while the database restarts or is busy, and once more after a timeout. The effect must be safe to run twice.
 */
export const retryTransient = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(retryWhileUnavailable(effect), isStatementTimeout, () => asSecondTry(retryWhileUnavailable(effect)))

/**
 * Runs an insert whose result says whether its key was free. After a timeout, which may have been a wait for a lock, it
 * tries once more. If the key is then taken, the first try may have taken it, so we fail with the timeout. A lost
 * connection gets no second try.
 */
export const insertWithTimeoutRetry = <A, E, R>(
  insert: Effect.Effect<A, E, R>,
  wasFree: (result: A) => boolean
): Effect.Effect<A, E, R> =>
  Effect.catchIf(retryOnConflict(insert), isStatementTimeout, (timeoutError) =>
    Effect.filterOrFail(asSecondTry(retryOnConflict(insert)), wasFree, () => timeoutError)
  )

/** Runs a statement that is safe to repeat, with retries and without tracing. Any failure becomes a `LogError`. */
export const runIdempotent = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, LogError> =>
  Effect.mapError(Effect.withTracerEnabled(trackLogWait(retryTransient(effect)), false), toLogError)
