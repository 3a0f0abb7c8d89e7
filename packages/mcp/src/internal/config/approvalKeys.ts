/**
 * Reads the keys with which other clients say which tools of a server need an approval.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Schema from "effect/Schema"
import type { ConfigFault } from "../../McpError.ts"

type Entry = Readonly<Record<string, unknown>>

const lists = ["autoApprove", "alwaysAllow"]
const mode = "default_tools_approval_mode"

export const approvalKeys: ReadonlyArray<string> = [...lists, mode, "trust"]

const modes = new Map<unknown, string>([
  ["prompt", "always"],
  ["writes", "writes"],
  ["auto", "writes"],
  ["approve", "never"]
])

const isList = Schema.is(Schema.Union([Schema.Boolean, Schema.Array(Schema.String)]))

export const approvalFaults = (at: string, entry: Entry): ReadonlyArray<ConfigFault> => [
  ...lists
    .filter((key) => !isList(entry[key] ?? []))
    .map((key) => ({ pointer: `${at}/${key}`, message: "Expected a list of the names of tools" })),
  ...(modes.has(entry[mode] ?? "auto")
    ? []
    : [{ pointer: `${at}/${mode}`, message: `Expected one of ${[...modes.keys()].join(", ")}` }])
]

/**
 * The same settings under our names. An empty list and `false`
 * are the defaults of their clients, which most entries repeat, so they get only a warning.
 */
export const approvalIn = (at: string, entry: Entry): Entry => {
  const named = lists.flatMap((key) => (Array.isArray(entry[key]) ? (entry[key] as ReadonlyArray<string>) : []))
  const approval = entry["approval"] ?? modes.get(entry[mode]) ?? (entry[mode] != null ? "always" : undefined)
  const idle = approvalKeys.find((key) => (entry[key] ?? true) !== true)
  if (approval === undefined && named.length === 0 && idle !== undefined)
    warnOnce(`${at}/${idle} makes no tool ask: add "approval" with "always", "writes" or "never" to that server`)
  return { ...(approval !== undefined && { approval }), ...(named.length > 0 && { autoApprove: named }) }
}
