/** The error message of a takeover, for a job that already waits for the other runs of its own process. */
import * as Cause from "effect/Cause"
import { LogError, Replaced } from "../../Log.ts"

/** Replaces the message of a reason, and keeps it equal to others with the same fields. */
export const withMessage = <Reason extends object>(reason: Reason, message: string): Reason =>
  Object.defineProperty(reason, "message", { value: message })

/** The usual message advises to wait, which cannot help here. */
export const explainTakeover = <E>(id: string, cause: Cause.Cause<E>): Cause.Cause<E | LogError> => {
  const isTakeoverOfThisJob = (error: unknown): boolean =>
    error instanceof LogError && error.reason._tag === "Replaced" && error.reason.session === id
  if (!cause.reasons.some((reason) => Cause.isFailReason(reason) && isTakeoverOfThisJob(reason.error))) return cause
  const message = `another run has taken over session ${id}, or it was deleted: this run can store nothing more. The other run continues the job. If that is a surprise, check whether two processes or two log layers run this id at once`
  const explained = new LogError({ reason: withMessage(new Replaced({ session: id }), message) })
  return Cause.map(cause, (error) => (isTakeoverOfThisJob(error) ? explained : error))
}
