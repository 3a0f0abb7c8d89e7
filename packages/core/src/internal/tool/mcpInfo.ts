/** The facts that `@toolscope/mcp` knows about a server's tool beyond its contract. Every copy of the tool keeps them. */

export interface McpToolInfo {
  readonly server: string
  /** The server says that the tool only reads. Its contract says so too only if the server is trusted. */
  readonly onlyReads: boolean
  /** The minimum default timeout of its calls, in milliseconds. */
  readonly timeout: number
  /** Its approval only follows from another client's list, and so applies only where somebody can be asked. */
  readonly asksIfPossible: boolean
}

const serverInfoKey: unique symbol = Symbol.for("@toolscope/core/Tool/served")

export const withMcpInfo = <T extends object>(tool: T, info: McpToolInfo): T =>
  Object.assign(tool, { [serverInfoKey]: info })

export const mcpInfoOf = (tool: object): McpToolInfo | undefined =>
  (tool as { readonly [serverInfoKey]?: McpToolInfo })[serverInfoKey]
