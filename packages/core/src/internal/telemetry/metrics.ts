/**
 * The names of spans, attributes and metrics, in one place because half of them are not ours. Also updates the metrics.
 *
 * `gen_ai.*` and `error.type` follow OpenTelemetry's conventions for generative AI, still in development in December
 * 2026. The conventions do not cover attempts, policies, stops or undos, so those go under `toolscope.*`.
 */
import type * as Context from "effect/Context"
import * as Metric from "effect/Metric"
import type { Report } from "../../Format.ts"

export const spans = {
  session: "session",
  fanout: "fanout",
  call: (operation: string, tool: string) => `${operation} ${tool}`,
  step: (name: string) => `step ${name}`,
  attempt: (attempt: number) => `attempt ${attempt}`,
  late: "late answer",
  lateEffect: "late effect"
}

export const attributes = {
  operation: "gen_ai.operation.name",
  tool: "gen_ai.tool.name",
  toolType: "gen_ai.tool.type",
  call: "gen_ai.tool.call.id",
  arguments: "gen_ai.tool.call.arguments",
  result: "gen_ai.tool.call.result",
  error: "error.type",
  path: "toolscope.call.path",
  run: "toolscope.run.id",
  session: "toolscope.session.id",
  policy: "toolscope.policy",
  status: "toolscope.status",
  drained: "toolscope.drained",
  outcome: "toolscope.outcome",
  verdict: "toolscope.verdict",
  attempt: "toolscope.attempt",
  fence: "toolscope.fence",
  answer: "toolscope.answer",
  attemptResult: "toolscope.attempt.result",
  limit: "toolscope.budget.limit"
}

export const operation = "execute_tool"

const metrics = {
  toolDuration: "gen_ai.execute_tool.duration",
  calls: "toolscope.calls",
  drain: "toolscope.drain.duration",
  queue: "toolscope.queue.duration",
  late: "toolscope.late_answers",
  unknown: "toolscope.effects.unknown",
  leftBehind: "toolscope.left_behind",
  budget: "toolscope.budget.used"
}

/** From 10 ms to 80 s. */
const boundaries = Metric.exponentialBoundaries({ start: 0.01, factor: 2, count: 14 })
const seconds = (name: string) => Metric.histogram(name, { boundaries, attributes: { unit: "s" } })

const toolDuration = seconds(metrics.toolDuration)
const drain = seconds(metrics.drain)
const queue = seconds(metrics.queue)
const calls = Metric.counter(metrics.calls, { incremental: true })
const late = Metric.counter(metrics.late, { incremental: true })
const unknown = Metric.counter(metrics.unknown, { incremental: true })
const leftBehind = Metric.counter(metrics.leftBehind, { incremental: true })
const budget = Metric.gauge(metrics.budget)

type Services = Context.Context<never>

export const countQueued = (millis: number, services: Services): void => {
  queue.updateUnsafe(millis / 1_000, services)
}

export const countLate = (services: Services): void => {
  late.updateUnsafe(1, services)
}

export const countLeftBehind = (services: Services): void => {
  leftBehind.updateUnsafe(1, services)
}

export const countUnknown = (calls: Report["calls"], services: Services): void => {
  for (const { effects } of calls)
    for (const { state } of effects) if (state === "unknown") unknown.updateUnsafe(1, services)
}

export const countRun = (report: Report, services: Services, isTool: (call: string) => boolean): void => {
  const groups = new Map<string, { readonly tool: string; readonly outcome: string; count: number }>()
  for (const { id, outcome, settledAt, startedAt, tool } of report.calls) {
    const key = `${outcome} ${tool}`
    const group = groups.get(key)
    if (group === undefined) groups.set(key, { tool, outcome, count: 1 })
    else group.count++
    if (startedAt !== undefined && isTool(id))
      Metric.withAttributes(toolDuration, {
        [attributes.operation]: operation,
        [attributes.tool]: tool
      }).updateUnsafe((settledAt - startedAt) / 1_000, services)
  }
  for (const { count, outcome, tool } of groups.values())
    Metric.withAttributes(calls, { [attributes.outcome]: outcome, [attributes.tool]: tool }).updateUnsafe(
      count,
      services
    )
  drain.updateUnsafe(report.drainMillis / 1_000, services)
  for (const [limit, { used }] of Object.entries(report.budget))
    Metric.withAttributes(budget, { [attributes.limit]: limit }).updateUnsafe(used, services)
}
