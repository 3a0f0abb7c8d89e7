/**
 * Turns a reported error into one phrase. An error describes a single attempt, so its claim about what happened can be wrong for the whole call.
 */
import type { Reason } from "../../../CallError.ts"
import type { EffectReport, Failure, Fault, Json } from "../../../Format.ts"
import { faultText } from "./faultText.ts"
import { findFanoutError } from "./innerCalls.ts"
import { isRecord, readStringField } from "../json/json.ts"

/** The messages of Toolscope's own errors already say what their tags say. */
const toolscopeErrorTags: Record<Reason["_tag"], true> = {
  TimedOut: true,
  MalformedResult: true,
  Threw: true,
  Defect: true,
  Rejected: true,
  Interrupted: true,
  RetryDied: true,
  JournalRefused: true,
  ContractViolation: true,
  Overloaded: true,
  WriteBlocked: true,
  RepeatRefused: true,
  Denied: true,
  NotRepeated: true,
  ProcessEnded: true,
  NotReached: true,
  InnerFailed: true
}

/**
 * Whether this is an error of Toolscope's own. A tool may use one of our tags too, but the details of its error then
 * repeat the tag.
 */
const isToolscopeError = ({ _tag, details }: Failure): boolean =>
  Object.hasOwn(toolscopeErrorTags, _tag) && !(isRecord(details) && details["_tag"] === _tag)

/** One phrase for an error, with its tag unless that adds nothing. `effects` are those of the whole call. */
export const failureText = (failure: Failure, effects: ReadonlyArray<EffectReport> = []): string => {
  const { _tag } = failure
  const message = messageWithoutClaim(failure, effects)
  if (message === "") return _tag
  return _tag === "Error" || isToolscopeError(failure) || beginsWithTag(message, _tag) ? message : `${_tag}: ${message}`
}

/** "sold out today" begins with `SoldOut`. */
const beginsWithTag = (message: string, tag: string): boolean => {
  const splitCamelCase = (text: string) => text.replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, " ").toLowerCase()
  const messageStart = splitCamelCase(message.slice(0, 2 * tag.length + 1))
  const tagWords = splitCamelCase(tag)
  return messageStart.startsWith(tagWords) && !/^[\p{L}\p{N}]/u.test(messageStart.slice(tagWords.length))
}

/** The message of an error, without its claim about what happened. */
export const messageWithoutClaim = (failure: Failure, effects: ReadonlyArray<EffectReport>): string => {
  const { _tag, details, message } = failure
  // The errors of HTTP tools end with their claim, in parentheses.
  if (_tag === "HttpNotDone" || _tag === "HttpMaybeDone") return message.replace(/ \([^()]*\)$/, "")
  if (!isToolscopeError(failure) || !isRecord(details)) return message
  const innerMessage = readStringField(findFanoutError(failure), "message")
  // `Effect.orDie` is the usual way to let the failure of a child run through, and no bug
  if (innerMessage !== undefined) return `a plan inside it failed: ${innerMessage}`
  const faults = findPlanFaults(failure)?.map((fault) => faultText(fault, false))
  if (faults !== undefined) return `a plan inside it was refused: ${faults.join("; ")}`
  const { key, why } = details
  if (_tag === "NotReached" && effects.length > 0 && typeof why === "string") return `not reached: ${why}`
  const committedEffect = effects.find((effect) => effect.key === key && effect.state === "committed")
  if (_tag === "NotRepeated" && committedEffect !== undefined)
    return `effect ${committedEffect.key} has already happened, and the contract forbids repeating it`
  return message
}

/** The faults of a plan that a composite tool tried to run. Their messages advise a developer. */
const findPlanFaults = (failure: Failure): ReadonlyArray<Fault> | undefined => {
  const { faults } = Object(failure.details) as { readonly faults?: ReadonlyArray<Fault> }
  return failure._tag === "InnerFailed" && isToolscopeError(failure) ? faults : undefined
}

export const withoutStackFrames = (text: string): string => text.replaceAll(/\n[ \t]+at [^\n]*/g, "")

/**
 * Removes stack traces from the details of an error. Some libraries make the `stack` of their errors enumerable, and
 * the report of a child run has the stack of a failed cleanup.
 */
export const withoutStackFields = (failure: Failure): Failure =>
  failure.details === undefined ? failure : { ...failure, details: removeStacks(failure.details) }

/** Drops the whole report of a child run, or the faults of its plan, from the details of an error. */
export const withoutReport = (failure: Failure): Failure =>
  (findFanoutError(failure) ?? findPlanFaults(failure)) === undefined
    ? failure
    : { _tag: failure._tag, message: messageWithoutClaim(failure, []) }

const removeStacks = (json: Json): Json => {
  if (Array.isArray(json)) return json.map(removeStacks)
  if (typeof json !== "object" || json === null) return json
  return Object.fromEntries(
    Object.entries(json).flatMap(([key, value]: [string, Json]) => {
      if (typeof value !== "string") return [[key, removeStacks(value)]]
      if (key === "stack" && withoutStackFrames(value) !== value) return []
      return [[key, key === "cleanup" ? withoutStackFrames(value) : value]]
    })
  )
}
