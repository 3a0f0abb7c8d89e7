/**
 * The names of spans, attributes and metrics, in one place because half of them are not ours. Also updates the metrics.
 *
 * `gen_ai.*` and `error.type` follow OpenTelemetry's conventions for generative AI, still in development in December
 * 2026. The conventions do not cover attempts, policies, stops or undos, so those go under `toolscope.*`.
 *
 * A **late answer** is the result of a call that was left behind.
 */
import type * as Context from "effect/Context"
import * as Metric from "effect/Metric"
import type { Report } from "../../Format.ts"

export const spanNames = {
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
  // holds the idempotency key with which the attempt has started
  fence: "toolscope.fence",
  answer: "toolscope.answer",
  attemptResult: "toolscope.attempt.result",
  limit: "toolscope.budget.limit"
}

export const toolOperation = "execute_tool"

const metricNames = {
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
const histogramOfSeconds = (name: string) => Metric.histogram(name, { boundaries, attributes: { unit: "s" } })

const toolDuration = histogramOfSeconds(metricNames.toolDuration)
const drainDuration = histogramOfSeconds(metricNames.drain)
const queueDuration = histogramOfSeconds(metricNames.queue)
const callCounter = Metric.counter(metricNames.calls, { incremental: true })
const lateAnswerCounter = Metric.counter(metricNames.late, { incremental: true })
const unknownEffectCounter = Metric.counter(metricNames.unknown, { incremental: true })
const leftBehindCounter = Metric.counter(metricNames.leftBehind, { incremental: true })
const budgetGauge = Metric.gauge(metricNames.budget)

type Services = Context.Context<never>

export const recordQueueTime = (millis: number, services: Services): void => {
  queueDuration.updateUnsafe(millis / 1_000, services)
}

export const countLateAnswer = (services: Services): void => {
  lateAnswerCounter.updateUnsafe(1, services)
}

export const countLeftBehind = (services: Services): void => {
  leftBehindCounter.updateUnsafe(1, services)
}

export const countUnknownEffects = (calls: Report["calls"], services: Services): void => {
  for (const { effects } of calls)
    for (const { state } of effects) if (state === "unknown") unknownEffectCounter.updateUnsafe(1, services)
}

/** Updates the metrics for a run that has closed. Only the calls for which `isTool` holds get a duration. */
export const recordRunMetrics = (report: Report, services: Services, isTool: (call: string) => boolean): void => {
  const countsByOutcomeAndTool = new Map<string, { readonly tool: string; readonly outcome: string; count: number }>()
  for (const { id, outcome, settledAt, startedAt, tool } of report.calls) {
    const key = `${outcome} ${tool}`
    const group = countsByOutcomeAndTool.get(key)
    if (group === undefined) countsByOutcomeAndTool.set(key, { tool, outcome, count: 1 })
    else group.count++
    if (startedAt !== undefined && isTool(id))
      Metric.withAttributes(toolDuration, {
        [attributes.operation]: toolOperation,
        [attributes.tool]: tool
      }).updateUnsafe((settledAt - startedAt) / 1_000, services)
  }
  for (const { count, outcome, tool } of countsByOutcomeAndTool.values())
    Metric.withAttributes(callCounter, { [attributes.outcome]: outcome, [attributes.tool]: tool }).updateUnsafe(
      count,
      services
    )
  drainDuration.updateUnsafe(report.drainMillis / 1_000, services)
  for (const [limit, { used }] of Object.entries(report.budget))
    Metric.withAttributes(budgetGauge, { [attributes.limit]: limit }).updateUnsafe(used, services)
}
