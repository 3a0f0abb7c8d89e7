/**
 * Parts that must return to the provider unchanged, but that `effect/ai` cannot hold: it has no type for some, and refuses the results of tools that
 * are not in the toolkit. Each travels as a reasoning part without text.
 */
import type * as Sdk from "@ai-sdk/provider"
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import { Response } from "../effectAi.ts"

/** A part of an answer, in the form in which a later request has it. */
export type Carried = Extract<Sdk.LanguageModelV4Message, { readonly role: "assistant" }>["content"][number]

const id = "toolscope/carried"

/** Providers leave `undefined` in their metadata, which a log cannot store. */
export const asJson = (value: object): Schema.JsonObject => JSON.parse(JSON.stringify(value)) as Schema.JsonObject

export const carrying = (part: Carried): ReadonlyArray<Response.StreamPartEncoded> => [
  { type: "reasoning-start", id, metadata: { toolscope: { carried: asJson(part) } } },
  { type: "reasoning-end", id }
]

export const carriedIn = (options: { readonly [provider: string]: unknown }): Carried | undefined => {
  const own = options["toolscope"]
  return Predicate.isObject(own) ? (own["carried"] as Carried | undefined) : undefined
}

/** Once `effect/ai` has checked a stream, the calls and results of the provider's tools take their usual form. */
export const unpacked = (part: Response.AnyPart): ReadonlyArray<Response.AnyPart> => {
  if (part.type !== "reasoning-start" || part.id !== id)
    return part.type === "reasoning-end" && part.id === id ? [] : [part]
  const carried = carriedIn(part.metadata)
  if (carried?.type !== "tool-call" && carried?.type !== "tool-result")
    return [part, Response.makePart("reasoning-end", { id })]
  const metadata = (carried.providerOptions ?? {}) as Response.ProviderMetadata
  const common = { id: carried.toolCallId, name: carried.toolName, providerExecuted: true, metadata }
  if (carried.type === "tool-call") return [Response.makePart("tool-call", { ...common, params: carried.input })]
  const { output } = carried
  const result = "value" in output ? output.value : null
  const isFailure = output.type.startsWith("error")
  return [Response.makePart("tool-result", { ...common, result, encodedResult: result, isFailure, preliminary: false })]
}
