/** Words an error for an entry of the inbox. */
import { describeCodes } from "../../data/clients/clientShapes.ts"
import { describeError, readStringField } from "../../data/json/json.ts"
import { withoutUrlSecrets } from "../../data/secrets/urlSecrets.ts"

/**
 * Without a message, an error may say no more than "Error", so we add its status and code. We show no other field,
 * because those may hold credentials.
 */
export const describeErrorForEntry = (error: unknown): string => {
  if (typeof error === "string") return withoutUrlSecrets(error)
  const codes = describeCodes(error)
  if (readStringField(error, "message") !== undefined || codes.length === 0) return describeError(error)
  return `${describeError(error)} (${codes.join(", ")})`
}
