/** The facts that `@toolscope/mcp` knows about a server's tool beyond its contract. Every copy of the tool keeps them. */
import * as Context from "effect/Context"

export interface McpToolInfo {
  readonly server: string
  /** The server says that the tool only reads. Its contract says so too only if the server is trusted. */
  readonly onlyReads: boolean
  /** The minimum default timeout of its calls, in milliseconds. */
  readonly timeout: number
  /** Its approval only follows from another client's list, so a gateway's host may ask in our place. */
  readonly asksIfPossible: boolean
}

/** Whether the calls come from the host of a gateway, which asks its user before it sends one. */
export const IsCalledByHost: Context.Reference<boolean> = Context.Reference<boolean>("@toolscope/core/IsCalledByHost", {
  defaultValue: () => false
})

const serverInfoKey: unique symbol = Symbol.for("@toolscope/core/Tool/served")

export const withMcpInfo = <T extends object>(tool: T, info: McpToolInfo): T =>
  Object.assign(tool, { [serverInfoKey]: info })

export const mcpInfoOf = (tool: object): McpToolInfo | undefined =>
  (tool as { readonly [serverInfoKey]?: McpToolInfo })[serverInfoKey]
