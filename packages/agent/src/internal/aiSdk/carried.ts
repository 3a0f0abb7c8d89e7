/**
 * Parts that must return to the provider unchanged, but that `effect/ai` cannot hold: it has no type for some, and refuses the results of tools that
 * are not in the toolkit. Each travels as a reasoning part without text.
 */
import type * as Sdk from "@ai-sdk/provider"
import type * as Schema from "effect/Schema"
import { Response } from "../effectAi.ts"
import { readToolscopeOption } from "../provider/passed.ts"

/** A part of a response that travels inside a reasoning part, in the form in which a later request must have it. */
export type CarriedPart = Extract<Sdk.LanguageModelV4Message, { readonly role: "assistant" }>["content"][number]

const carrierId = "toolscope/carried"

/** Copies a value through JSON. Providers leave `undefined` in their metadata, which a log cannot store. */
export const asJson = (value: object): Schema.JsonObject => JSON.parse(JSON.stringify(value)) as Schema.JsonObject

export const wrapAsCarrierParts = (part: CarriedPart): ReadonlyArray<Response.StreamPartEncoded> => [
  { type: "reasoning-start", id: carrierId, metadata: { toolscope: { carried: asJson(part) } } },
  { type: "reasoning-end", id: carrierId }
]

export const findCarriedPart = (options: { readonly [provider: string]: unknown }): CarriedPart | undefined =>
  readToolscopeOption(options, "carried") as CarriedPart | undefined

/** Once `effect/ai` has checked a stream, the calls and results of the provider's tools take their usual form. */
export const unwrapCarriedPart = (part: Response.AnyPart): ReadonlyArray<Response.AnyPart> => {
  if (part.type !== "reasoning-start" || part.id !== carrierId)
    return part.type === "reasoning-end" && part.id === carrierId ? [] : [part]
  const carried = findCarriedPart(part.metadata)
  if (carried?.type !== "tool-call" && carried?.type !== "tool-result")
    return [part, Response.makePart("reasoning-end", { id: carrierId })]
  const metadata = (carried.providerOptions ?? {}) as Response.ProviderMetadata
  const callFields = { id: carried.toolCallId, name: carried.toolName, providerExecuted: true, metadata }
  if (carried.type === "tool-call") return [Response.makePart("tool-call", { ...callFields, params: carried.input })]
  const { isFailure, options, result } = fromSdkToolOutput(carried.output)
  const fields = { result, encodedResult: result, isFailure, preliminary: false, metadata: { ...metadata, ...options } }
  return [Response.makePart("tool-result", { ...callFields, ...fields })]
}

export const toSdkToolOutput = (result: unknown, isFailure: boolean): Sdk.LanguageModelV4ToolResultOutput => {
  const type = `${isFailure ? "error-" : ""}${typeof result === "string" ? "text" : "json"}`
  return { type, value: result ?? null } as Sdk.LanguageModelV4ToolResultOutput
}

/** The options keep whatever {@link toSdkToolOutput} cannot derive from the value. */
export const fromSdkToolOutput = (
  output: Sdk.LanguageModelV4ToolResultOutput
): { readonly result: unknown; readonly isFailure: boolean; readonly options: Response.ProviderMetadata } => {
  const { value: result = null, ...outputForm } = output as { readonly type: string; readonly value?: unknown }
  const isFailure = outputForm.type.startsWith("error") || outputForm.type === "execution-denied"
  const isFormDerivable =
    Object.keys(outputForm).length === 1 && outputForm.type === toSdkToolOutput(result, isFailure).type
  return { result, isFailure, options: isFormDerivable ? {} : { toolscope: { form: outputForm } } }
}
