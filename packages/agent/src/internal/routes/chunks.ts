/**
 * Joins chunks into the part that `useChat` makes of them. We name only the fields that the protocol renames, so any
 * other field, and any other type of chunk, reaches the page as it came.
 */
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import type { Chunk } from "../provider/passed.ts"

export type Fields = Readonly<Record<string, unknown>>

export type JsonFields = Readonly<Record<string, Schema.Json>>

/** Metadata is merged at every depth. */
export const merged = (base: Schema.Json | undefined, more: Schema.Json): Schema.Json => {
  if (!Predicate.isObject(base) || !Predicate.isObject(more)) return more
  const had = new Map(Object.entries(base as Schema.JsonObject))
  for (const [key, value] of Object.entries(more as Schema.JsonObject)) had.set(key, merged(had.get(key), value))
  return Object.fromEntries(had)
}

/** The fields of a tool's part, from those of the chunk with its input. */
export const fieldsOfInput = ({ dynamic, inputEncoding: _, providerMetadata, toolName, ...rest }: Fields): Fields => ({
  ...rest,
  ...(dynamic === true ? { type: "dynamic-tool", toolName } : { type: `tool-${String(toolName)}` }),
  ...(providerMetadata !== undefined && { callProviderMetadata: providerMetadata })
})

const withChunk = (part: Fields, chunk: Chunk): Fields => {
  const { approvalId: id, dynamic: _, providerMetadata, type, ...rest } = chunk
  switch (type) {
    case "tool-input-start":
      return { ...fieldsOfInput(chunk), state: "input-streaming" }
    case "tool-input-delta":
      return part
    case "tool-input-available":
      return { ...part, ...fieldsOfInput(chunk), state: "input-available" }
    case "tool-input-error":
      return { ...fieldsOfInput(chunk), ...part, state: "output-error" }
    case "tool-approval-request":
      return { ...part, state: "approval-requested", approval: { id } }
    case "tool-approval-response":
      return {
        ...part,
        state: "approval-responded",
        approval: { id, approved: rest["approved"], reason: rest["reason"] }
      }
  }
  if (!type.startsWith("tool-output-")) return chunk
  const { errorText: _error, output: _output, preliminary: _preliminary, ...kept } = part
  return {
    ...kept,
    ...rest,
    state: type.slice("tool-".length),
    ...(providerMetadata !== undefined && { resultProviderMetadata: providerMetadata })
  }
}

export const partOfChunks = (chunks: ReadonlyArray<Chunk>): Fields => chunks.reduce(withChunk, {})
