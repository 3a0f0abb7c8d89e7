/**
 * Leaves the fields that are meant for code out of the results in a request. They puzzle a model, or repeat the
 * message. Events and histories keep them.
 */
import { isObject } from "effect/Predicate"

type Fields = { readonly [name: string]: unknown }

const outcomePattern = /^(?:Succeeded|Failed|Cancelled|Unknown|Skipped|Denied|Undone|PartlyUndone)$/

const omitStatusIfInMessage = (details: unknown, message: string): unknown => {
  if (!isObject(details) || !isObject(details["error"])) return details
  const { status, ...rest } = details["error"]
  if (typeof status !== "number" || !message.includes(String(status))) return details
  const isEmpty = Object.keys(rest).length === 0 && Object.keys(details).length === 1
  return isEmpty ? undefined : { ...details, error: rest }
}

const stripCallFields = (call: unknown): unknown => {
  if (!isObject(call) || typeof call["outcome"] !== "string" || !outcomePattern.test(call["outcome"])) return call
  const { error, idempotencyKeys: _keys, unexplained: _unexplained, ...rest }: Fields = call
  const { message } = rest
  if (typeof message !== "string") return call
  const details = omitStatusIfInMessage(error, message)
  return details === undefined ? rest : { ...rest, error: details }
}

/** `listsCalls`: the result is that of a plan or a program. */
export const stripResultFields = (result: unknown, listsCalls: boolean): unknown => {
  const stripped = stripCallFields(result)
  return listsCalls && isObject(stripped) && Array.isArray(stripped["calls"])
    ? { ...stripped, calls: stripped["calls"].map(stripCallFields) }
    : stripped
}
