/** Words an error for an entry of the inbox. */
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"
import { findDeepestError } from "../../data/causes.ts"
import { describeCodes, listCauses, readStatus } from "../../data/clients/clientShapes.ts"
import { describeError, errorMessageOf, readStringField } from "../../data/json/json.ts"
import { withoutSecretsOrQueries } from "../../data/programmingErrors.ts"
import { withoutUrlSecrets } from "../../data/secrets/urlSecrets.ts"

/** An error of the application often wraps that of its client. The getters of either may throw. */
const describeStatusOfCause = (error: unknown): ReadonlyArray<string> => {
  const statuses = Result.try(() => listCauses(error).flatMap((one) => (isObject(one) ? (readStatus(one) ?? []) : [])))
  return Result.getOrElse(statuses, () => [])
    .slice(0, 1)
    .map((status) => `status ${status}`)
}

/**
 * Without a message, an error may say no more than "Error", so we add its status and code. We show no other field,
 * because those may hold credentials.
 */
export const describeErrorForEntry = (error: unknown): string => {
  if (typeof error === "string") return withoutUrlSecrets(error)
  const ownCodes = describeCodes(error)
  const codes = ownCodes.length > 0 ? ownCodes : describeStatusOfCause(error)
  if (readStringField(error, "message") !== undefined || codes.length === 0) return describeError(error)
  return `${describeError(error)} (${codes.join(", ")})`
}

/**
 * Adds the error with which it all began to the description of `error`, and masks the secrets in both. Only that cause
 * may say what to fix, as in "fetch failed (cause: Error: getaddrinfo ENOTFOUND raets.example)".
 */
export const withDeepestCause = (description: string, error: unknown): string => {
  const deepest = findDeepestError(error)
  if (deepest === undefined || deepest === error) return withoutSecretsOrQueries(description)
  const cause = describeErrorForEntry(deepest)
  const isDescribed = description.includes(errorMessageOf(deepest) ?? cause)
  return withoutSecretsOrQueries(isDescribed ? description : `${description} (cause: ${cause})`)
}
