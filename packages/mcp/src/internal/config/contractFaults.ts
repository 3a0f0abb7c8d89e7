/**
 * Checks `once` and `key` in the contracts of a server. The schema would name a wrong field, but not what to write there.
 */
import type { Contract } from "@toolscope/core"
import { findOnceProblem, findPresetProblem } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import { escapeToken } from "effect/JsonPointer"
import { BadConfig, type ConfigFault, McpError } from "../../McpError.ts"
import type { Config } from "./types.ts"

const wrongIn = (said: unknown): string | undefined => {
  const { kind, ...fields } = Object(said) as Pick<Contract.Acting, "key" | "once" | "repeat"> & {
    readonly kind?: unknown
  }
  if (kind === "command" && fields.once === true) return "once allows no repeat, but a command does: remove kind"
  if (fields.repeat === "keyed" && fields.key === undefined)
    return 'repeat is "keyed", but the server would get no key, so a retry could act twice: add "key" with the name of the parameter for it, or remove repeat'
  return findPresetProblem(kind ?? said) ?? findOnceProblem(fields)
}

/** `at` is the pointer of the server's entry, which may not have been decoded. */
export const listContractFaults = (at: string, entry: { readonly toolscope?: unknown }): ReadonlyArray<ConfigFault> =>
  Object.entries(Object(Object(entry.toolscope).tools) as object).flatMap(([tool, said]) => {
    const message = wrongIn(said)
    return message === undefined ? [] : [{ pointer: `${at}/toolscope/tools/${escapeToken(tool)}`, message }]
  })

/** For a configuration that code has written. */
export const checkContracts = ({ mcpServers }: Config): Effect.Effect<void, McpError> => {
  const entries = Object.entries(mcpServers)
  const faults = entries.flatMap(([name, entry]) => listContractFaults(`/mcpServers/${escapeToken(name)}`, entry))
  return faults.length === 0 ? Effect.void : Effect.fail(new McpError({ reason: new BadConfig({ faults }) }))
}
