/**
 * Spans and metrics of sessions and fan-outs. They need no set-up: provide a tracer, such as `Otlp.layerJson` of Effect, to the program that runs the
 * plans.
 *
 * A session is a span around its fan-outs, which are spans too. Below a fan-out, each call is a span `execute_tool NAME` with one span per attempt, and
 * below that are the spans of its handler. Without a tracer, Toolscope makes none of this, and Effect's in-memory `nativeTracer` counts as none.
 * Names that begin with `gen_ai` follow OpenTelemetry's conventions.
 *
 * | span | parent | attributes and events |
 * | --- | --- | --- |
 * | `invoke_agent`, `invoke_agent NAME` | the span in which you ran the agent | `gen_ai.agent.name` (the option `name`, or that of a sub-agent), and its end as `toolscope.agent.end` |
 * | `session` | the span in which you opened it | `toolscope.session.id`, and `toolscope.status`: `closed`, or `suspended` while a job waits for answers; an event for each `replan` |
 * | `fanout` | its session, or a span that you have opened since | `toolscope.policy`, `toolscope.status`, whether everything drained; an event for each decision |
 * | `execute_tool NAME` | its fan-out | `gen_ai.tool.call.id`, `toolscope.call.path`, `toolscope.outcome`; events for stops, writes and undos |
 * | `chat`, `chat MODEL` | its fan-out | an agent's call of its model. It has the model's name if the layer is a `Model` of `effect/ai`. The provider's span below it has the tokens |
 * | `step NAME` | its fan-out | a `Session.step` of a job |
 * | `attempt N` | its call | how the attempt ended. The spans of the handler are below it |
 * | `late answer` | its call | the call ended after it had been left behind |
 * | `late effect` | its call | a write or an undo happened after the call had been left behind. The span records it as an event |
 *
 * In an agent, `gen_ai.tool.call.id` is the id that the provider gave to the call; the calls of a plan that the model
 * wrote share the id of that plan. Elsewhere it is the call's path, unless you provide `Telemetry.DescribeCall`. A call
 * that never started has no span, but the metrics count it. After a restart, each unfinished call gets a new span.
 * Errors are cut at 4,096 characters.
 *
 * | metric | measures |
 * | --- | --- |
 * | `gen_ai.execute_tool.duration` | seconds from the start of a call to its outcome, by tool. This includes retries, questions and suspensions. Inside an `atomic`, a call that changed something gets its outcome only once the write can no longer be undone |
 * | `toolscope.calls` | calls by outcome and tool |
 * | `toolscope.drain.duration`, `toolscope.queue.duration` | seconds until stopped calls had ended; seconds that attempts waited for a permit |
 * | `toolscope.left_behind`, `toolscope.late_answers`, `toolscope.effects.unknown` | calls that did not end in time; answers that arrived after that; writes that may or may not have happened |
 * | `toolscope.budget.used` | how much of each limit of the budget is used |
 *
 * @category Read results
 * @since 0.1.0
 */
import * as Context from "effect/Context"

/**
 * Whether spans contain the parameters and the results of calls. Default `false`, because these may be private. They appear as their schemas
 * encode them: without stripped fields, `Redacted` values or `writeOnly` parameters.
 *
 * @category Services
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
 * @category Services
 * @since 0.2.0
 */
export const DescribeCall: Context.Reference<((call: string) => CallSpan) | undefined> = Context.Reference<
  ((call: string) => CallSpan) | undefined
>("@toolscope/core/Telemetry/DescribeCall", { defaultValue: () => undefined })
