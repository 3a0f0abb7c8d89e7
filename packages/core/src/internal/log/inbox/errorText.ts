/** Words an error for an entry of the inbox. */
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"
import { describeCodes, listCauses, readStatus } from "../../data/clients/clientShapes.ts"
import { describeError, readStringField } from "../../data/json/json.ts"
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
