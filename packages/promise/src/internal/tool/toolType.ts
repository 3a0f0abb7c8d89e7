/**
 * A tool, as plans and runs see it.
 */

/**
 * A tool: pass it to `call`, and to `run` or `openSession` in their list of tools.
 *
 * @since 0.1.0
 */
export interface Tool<out Name extends string = string, in I = never, out A = unknown> {
  readonly "~@toolscope/core/Tool": { readonly input: (_: I) => void; readonly value: A }
  readonly name: Name
  readonly description: string
}
