/**
 * What clients read about failures. The texts of errors may hold keys, addresses and the answers of a provider, so they
 * stay on the server unless the application shows them.
 */
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { fanoutName } from "../provider/names.ts"
import type { Call, EventOf, Note } from "./exchanges.ts"

const sentences: Readonly<Record<string, string>> = {
  Unknown: "The outcome of the call is unknown. It may have happened.",
  Cancelled: "The call was stopped.",
  Skipped: "The call did not start.",
  Refused: "The call did not start.",
  Denied: "The call was not allowed.",
  Undone: "The call succeeded, but was undone.",
  PartlyUndone: "Some changes of the call were undone, and others remain."
}

const sentenceOf = (outcome: string): string => sentences[outcome] ?? "The call failed."

const isPlan = Schema.is(Schema.Struct({ calls: Schema.Array(Schema.JsonObject) }))

export const isFailure = (outcome: string): boolean => !["Succeeded", "Running", "Answered"].includes(outcome)

export const errorOfCall = ({ outcome, result }: NonNullable<Call["end"]>, showErrors: boolean): string => {
  const message = Predicate.hasProperty(result, "message") ? result.message : undefined
  return showErrors && typeof message === "string" ? message : sentenceOf(outcome)
}

/** The model reads some values with a warning: a person has edited the call, or one of its changes is in doubt. */
const hasCaveat = Schema.is(
  Schema.Struct({ outcome: Schema.Literal("Succeeded"), message: Schema.String, value: Schema.Json })
)

/** A plan that succeeds lists its failed calls, such as a sub-agent with the error of its provider. */
export const valueOf = (tool: string, result: Schema.Json | undefined, showErrors: boolean): Schema.Json => {
  if (hasCaveat(result)) return result.value
  if (showErrors || tool !== fanoutName || !isPlan(result)) return result ?? null
  const calls = result.calls.map((call) => {
    const { id = null, outcome, tool = null } = call
    return typeof outcome === "string" && isFailure(outcome)
      ? { id, tool, outcome, message: sentenceOf(outcome) }
      : call
  })
  return Record.set(result as Schema.JsonObject, "calls", calls)
}

/** Returns `undefined` unless the answer has failed. */
export const errorOfEnd = ({ end, why }: EventOf<"Ended">, showErrors: boolean): string | undefined => {
  if (end !== "ModelFailed" && end !== "Failed") return undefined
  return (
    (showErrors ? why : undefined) ?? (end === "Failed" ? "The chat cannot run." : "The model has failed. Try again.")
  )
}

/** The text of a note is written for the model, and may quote errors. */
export const dataOfNote = ({ message: { call, text } }: Note, showErrors: boolean): Schema.JsonObject => {
  if (call === undefined) return showErrors ? { text } : {}
  const { id, outcome, result, tool } = call
  const told = isFailure(outcome)
    ? { errorText: showErrors ? text : sentenceOf(outcome) }
    : { output: valueOf(tool, result, showErrors) }
  return { toolCallId: id, toolName: tool, outcome, ...told }
}

/** The facts about a call for which neither protocol has a field. */
export const metadataOf = (
  { end, inner, progress, standsIn, waitsForReviewer }: Call,
  showErrors: boolean
): Readonly<Record<string, Schema.Json>> => ({
  ...(end === undefined ? {} : { outcome: end.outcome }),
  ...(hasCaveat(end?.result) ? { warning: showErrors ? end.result.message : true } : {}),
  ...(progress === undefined ? {} : { progress }),
  ...(inner === undefined ? {} : { calls: inner }),
  ...(waitsForReviewer === true ? { waitsFor: "reviewer" } : {}),
  ...(standsIn?.parent === undefined ? {} : { parent: standsIn.parent })
})
