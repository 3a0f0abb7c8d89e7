/**
 * The statistics by which an operator sees the work of a service, and their metrics.
 */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import { sumAll } from "effect/Number"
import type * as Scope from "effect/Scope"

/**
 * The state of one instance of a chat service.
 *
 * Effect's metrics have the same figures: `toolscope.chats.running`, `.queued`, `.unclaimed`, `.wait` and `.takeovers`, and
 * `toolscope.inbox.entries`. Add up `running` and `queued` over your instances, but not the figures of the whole log.
 *
 * @since 0.6.0
 */
export interface Health {
  /** Whether it should get requests: it is not shutting down, and its log has just answered within two seconds. */
  readonly isReady: boolean
  /** Present if it is not ready. */
  readonly reason?: "closing" | "logUnavailable"
  /** The answers that run in this instance, and those of its requests that wait for a place. */
  readonly running: number
  readonly queued: number
  /** The answers and background calls in the whole log that no instance has, up to 1,000. */
  readonly unclaimed: number
  /** The longest wait among the queued and the unclaimed. */
  readonly oldestWaitSeconds: number
  /** How often this instance has continued the work of one that had died. */
  readonly takeovers: number
  /** The open entries of the whole log that wait for a person. Absent for a log without the table `toolscope_work`. */
  readonly inboxEntries?: number
}

export type WorkStats = Omit<Health, "inboxEntries" | "isReady" | "reason">

const gauges = [
  ["running", "running", "Answers that run in this instance"],
  ["queued", "queued", "Answers that wait for a place in this instance"],
  ["unclaimed", "unclaimed", "Due work that no instance has"],
  ["oldestWaitSeconds", "wait", "The longest wait for a place, in seconds"]
] as const

/** The latest statistics of each service, by the registry and the attributes of its gauges. */
const statsByRegistry = new WeakMap<object, Map<string, Map<symbol, WorkStats>>>()

const findSharedStats = Effect.fnUntraced(function* (service: string): Effect.fn.Return<Map<symbol, WorkStats>> {
  const registry = yield* Metric.MetricRegistry
  const series = JSON.stringify([service, Object.entries(yield* Metric.CurrentMetricAttributes).sort()])
  const bySeries = statsByRegistry.get(registry) ?? new Map<string, Map<symbol, WorkStats>>()
  const statsByService = bySeries.get(series) ?? new Map<symbol, WorkStats>()
  statsByRegistry.set(registry, bySeries.set(series, statsByService))
  return statsByService
})

const combine = (field: keyof WorkStats, sharedStats: Iterable<WorkStats>): number => {
  const values = Array.from(sharedStats, (stats) => stats[field])
  return field === "oldestWaitSeconds" ? Math.max(0, ...values) : sumAll(values)
}

/**
 * Returns a function that sets the metrics of a service. Services with the same name share their gauges, which show
 * the sums and the longest wait of those that are open.
 */
export const makeMetricsPublisher = Effect.fnUntraced(function* (
  service: string
): Effect.fn.Return<(stats: WorkStats) => void, never, Scope.Scope> {
  const context = yield* Effect.context()
  const attributes = { service }
  const fieldGauges = gauges.map(
    ([field, name, description]) =>
      [field, Metric.gauge(`toolscope.chats.${name}`, { attributes, description })] as const
  )
  const description = "Work that this instance has continued for one that had died"
  const takeovers = Metric.counter("toolscope.chats.takeovers", { attributes, description, incremental: true })
  const sharedStats = yield* findSharedStats(service)
  const serviceKey = Symbol(service)
  let reportedTakeovers = 0
  let isClosed = false
  const publish = (): void => {
    for (const [field, gauge] of fieldGauges) gauge.updateUnsafe(combine(field, sharedStats.values()), context)
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      if (sharedStats.delete(serviceKey)) publish()
    })
  )
  return (stats) => {
    if (isClosed) return
    sharedStats.set(serviceKey, stats)
    publish()
    takeovers.updateUnsafe(stats.takeovers - reportedTakeovers, context)
    reportedTakeovers = stats.takeovers
  }
})
