/**
 * The figures by which an operator sees the work of a service, and their metrics.
 */
import type * as Context from "effect/Context"
import * as Metric from "effect/Metric"

/**
 * The state of one instance of a chat service.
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

export type Figures = Omit<Health, "inboxEntries" | "isReady" | "reason">

const gauges = [
  ["running", "running", "Answers that run in this instance"],
  ["queued", "queued", "Answers that wait for a place in this instance"],
  ["unclaimed", "unclaimed", "Due work that no instance has"],
  ["oldestWaitSeconds", "wait", "The longest wait for a place, in seconds"]
] as const

/** Returns a function that sets the metrics of a service. */
export const makeMeter = (service: string, context: Context.Context<never>): ((figures: Figures) => void) => {
  const attributes = { service }
  const own = gauges.map(
    ([field, name, description]) =>
      [field, Metric.gauge(`toolscope.chats.${name}`, { attributes, description })] as const
  )
  const description = "Work that this instance has continued for one that had died"
  const takeovers = Metric.counter("toolscope.chats.takeovers", { attributes, description, incremental: true })
  let counted = 0
  return (figures) => {
    for (const [field, gauge] of own) gauge.updateUnsafe(figures[field], context)
    takeovers.updateUnsafe(figures.takeovers - counted, context)
    counted = figures.takeovers
  }
}
