/**
 * Leaves the fields that are meant for code out of the results in a request. They puzzle a model, or repeat the
 * message. Events and histories keep them.
 */
import { isObject } from "effect/Predicate"

type Fields = { readonly [name: string]: unknown }

const outcomes = /^(?:Succeeded|Failed|Cancelled|Unknown|Skipped|Denied|Undone|PartlyUndone)$/

const omitKnownStatus = (details: unknown, message: string): unknown => {
  if (!isObject(details) || !isObject(details["error"])) return details
  const { status, ...rest } = details["error"]
  if (typeof status !== "number" || !message.includes(String(status))) return details
  const isEmpty = Object.keys(rest).length === 0 && Object.keys(details).length === 1
  return isEmpty ? undefined : { ...details, error: rest }
}

const leanCall = (call: unknown): unknown => {
  if (!isObject(call) || typeof call["outcome"] !== "string" || !outcomes.test(call["outcome"])) return call
  const { error, idempotencyKeys: _keys, unexplained: _unexplained, ...rest }: Fields = call
  const { message } = rest
  if (typeof message !== "string") return call
  const details = omitKnownStatus(error, message)
  return details === undefined ? rest : { ...rest, error: details }
}

/** `listsCalls`: the result is that of a plan or a program. */
export const leanResult = (result: unknown, listsCalls: boolean): unknown => {
  const lean = leanCall(result)
  return listsCalls && isObject(lean) && Array.isArray(lean["calls"])
    ? { ...lean, calls: lean["calls"].map(leanCall) }
    : lean
}
