/**
 * The notes of a strict sweep. No fault can prove that these facts are missing, because a route, a client or a service may supply them. Pure.
 */
import type { Contract } from "@toolscope/core"
import { findOtherSpelling, type SiteCall } from "@toolscope/core/internal/shared/sweep"
import { inspectValue } from "./trial.ts"

export const messageKeysNote = "the sweep sends a message again only under its first key (your client must do so too)"

/** The facts that a tool with `once` does not state. */
export function* unstatedFacts(
  { contract, hasOwner, spec, tool }: SiteCall,
  { isRoute, sendsRequests }: { readonly isRoute: boolean; readonly sendsRequests: boolean }
): Iterable<string> {
  const { compensate, failure, isAnswer } = contract as Contract.Acting
  const spelling = findOtherSpelling(spec.tool, spec)
  if (spelling !== undefined)
    yield `\`${tool}\` would run again for ${inspectValue(spelling)} (give that parameter a pattern)`
  const doubtsEveryError = failure === "maybe" && (isAnswer ?? compensate) === undefined
  if (sendsRequests && doubtsEveryError)
    yield `\`${tool}\` stays blocked after a decline, unless its handler throws a Refusal (add isAnswer)`
  if (isRoute && !hasOwner)
    yield `\`${tool}\` gives its result to any user who repeats the call (pass the session an owner)`
}
