/** The facts that `@toolscope/mcp` knows about a server's tool beyond its contract. Every copy of the tool keeps them. */

export interface Served {
  readonly server: string
  /** The server says that the tool only reads. Its contract says so too only if the server is trusted. */
  readonly onlyReads: boolean
  /** The least default timeout of its calls, in milliseconds. */
  readonly timeout: number
  /** Its approval only follows from another client's list, and so applies only where somebody can be asked. */
  readonly asksIfPossible: boolean
}

const servedKey: unique symbol = Symbol.for("@toolscope/core/Tool/served")

export const asServed = <T extends object>(tool: T, served: Served): T => Object.assign(tool, { [servedKey]: served })

export const servedBy = (tool: object): Served | undefined => (tool as { readonly [servedKey]?: Served })[servedKey]
