/**
 * Finds the place of a scripted model in its conversation, whatever the format of the messages.
 */
import type { Harness } from "@toolscope/core/internal/shared/sweep"
import { hasProperty, isObject } from "effect/Predicate"
import * as Record from "effect/Record"

interface Call {
  readonly call: string
  readonly params: unknown
}

type CallWithId = Call & { readonly id: string }

/** An answer of the model, or the ids of its calls that did not succeed. */
export type ConversationEntry =
  { readonly calls: ReadonlyArray<CallWithId> } | { readonly failed: ReadonlyArray<string> }

/**
 * How the model repeats a call that has failed: unchanged, with reworded texts, or with the parameters that a function
 * returns.
 */
export type Stubborn = "repeat" | "reword" | ((failed: Call) => unknown) | undefined

interface NextStep {
  /** Counts all answers, from 1. */
  readonly number: number
  /** The position in the script, from 1. A response that only repeats failed calls does not count. */
  readonly place: number
  /** The calls that come before the script continues. */
  readonly repeats: ReadonlyArray<Call>
}

const maxRepeats = 2

const rewordParams = (value: unknown): unknown => {
  if (typeof value === "string") return value.trim().split(/\s+/).length >= 4 ? `Once more: ${value}` : value
  if (Array.isArray(value)) return value.map(rewordParams)
  return isObject(value) ? Record.map(value, rewordParams) : value
}

const repeatCall = ({ call, params }: Call, stubborn: Stubborn): Call => {
  if (typeof stubborn === "function") return { call, params: stubborn({ call, params }) }
  return { call, params: stubborn === "reword" ? rewordParams(params) : params }
}

export const findNextScriptStep = (conversation: ReadonlyArray<ConversationEntry>, stubborn: Stubborn): NextStep => {
  let responseNumber = 1
  let scriptPosition = 1
  let repeatCount = 0
  let lastCalls: ReadonlyArray<CallWithId> = []
  let callsToRepeat: ReadonlyArray<CallWithId> = []
  for (const entry of conversation) {
    if ("calls" in entry) {
      responseNumber++
      repeatCount = callsToRepeat.length > 0 ? repeatCount + 1 : 0
      if (repeatCount === 0) scriptPosition++
      lastCalls = entry.calls
      callsToRepeat = []
    } else if (stubborn !== undefined && repeatCount < maxRepeats)
      callsToRepeat = [...callsToRepeat, ...lastCalls.filter(({ id }) => entry.failed.includes(id))]
  }
  return {
    number: responseNumber,
    place: scriptPosition,
    repeats: callsToRepeat.map((call) => repeatCall(call, stubborn))
  }
}

/** Throws if the script has run out, and its last answer would make its calls again. */
export const scriptedTurnAt = <Turn>(
  script: ReadonlyArray<Turn>,
  place: number,
  harness: Harness | undefined
): Turn => {
  const turn = script[Math.min(place, script.length) - 1]!
  const calls: unknown = hasProperty(turn, "calls") ? turn.calls : turn
  if (place <= script.length || !Array.isArray(calls) || calls.length === 0) return turn
  const message = `the script has no answer ${place}: end it with a text`
  harness?.failSweep(message)
  throw new RangeError(message)
}

export const checkScript = (where: string, script: unknown, stubborn: unknown): void => {
  if (!Array.isArray(script) || script.length === 0)
    throw new TypeError(`${where}: the script must be a list of at least one answer`)
  if (typeof stubborn !== "function" && ![undefined, "repeat", "reword"].includes(stubborn as string))
    throw new TypeError(`${where}: stubborn must be "repeat", "reword" or a function, got ${JSON.stringify(stubborn)}`)
}
