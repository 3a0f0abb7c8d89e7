/**
 * Translates a run without a success: into the error that the caller of the `Program` gets, and the reason for which
 * the job waits.
 *
 * Say a checkout fails with its own `CardDeclined`. The job has ended, and the caller gets that error. If it waits for
 * an approval instead, or its replay diverges, the caller gets a `ProgramError`, and the job waits. A *reply* is the
 * caller's result as text.
 */
import { FanoutError } from "@toolscope/core/FanoutError"
import { JobWaits, type recordWait, type WaitReason } from "@toolscope/core/internal/shared/inbox"
import { describeErrorForEntry, withDeepestCause } from "@toolscope/core/internal/shared/runners"
import type { Suspended } from "@toolscope/core/SessionError"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as ErrorReporter from "effect/ErrorReporter"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Errors from "../ProgramError.ts"
import type { Runner } from "../Runner.ts"
import { withDefectMessage } from "./defects.ts"
import type { Definition } from "./definition.ts"
import type { NoResult, Own } from "./runSession.ts"

/** `Own` wraps an error of the job's code. The others come from its session, or from its runner. */
export type Failure<E> = Own<E> | NoResult | Errors.ProgramError

const fieldsOfSuspension = ({ children, questions, signals, wakeAt }: Suspended) => ({
  questions,
  ...(signals !== undefined && { signals }),
  ...(children !== undefined && { children }),
  ...(wakeAt !== undefined && { wakeAt })
})

const toReason = (error: NoResult | Errors.ProgramError): typeof Errors.Reason.Type => {
  switch (error._tag) {
    case "ProgramError":
      return error.reason
    case "Suspended":
      return new Errors.Suspended(fieldsOfSuspension(error))
    case "Diverged":
      return new Errors.Diverged({ why: error.message })
    case "LogError":
      return new Errors.Unreadable({ why: error.message })
    default:
      return error
  }
}

const toCallersError = <E>(session: string, error: Failure<E>): E | Errors.ProgramError =>
  error._tag === "Own" ? error.error : new Errors.ProgramError({ session, reason: toReason(error) })

/** Words a failure for a person. A tagged error often has no message, so its tag and status stand in for one. */
export const describeCause = <E>(id: string, cause: Cause.Cause<Failure<E>>): string => {
  const callersCause = Cause.map(cause, (error) => toCallersError(id, error))
  const error = Cause.squash(callersCause)
  const message = Cause.prettyErrors(callersCause)[0]?.message || describeErrorForEntry(error)
  return withDeepestCause(error instanceof FanoutError ? namePlainErrors(message, error) : message, error)
}

/** The message of a `FanoutError` shows a call's plain `{ status: 503 }` as `[object Object]`. This names the status. */
const namePlainErrors = (message: string, { reason }: FanoutError<unknown>): string =>
  reason.calls.reduce(
    (text, { error, id }) => text.replace(`${id}: [object Object]`, () => `${id}: ${describeErrorForEntry(error)}`),
    message
  )

/** Returns why the job waits, or `undefined` if it has ended. A job that has died or diverged waits for a person. */
export const findWaitReason = <E>(id: string, cause: Cause.Cause<Failure<E>>): WaitReason | undefined => {
  const error = Option.getOrUndefined(Cause.findErrorOption(cause))
  // an ordinary wait for an answer or a time comes last, because a defect beside it matters more
  if (error instanceof JobWaits && error.reason._tag !== "AnswerOrTime") return error.reason
  const reason = error === undefined || error._tag === "Own" ? undefined : toReason(error)
  if (reason?._tag === "Stopped" || reason?._tag === "Deleted") return undefined
  if (reason?._tag === "Diverged" || reason?._tag === "Unreadable") return { _tag: "Diverged", why: reason.message }
  if (Cause.hasDies(cause)) return { _tag: "Defect", why: describeCause(id, cause) }
  return error instanceof JobWaits ? error.reason : undefined
}

/**
 * Reports the failure to the `ErrorReporter`, and returns its reply. `defectMessage` replaces the message of a defect.
 */
export const encodeFailure = <I, A, E>(
  { messages }: Definition<I, A, E>,
  id: string,
  cause: Cause.Cause<Failure<E>>,
  defectMessage?: string
): Effect.Effect<string, never, Runner> => {
  const callersCause = Cause.map(cause, (error) => toCallersError(id, error))
  const causeInReply = defectMessage === undefined ? callersCause : withDefectMessage(callersCause, defectMessage)
  const encode = Effect.catchDefect(messages.reply.encode(id, Exit.failCause(causeInReply)), (defect) => {
    const why = `it has failed with an error that its schema cannot encode: ${describeCause(id, cause)}: ${String(defect)}`
    const error = new Errors.ProgramError({ session: id, reason: new Errors.Unreadable({ why }) })
    return messages.reply.encode(id, Exit.fail(error))
  })
  return Effect.andThen(ErrorReporter.report(callersCause), encode)
}

/** Returns `undefined` if the cause has a defect, even beside an error. */
export const findErrorTag = <E>(cause: Cause.Cause<Failure<E>>): Failure<E>["_tag"] | undefined =>
  Cause.hasDies(cause) ? undefined : Option.getOrUndefined(Cause.findErrorOption(cause))?._tag

type StoredWait = Effect.Success<ReturnType<typeof recordWait>>

/** Adds to a suspension for whom the job waits and why, which only its stored wait says. */
export const withWait = <E>(id: string, error: Failure<E>, wait: StoredWait | undefined): Failure<E> => {
  if (!(error instanceof JobWaits) || wait === undefined) return error
  const fields = { ...fieldsOfSuspension(error), waitsFor: wait.for, why: wait.why }
  return new Errors.ProgramError({ session: id, reason: new Errors.Suspended(fields) })
}
