/**
 * A server's tool, as the catalog lists it.
 */
import type { Tool as ServerTool } from "@modelcontextprotocol/client"
import type { Tool } from "@toolscope/core"

export interface Entry {
  /** The server's name in the configuration. */
  readonly server: string
  /** The server's name of the tool. */
  readonly name: string
  readonly title: string | undefined
  readonly tool: Tool.Any
  readonly inputSchema: object
  readonly outputSchema: object | undefined
  /** Claims of the server about the tool, which nobody has checked. */
  readonly hints: Hints
  /** Icons and `_meta` of the tool, for hosts. */
  readonly more: Pick<ServerTool, "icons" | "_meta">
}

export interface Hints {
  readonly readOnlyHint?: boolean | undefined
  readonly destructiveHint?: boolean | undefined
  readonly idempotentHint?: boolean | undefined
  readonly openWorldHint?: boolean | undefined
}
