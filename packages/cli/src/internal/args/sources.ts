/**
 * The flags that say where a command finds its tools.
 */

export interface Sources {
  readonly tools: ReadonlyArray<string>
  readonly mcp: string | undefined
  readonly json: boolean
}
