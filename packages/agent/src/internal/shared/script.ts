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

type Made = Call & { readonly id: string }

/** An answer of the model, or the ids of its calls that did not succeed. */
export type Said = { readonly calls: ReadonlyArray<Made> } | { readonly failed: ReadonlyArray<string> }

export type Stubborn = "repeat" | "reword" | ((failed: Call) => unknown) | undefined

interface Next {
  /** Counts all answers, from 1. */
  readonly number: number
  /** Counts only the answers of the script. */
  readonly place: number
  /** The calls that come before the script continues. */
  readonly repeats: ReadonlyArray<Call>
}

const maxRepeats = 2

const reworded = (value: unknown): unknown => {
  if (typeof value === "string") return value.trim().split(/\s+/).length >= 4 ? `Once more: ${value}` : value
  if (Array.isArray(value)) return value.map(reworded)
  return isObject(value) ? Record.map(value, reworded) : value
}

const again = ({ call, params }: Call, stubborn: Stubborn): Call => {
  if (typeof stubborn === "function") return { call, params: stubborn({ call, params }) }
  return { call, params: stubborn === "reword" ? reworded(params) : params }
}

export const nextIn = (conversation: ReadonlyArray<Said>, stubborn: Stubborn): Next => {
  let [number, place, repeated] = [1, 1, 0]
  let last: ReadonlyArray<Made> = []
  let owed: ReadonlyArray<Made> = []
  for (const said of conversation) {
    if ("calls" in said) {
      number++
      repeated = owed.length > 0 ? repeated + 1 : 0
      if (repeated === 0) place++
      last = said.calls
      owed = []
    } else if (stubborn !== undefined && repeated < maxRepeats)
      owed = [...owed, ...last.filter(({ id }) => said.failed.includes(id))]
  }
  return { number, place, repeats: owed.map((call) => again(call, stubborn)) }
}

/** Throws if the script has run out, and its last answer would make its calls again. */
export const turnAt = <Turn>(script: ReadonlyArray<Turn>, place: number, harness: Harness | undefined): Turn => {
  const turn = script[Math.min(place, script.length) - 1]!
  const calls: unknown = hasProperty(turn, "calls") ? turn.calls : turn
  if (place <= script.length || !Array.isArray(calls) || calls.length === 0) return turn
  const why = `the script has no answer ${place}: end it with a text`
  harness?.refuse(why)
  throw new RangeError(why)
}

export const checkScript = (where: string, script: unknown, stubborn: unknown): void => {
  if (!Array.isArray(script) || script.length === 0)
    throw new TypeError(`${where}: the script must be a list of at least one answer`)
  if (typeof stubborn !== "function" && ![undefined, "repeat", "reword"].includes(stubborn as string))
    throw new TypeError(`${where}: stubborn must be "repeat", "reword" or a function, got ${JSON.stringify(stubborn)}`)
}
