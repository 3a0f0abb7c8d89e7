/**
 * Checks `once` in the contracts of a server. The schema would name a wrong field, but not what to write there.
 */
import { findOnceProblem, findPresetProblem } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import { escapeToken } from "effect/JsonPointer"
import { BadConfig, type ConfigFault, McpError } from "../../McpError.ts"
import type { Config } from "./types.ts"

const wrongIn = (said: unknown): string | undefined => {
  const { kind, ...fields } = Object(said) as { readonly kind?: unknown; readonly once?: boolean }
  if (kind === "command" && fields.once === true) return "once allows no repeat, but a command does: remove kind"
  return findPresetProblem(kind ?? said) ?? findOnceProblem(fields)
}

/** `at` is the pointer of the server's entry, which may not have been decoded. */
export const faultsOfOnce = (at: string, entry: { readonly toolscope?: unknown }): ReadonlyArray<ConfigFault> =>
  Object.entries(Object(Object(entry.toolscope).tools) as object).flatMap(([tool, said]) => {
    const message = wrongIn(said)
    return message === undefined ? [] : [{ pointer: `${at}/toolscope/tools/${escapeToken(tool)}`, message }]
  })

/** For a configuration that code has written. */
export const checkOnce = ({ mcpServers }: Config): Effect.Effect<void, McpError> => {
  const entries = Object.entries(mcpServers)
  const faults = entries.flatMap(([name, entry]) => faultsOfOnce(`/mcpServers/${escapeToken(name)}`, entry))
  return faults.length === 0 ? Effect.void : Effect.fail(new McpError({ reason: new BadConfig({ faults }) }))
}
