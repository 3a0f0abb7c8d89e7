/**
 * Joins the chunks of a UI message stream into the message part that `useChat` makes of them. We name only the fields
 * that the protocol renames, so any other field, and any other type of chunk, reaches the page unchanged.
 */
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import type { Chunk } from "../provider/passed.ts"

export type Fields = Readonly<Record<string, unknown>>

export type JsonFields = Readonly<Record<string, Schema.Json>>

/** Metadata is merged at every depth. */
export const mergeDeep = (base: Schema.Json | undefined, override: Schema.Json): Schema.Json => {
  if (!Predicate.isObject(base) || !Predicate.isObject(override)) return override
  const entries = new Map(Object.entries(base as Schema.JsonObject))
  for (const [key, value] of Object.entries(override as Schema.JsonObject))
    entries.set(key, mergeDeep(entries.get(key), value))
  return Object.fromEntries(entries)
}

/** The fields of a tool's part, from those of the chunk with its input. */
export const toToolPartFields = ({
  dynamic,
  inputEncoding: _,
  providerMetadata,
  toolName,
  ...rest
}: Fields): Fields => ({
  ...rest,
  ...(dynamic === true ? { type: "dynamic-tool", toolName } : { type: `tool-${String(toolName)}` }),
  ...(providerMetadata !== undefined && { callProviderMetadata: providerMetadata })
})

const applyChunk = (part: Fields, chunk: Chunk): Fields => {
  const { approvalId: id, dynamic: _, providerMetadata, type, ...rest } = chunk
  switch (type) {
    case "tool-input-start":
      return { ...toToolPartFields(chunk), state: "input-streaming" }
    case "tool-input-delta":
      return part
    case "tool-input-available":
      return { ...part, ...toToolPartFields(chunk), state: "input-available" }
    case "tool-input-error":
      return { ...toToolPartFields(chunk), ...part, state: "output-error" }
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
  const { errorText: _error, output: _output, preliminary: _preliminary, ...partWithoutOutput } = part
  return {
    ...partWithoutOutput,
    ...rest,
    state: type.slice("tool-".length),
    ...(providerMetadata !== undefined && { resultProviderMetadata: providerMetadata })
  }
}

export const joinChunks = (chunks: ReadonlyArray<Chunk>): Fields => chunks.reduce(applyChunk, {})
