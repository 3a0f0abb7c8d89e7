/**
 * Phrases the rule of `once`: refusals for the caller or its model, and warnings for the developer.
 *
 * Models and stored jobs read these texts.
 *
 * A **shared** write is one whose result a later, equal call has received without writing again.
 */
import { isTagged } from "effect/Predicate"
import { CallError, NotReached, RepeatRefused } from "../../CallError.ts"
import { describeError, sanitizeIfHidingFields } from "../data/json/json.ts"
import { hasHiddenValue } from "../tool/hiddenValues.ts"
import type { Unclaimable } from "../tool/once.ts"
import type { OnceRefusalReason } from "./once.ts"
import type { Write } from "./writes.ts"

const refusalTexts: Readonly<Record<OnceRefusalReason, string>> = {
  open: "the same write has begun and not ended: try again later",
  doubt: "the same write may already have happened: tell the person that an operator has to check it first",
  happened: "the same write has already happened: tell the person, and do not try it in another way",
  otherParams:
    "the same write has already happened, with other parameters: tell the person, and do not try it in another way"
}

/** Pass `earlier` only if it belongs to the same user. */
export const onceRefusalError = (because: OnceRefusalReason, earlier: Write | undefined): CallError => {
  const { at = 0, key = "" } = earlier ?? {}
  const hasHappened = because === "happened" || because === "otherParams"
  return new CallError({ reason: new RepeatRefused({ key, at, hasHappened, why: refusalTexts[because] }) })
}

/**
 * Rewords a refusal as a warning for the developer. The refusal itself must keep its text, because a job may have
 * passed that to a call.
 */
export const refusalAsWarning = (refusal: string): string => refusal.replace(" has once, ", " uses Contract.once, ")

export const notClaimedError = (why: string): CallError => new CallError({ reason: new NotReached({ why }) })

export const lostClaimError = (): CallError =>
  notClaimedError("another call has taken this write over: try again later")

export const sharedWriteRemovedError = (): CallError =>
  notClaimedError(
    "an earlier write of its scope was shared with another request, and has since been removed: try again"
  )

export const sharedWriteUnconfirmedError = (reason: string): CallError =>
  notClaimedError(`the log cannot say whether a shared write of its scope still stands (${reason}): try again later`)

export const claimTimeoutError = (): CallError =>
  notClaimedError("the log has accepted no claim for this write before its timeout: try again later")

export const undoWithoutClaimMessage = (tool: string): string =>
  `"${tool}" has once, but this call has no claim, so its undo could remove the write of another call: undo it by hand only if this call has made the change`

export const sharedResultNotice = "This was done before, and was not done again. This is the result of that time."

const defaultLogSetupHint =
  "put Session.resumable(requestId) or runSession around it, or use a chat, or a named conversation with a log. Tests can use Log.memory()"

/** `remedy` says how the entry that makes the call gets a log. */
export const onceNeedsLogMessage = (tool: string, remedy: string = defaultLogSetupHint): string =>
  `"${tool}" has once, and needs a log: ${remedy}`

export const onceOutsideJobMessage = (tool: string): string =>
  `a log is provided, but "${tool}" runs outside a job or a named conversation, so it cannot use that log: put Session.resumable(requestId) or AiTools.conversation(chatId) around the call`

export const onceNeedsToolMessage = (): string =>
  "an inline Effect has once, but no name under which other calls could find it: make it a tool"

export const heldByCallerMessage = (tool: string): string =>
  `"${tool}" uses Contract.once, and a call around it holds the same identity, so it would wait for itself: remove Contract.once from the wrapper`

const useTextAdvice = "use text, or a function as the identity, and keep your own check for the earlier writes"

export const identityCollisionError = (tool: string): CallError =>
  notClaimedError(
    `"${tool}" has once, and another write's identity differs from this one only in bytes or secrets: ${useTextAdvice}`
  )

/** Says why a value is a poor part of an identity, although it keeps its claims. */
export const identityValueWarning = (tool: string, name: string, value: unknown): string | undefined => {
  const subject = `"${tool}" uses Contract.once, and ${name} in its identity`
  if (hasHiddenValue(value))
    return `${subject} holds bytes or a secret, so a call that differs only in those is refused: ${useTextAdvice}`
  if (isTagged(value, "None"))
    return `${subject} is Option.none(), so all calls without it count as one write: make ${name} required`
  if (sanitizeIfHidingFields(value) === undefined) return undefined
  return `${subject} has a toJSON, so a route and a job may spell it differently, and both write: ${useTextAdvice}`
}

export const maskedIdentityMessage = (tool: string): string =>
  `"${tool}" has once, and its identity spells every secret as <redacted>: use Redacted.value there, and keep your own check for the earlier writes`

export const whyUnclaimable = (tool: string, reason: Unclaimable): string => {
  switch (reason._tag) {
    case "empty":
      return `"${tool}" has once, and needs a value for ${reason.name}`
    case "hidden":
      return `"${tool}" has once, and cannot tell the values of ${reason.name} apart, because they are bytes or secrets: ${useTextAdvice}`
    case "masked":
      return maskedIdentityMessage(tool)
    case "needsOwner":
      return `"${tool}" has once, and its identity needs an owner, which only a chat or a job with the option owner has: give it one, or take the user from a parameter`
    case "threw":
      return `the identity of "${tool}" threw: ${describeError(reason.thrown)}`
  }
}

export const unclassifiedRefusalWarning = (tool: string): string =>
  `"${tool}" uses Contract.once, and its service has refused a request, so that identity stays blocked until an operator has checked it. If the tool sends only one request, add isAnswer: Contract.isPlainRefusal to its contract`

export const identityLacksOwnerWarning = (tool: string): string =>
  `the identity of "${tool}" expects an owner, but a job passes its owner only under Contract.once: use that, or take the user from a parameter`
