/**
 * Errors of databases as errors of a log.
 */
import { awaitingLog } from "@toolscope/core/internal/shared/chats"
import { Full, LogError, Unavailable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { isSqlError } from "effect/sql/SqlError"
import { asSecondTry, isSilence } from "./timeLimit.ts"

/** SQLite: the disk or the file is full, or the row is too long. PostgreSQL: the disk is full, or a limit of the server is exceeded. */
const fullCodes = new Set<unknown>([13, 18, 4874, "53100", "54000"])

/** PostgreSQL shuts down, starts, has no connection left, or has ended an idle transaction. */
const busyCodes = new Set<unknown>(["57P01", "57P02", "57P03", "53300", "25P03"])

/** Does the database give one of these codes as the cause? */
const hasCode = (error: unknown, codes: ReadonlySet<unknown>): boolean => {
  for (let at = error; at instanceof Error; at = at.cause) {
    const { code, errcode } = at as { readonly code?: unknown; readonly errcode?: unknown }
    if (codes.has(code) || codes.has(errcode)) return true
  }
  return false
}

export const toLogError = (cause: unknown): LogError =>
  cause instanceof LogError
    ? cause
    : new LogError({ reason: hasCode(cause, fullCodes) ? new Full({ cause }) : new Unavailable({ cause }) })

export const staleRead = (session: string): LogError =>
  toLogError(
    `a read of session ${session} has returned old rows: connect to the primary, and turn off any cache of queries`
  )

const patience = Schedule.min([Schedule.exponential("20 millis"), Schedule.spaced("1 second")]).pipe(
  Schedule.upTo({ duration: "15 seconds" })
)

/** Most effects do not fail, so we prepare to repeat one only when it has failed. */
const retryWhile =
  (isPassing: (error: unknown) => boolean) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.catch(effect, (error) =>
      isPassing(error)
        ? Effect.delay(Effect.retry(effect, { while: isPassing, schedule: patience }), "20 millis")
        : Effect.fail(error)
    )

const conflicts = new Set(["LockTimeoutError", "SerializationError", "DeadlockError"])

/** Tries again while other processes use the database. A statement that was refused for that reason has changed nothing. */
export const whenFree = retryWhile((error) => isSqlError(error) && conflicts.has(error.reason._tag))

/** PostgreSQL: another transaction has kept a lock beyond our `lock_timeout`. */
export const isLockedOut = (error: unknown): boolean => hasCode(error, new Set(["55P03"]))

/** PostgreSQL: our role lacks a right. */
export const isDenied = (error: unknown): boolean => hasCode(error, new Set(["42501"]))

/** SQLite: the path names no file that can be opened. */
export const cannotOpen = (error: unknown): boolean => hasCode(error, new Set([14]))

/** Whether the error is transient: the database is restarting or busy. */
export const mayPass = (error: unknown): boolean =>
  isSqlError(error) && (error.isRetryable || hasCode(error, busyCodes)) && !cannotOpen(error)

const whileDown = retryWhile((error) => mayPass(error) && !isSilence(error))

/** Tries again while the database restarts or is busy, and once after its time limit. Only for what may happen twice. */
export const persist = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(whileDown(effect), isSilence, () => asSecondTry(whileDown(effect)))

/**
 * Runs an insert that says whether its key was free, and tries once more after its time limit, which a lock may have
 * used up. If the key is then taken, the first try may have taken it, so we fail. A lost connection gets no second try.
 */
export const insertOnce = <A, E, R>(
  insert: Effect.Effect<A, E, R>,
  wasFree: (result: A) => boolean
): Effect.Effect<A, E, R> =>
  Effect.catchIf(whenFree(insert), isSilence, (silence) =>
    Effect.filterOrFail(asSecondTry(whenFree(insert)), wasFree, () => silence)
  )

/** Runs a statement that may happen twice, without a span. */
export const use = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, LogError> =>
  Effect.mapError(Effect.withTracerEnabled(awaitingLog(persist(effect)), false), toLogError)
