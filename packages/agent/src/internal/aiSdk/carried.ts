/**
 * Parts that must return to the provider unchanged, but that `effect/ai` cannot hold: it has no type for some, and refuses the results of tools that
 * are not in the toolkit. Each travels as a reasoning part without text.
 */
import type * as Sdk from "@ai-sdk/provider"
import type * as Schema from "effect/Schema"
import { Response } from "../effectAi.ts"
import { ownIn } from "../provider/passed.ts"

/** A part of an answer, in the form in which a later request has it. */
export type Carried = Extract<Sdk.LanguageModelV4Message, { readonly role: "assistant" }>["content"][number]

const id = "toolscope/carried"

/** Providers leave `undefined` in their metadata, which a log cannot store. */
export const asJson = (value: object): Schema.JsonObject => JSON.parse(JSON.stringify(value)) as Schema.JsonObject

export const carrying = (part: Carried): ReadonlyArray<Response.StreamPartEncoded> => [
  { type: "reasoning-start", id, metadata: { toolscope: { carried: asJson(part) } } },
  { type: "reasoning-end", id }
]

export const carriedIn = (options: { readonly [provider: string]: unknown }): Carried | undefined =>
  ownIn(options, "carried") as Carried | undefined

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
  const { isFailure, options, result } = resultOf(carried.output)
  const fields = { result, encodedResult: result, isFailure, preliminary: false, metadata: { ...metadata, ...options } }
  return [Response.makePart("tool-result", { ...common, ...fields })]
}

export const outputOf = (result: unknown, isFailure: boolean): Sdk.LanguageModelV4ToolResultOutput => {
  const type = `${isFailure ? "error-" : ""}${typeof result === "string" ? "text" : "json"}`
  return { type, value: result ?? null } as Sdk.LanguageModelV4ToolResultOutput
}

/** The options keep whatever {@link outputOf} cannot derive from the value. */
export const resultOf = (
  output: Sdk.LanguageModelV4ToolResultOutput
): { readonly result: unknown; readonly isFailure: boolean; readonly options: Response.ProviderMetadata } => {
  const { value: result = null, ...form } = output as { readonly type: string; readonly value?: unknown }
  const isFailure = form.type.startsWith("error") || form.type === "execution-denied"
  const isPlain = Object.keys(form).length === 1 && form.type === outputOf(result, isFailure).type
  return { result, isFailure, options: isPlain ? {} : { toolscope: { form } } }
}
