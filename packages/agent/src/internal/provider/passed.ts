/**
 * Parts that Toolscope need not understand. Those for a page are chunks of the AI SDK's UI message stream, and are stored
 * as they came. Those for the provider travel in the options of a part without text.
 */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type { Response } from "../effectAi.ts"

export const Chunk = Schema.StructWithRest(Schema.Struct({ type: Schema.String }), [Schema.JsonObject])
export type Chunk = typeof Chunk.Type

/** Our own field in the options of a part. Providers read only the options that have their name. */
export const readToolscopeOption = (options: { readonly [provider: string]: unknown }, field: string): unknown => {
  const toolscopeOptions = options["toolscope"]
  return Predicate.isObject(toolscopeOptions) ? toolscopeOptions[field] : undefined
}

/** Wraps a chunk as a part of the model's stream, so that it keeps its position among the texts of the answer. */
export const chunkToStreamPart = (chunk: Chunk): Response.StreamPartEncoded => ({
  type: "response-metadata",
  metadata: { toolscope: { chunk } }
})

export const chunkOfStreamPart = (part: Response.AnyPart): Chunk | undefined =>
  part.type === "response-metadata" ? (readToolscopeOption(part.metadata, "chunk") as Chunk | undefined) : undefined
