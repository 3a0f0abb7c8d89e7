/**
 * Spans and metrics of sessions and fan-outs. They need no set-up: provide a tracer, such as `Otlp.layerJson` of Effect, to the program that runs the
 * plans.
 *
 * A session is a span around its fan-outs, which are spans too. Below a fan-out, each call is a span `execute_tool NAME` with one span per attempt, and
 * below that are the spans of its handler. Without a tracer, Toolscope makes none of this.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"

/**
 * Whether spans contain the parameters and the results of calls. Default `false`, because these may be private. Values of Effect's `Redacted` never
 * appear.
 *
 * @since 0.1.0
 */
export const RecordContent: Context.Reference<boolean> = Context.Reference<boolean>(
  "@toolscope/core/Telemetry/RecordContent",
  { defaultValue: () => false }
)

/**
 * How the span of a call differs from the default.
 *
 * @since 0.2.0
 */
export interface CallSpan {
  /** The `gen_ai.operation.name` of a call that is not a tool call, such as `chat`. Its span and duration then do not count as those of a tool. */
  readonly operation?: string
  /** Default: the operation and the name of the tool. */
  readonly name?: string
  /** These replace default attributes with the same key, such as `gen_ai.tool.call.id`. */
  readonly attributes?: Readonly<Record<string, unknown>>
}

/**
 * Describes the span of each call, given its path in the plan. Provide it to a fan-out, for example to record the ids that a model gave to its
 * calls. Fan-outs inside the handlers do not inherit it. Default: every call is an `execute_tool` whose id is its path.
 *
 * @since 0.2.0
 */
export const DescribeCall: Context.Reference<((call: string) => CallSpan) | undefined> = Context.Reference<
  ((call: string) => CallSpan) | undefined
>("@toolscope/core/Telemetry/DescribeCall", { defaultValue: () => undefined })
