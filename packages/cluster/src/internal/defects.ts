/**
 * Tells everybody why a job has died, in the same words: its status, its alert, the error of `run`, and the log.
 * The log also gets the stack, which names the line of the user's code:
 *
 * ```text
 * job letter-7 has died: customer is not defined. Mend the cause, and run the job again
 * ReferenceError: customer is not defined
 *     at greetCustomer (letter.ts:12:18)
 * ```
 */
import { findDeepestError, toLoggableError, warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { type FailedWrite, findFailedWrite } from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"

/** Logs the defect once. `description` says what has happened. Returns it with the command that a failed write needs. */
export const reportDefect = Effect.fnUntraced(function* (
  id: string,
  description: string,
  cause: Cause.Cause<unknown>,
  services: Context.Context<never>
): Effect.fn.Return<string, LogError, Runner> {
  const failedWrite = yield* findFailedWrite((yield* Runner).log, id)
  const why = failedWrite === undefined ? description : `${description}. ${adviseOnWrite(failedWrite)}`
  const advice = failedWrite === undefined ? ". Mend the cause, and run the job again" : ""
  const thrown = findDeepestError(Cause.squash(cause))
  warnOnce(`job ${id} has died: ${why}${advice}.`, {
    ...(thrown && { cause: Cause.die(toLoggableError(thrown)) }),
    detail: "",
    services
  })
  return why
})

const adviseOnWrite = ({ tool, whyNoRetry }: FailedWrite): string =>
  whyNoRetry === undefined
    ? `No run repeats its failed write "${tool}": mend the cause, and then use Session.retry or toolscope sessions retry`
    : `Only Session.retry or toolscope sessions retry repeats its failed write "${tool}", but not as the job stands: ${whyNoRetry}`

/** A reply keeps only the name and the message of an `Error`, so that message must say all. Any other defect stays as it is. */
export const withDefectMessage = <E>(cause: Cause.Cause<E>, message: string): Cause.Cause<E> => {
  const defect = Cause.squash(cause)
  if (Cause.hasFails(cause) || !(defect instanceof Error) || defect.message === message) return cause
  return Cause.die(Object.assign(new Error(message, { cause: defect.cause }), { name: defect.name }))
}
