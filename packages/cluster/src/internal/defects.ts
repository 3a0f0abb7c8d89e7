/**
 * Tells everybody why a job has died: its status, its alert, the error of `run`, and the log.
 * The log also gets the stack, which names the line of the user's code:
 *
 * ```text
 * job letter-7 has died: customer is not defined. Fix the cause, and run the job again
 * ReferenceError: customer is not defined
 *     at greetCustomer (letter.ts:12:18)
 * ```
 */
import { type CallError, isCallError } from "@toolscope/core/CallError"
import { FanoutError } from "@toolscope/core/FanoutError"
import { findDeepestError, toLoggableError, warnOnce } from "@toolscope/core/internal/shared/mistakes"
import {
  describeErrorForEntry,
  type FailedWrite,
  findFailedWrite,
  findToolOfHandledFailure,
  withDeepestCause
} from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import type { CallReport } from "@toolscope/core/Report"
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"

/** Both texts end with the command that a failed write needs. */
export interface Defect {
  /** For an operator. It names the tool of a failed call, where a `FanoutError` names its path in the plan. */
  readonly why: string
  /** For the caller of `run`. That may be the tool of a model, so this keeps the words of the error itself. */
  readonly message: string
}

/** Logs the defect once. `description` says what has happened, in the words of the error. */
export const reportDefect = Effect.fnUntraced(function* (
  id: string,
  description: string,
  cause: Cause.Cause<unknown>,
  services: Context.Context<never>
): Effect.fn.Return<Defect, LogError, Runner> {
  const { log } = yield* Runner
  const failedWrite = yield* findFailedWrite(log, id)
  const withAdviceOnWrite = (text: string) =>
    failedWrite === undefined ? text : `${text}. ${adviseOnWrite(failedWrite)}`
  const why = withAdviceOnWrite(describeFailedCalls(Cause.squash(cause)) ?? description)
  const advice = failedWrite === undefined ? `. ${adviseOnRun(yield* findToolOfHandledFailure(log, id))}` : ""
  const thrown = findDeepestError(Cause.squash(cause))
  warnOnce(`job ${id} has died: ${why}${advice}.`, {
    ...(thrown && { cause: Cause.die(toLoggableError(thrown)) }),
    detail: "",
    services
  })
  return { why, message: withAdviceOnWrite(description) }
})

/** `the call of "mail" has failed: Error: HTTP 401`. Returns `undefined` unless the job has died of calls that it needs. */
const describeFailedCalls = (defect: unknown): string | undefined => {
  if (!(defect instanceof FanoutError) || defect.reason._tag !== "EssentialFailed") return undefined
  const errorsById = new Map(defect.reason.calls.map(({ error, id }) => [id, error]))
  const sentences = defect.report.calls
    .filter(({ id }) => errorsById.has(id))
    .map((call) => `the call of "${call.tool || call.id}" ${describeEnd(call, errorsById.get(call.id))}`)
  return sentences.length === 0 ? undefined : sentences.join("; ")
}

const describeEnd = ({ outcome, stoppedBy }: CallReport, error: unknown): string => {
  if (outcome._tag === "Denied") return `was denied${outcome.why === undefined ? "" : `: ${outcome.why}`}`
  if (stoppedBy !== undefined && stoppedBy.source !== "timeout") return `was stopped: ${stoppedBy.reason}`
  if (error === undefined) return "has no result"
  // the message of this refusal tells a model what to say to its user
  if (isCallError(error) && error.reason._tag === "RepeatRefused")
    return `did not start, because it might repeat a write that ${error.reason.hasHappened ? "has" : "may have"} happened`
  const text = describeErrorForEntry(isCallError(error) ? findWordsOf(error) : error)
  return `has failed: ${withDeepestCause(text, error)}`
}

/** A promise may be rejected with a bare `{ status: 401 }`, of which the message has nothing. */
const findWordsOf = ({ message, reason }: CallError): unknown => (reason._tag === "Rejected" ? reason.error : message)

const adviseOnRun = (failedTool: string | undefined): string =>
  failedTool === undefined
    ? "Fix the cause, and run the job again"
    : `Fix the cause, and run the job again. If its failed call "${failedTool}" is the cause, use Session.retry or toolscope sessions retry first, because the job has gone on after that call`

const adviseOnWrite = ({ tool, whyNoRetry }: FailedWrite): string =>
  whyNoRetry === undefined
    ? `No run repeats its failed write "${tool}": fix the cause, and then use Session.retry or toolscope sessions retry`
    : `Only Session.retry or toolscope sessions retry repeats its failed write "${tool}", but not as the job stands: ${whyNoRetry}`

/** A reply keeps only the name and the message of an `Error`, so that message must say all. Any other defect stays as it is. */
export const withDefectMessage = <E>(cause: Cause.Cause<E>, message: string): Cause.Cause<E> => {
  const defect = Cause.squash(cause)
  if (Cause.hasFails(cause) || !(defect instanceof Error) || defect.message === message) return cause
  return Cause.die(Object.assign(new Error(message, { cause: defect.cause }), { name: defect.name }))
}
