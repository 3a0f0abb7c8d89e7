/**
 * Checks the option `owner` of jobs and chats.
 */
import { mustBe } from "./faults.ts"

/**
 * Without the key, the caller is the application, which may do everything. So a key without a user, such as that of
 * `{ owner: session?.userId }`, must not pass for no key.
 */
export const findMistakeInOwner = (options: { readonly owner?: unknown }): string | undefined => {
  const { owner } = options
  if (!("owner" in options) || (typeof owner === "string" && owner !== "")) return undefined
  const advice = owner === undefined ? ": pass the signed-in user, or leave the key out to act for the application" : ""
  return mustBe("owner", "a string that is not empty", owner) + advice
}
