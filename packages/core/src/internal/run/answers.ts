/**
 * Decides which errors are **answers**: the service has received the request, and has said no. The report still lists
 * such a change as `unknown`, but nobody needs to check it. The end of an attempt stores this decision ("Judged once").
 */
import * as Result from "effect/Result"
import { isCallError } from "../../CallError.ts"
import type * as Tool from "../../Tool.ts"
import * as codec from "../data/codec.ts"
import type { KnownEffect } from "./effects.ts"
import type { CallFacts } from "./facts.ts"
import type { AttemptEnd } from "./outcomeRules.ts"

const lossNames = new Set<unknown>([
  ...["HttpMaybeDone", "McpAnswerLost", "McpResultTooLarge", "TransportError", "NetworkError"],
  ...["TimedOut", "TimeoutError", "AbortError", "ECONNRESET", "ECONNABORTED", "ETIMEDOUT", "EPIPE", "UND_ERR_SOCKET"]
])

/** An MCP tool has only text to report what happened to its own request. */
const lossInWords =
  /^5\d\d$|\b(?:HTTP|status(?: code)?)[ :=]{0,3}5\d\d\b|internal server error|bad gateway|service unavailable|\btimed? ?out|ECONNRESET|ETIMEDOUT|socket hang up|fetch failed|connection (?:was )?(?:reset|lost|closed)/i

const isServerError = (status: unknown): boolean => typeof status === "number" && status >= 500 && status < 600

const reportsLossWithin = (error: unknown, depth: number): boolean => {
  if (typeof error === "string") return lossInWords.test(error)
  if (typeof error !== "object" || error === null || depth === 0) return false
  const field = (name: string): unknown => (error as { readonly [name: string]: unknown })[name]
  return (
    ["_tag", "name", "code"].some((name) => lossNames.has(field(name))) ||
    ["status", "statusCode"].some((name) => isServerError(field(name))) ||
    ["message", "reason", "cause", "error", "response"].some((name) => reportsLossWithin(field(name), depth - 1))
  )
}

/** Whether an error, or one of its causes, reports a lost answer or HTTP 5xx. An error that cannot be read counts too. */
export const reportsLoss = (error: unknown): boolean =>
  Result.getOrElse(
    Result.try(() => reportsLossWithin(error, 5)),
    () => true
  )

/** The contract's `isAnswer` decides if there is one, and otherwise the tool's `failure` schema. */
export const isAnswer = ({ contract, failure }: Tool.Any, error: unknown): boolean => {
  const own = isCallError(error) && error.reason._tag === "Rejected" ? error.reason.error : error
  if (contract.effect === "none" || isCallError(own) || reportsLoss(own)) return false
  const { isAnswer } = contract
  if (isAnswer === undefined) return Result.isSuccess(codec.of(failure).encode(error))
  return Result.getOrUndefined(Result.try((): unknown => isAnswer(own))) === true
}

/**
 * The ordinals of the `unknown` effects whose every request got an answer, once an attempt has ended. `own` includes the
 * effects of that attempt, which has reached the ordinals below `reached`.
 */
export const answeredAfter = (
  { history, spec: { tool }, stop }: CallFacts,
  own: ReadonlyArray<KnownEffect>,
  end: AttemptEnd,
  reached: number
): ReadonlyArray<number> => {
  // an error after a stop may only echo that stop
  const endsWithAnswer = end._tag === "failure" && stop === undefined && isAnswer(tool, end.error)
  const gotAnswer = ({ order, ordinal }: KnownEffect): boolean => {
    const failure = history.failures.get(order)
    if (tool.contract.effect !== "none" && tool.contract.commit === "atStart") return endsWithAnswer
    if (failure === undefined || failure.isDefect) return false
    // a handler may translate the error of its last commit into one that it declares
    return isAnswer(tool, failure.error) || (endsWithAnswer && ordinal === reached - 1 && !reportsLoss(failure.error))
  }
  return own.flatMap((effect) => {
    const { before, ordinal, state } = effect
    const wasAnswered = history.answers.includes(ordinal)
    const isAnswered = ordinal >= reached ? wasAnswered : gotAnswer(effect) && (before !== "unknown" || wasAnswered)
    return state === "unknown" && isAnswered ? [ordinal] : []
  })
}
