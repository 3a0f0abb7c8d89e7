/**
 * A tool, as plans and runs see it.
 */
import type { HiddenFields, Variance } from "@toolscope/core/internal/shared/plainTool"

/**
 * A tool: pass it to `call`, and to `run` or `openSession` in their list of tools. The adapter of the AI SDK and the
 * APIs for Effect take it too.
 *
 * @since 0.1.0
 */
export interface Tool<out Name extends string = string, in I = never, out A = unknown> extends HiddenFields {
  readonly "~@toolscope/core/Tool": Variance<I, A>
  readonly name: Name
  readonly description: string
}
