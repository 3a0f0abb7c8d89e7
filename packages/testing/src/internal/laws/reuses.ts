/**
 * A run may reuse the `runId` of an earlier one, to get the same idempotency keys. The laws find runs by id, so we
 * rename the later ones: `order`, `order[2]`, and so on.
 *
 * An event's `inside` names the attempt that started its run, and `epoch` numbers the fan-outs of a session.
 */
import type { Event, EventOf } from "./runIndex.ts"

export interface Distinct {
  readonly events: ReadonlyArray<Event>
  /** The ids of all runs that shared an id, after renaming. */
  readonly shared: ReadonlySet<string>
}

export const withDistinctIds = (journal: ReadonlyArray<Event>): Distinct => {
  const sessions = new Set(journal.flatMap(({ session, type }) => (type === "session.opened" ? [session] : [])))
  const useCounts = new Map<string, number>()
  const shared = new Set<string>()
  const childIdsByRun = new Map<string, Set<string>>()
  const reusableIds = new Set<string>()

  const distinctIdOf = (id: string): string => (useCounts.has(id) ? `${id}[${useCounts.get(id)}]` : id)
  const markReusable = (id: string): void => {
    if (reusableIds.has(id)) return
    reusableIds.add(id)
    childIdsByRun.get(id)?.forEach(markReusable)
    childIdsByRun.delete(id)
  }
  const recordOpening = ({ inside, run }: EventOf<"fanout.opened" | "fanout.resumed">): void => {
    if (inside !== undefined)
      childIdsByRun.set(inside.run, (childIdsByRun.get(inside.run) ?? new Set<string>()).add(run))
    if (!reusableIds.delete(run)) return
    useCounts.set(run, (useCounts.get(run) ?? 1) + 1)
    shared.add(run).add(distinctIdOf(run))
  }
  const withDistinctId = (event: Event): Event => {
    const { run, session } = event
    const inside = "inside" in event ? event.inside : undefined
    if (!useCounts.has(run) && !useCounts.has(inside?.run ?? run) && !useCounts.has(session)) return event
    return {
      ...event,
      run: event.type.startsWith("session.") ? run : distinctIdOf(run),
      // a fan-out without a session forms a session of its own
      session: sessions.has(session) ? session : distinctIdOf(session),
      ...(inside && { inside: { ...inside, run: distinctIdOf(inside.run) } }),
      ...(event.type === "fanout.closed" && { report: { ...event.report, runId: distinctIdOf(event.report.runId) } })
    }
  }

  const events = journal.map((event) => {
    if (event.type === "fanout.opened" || event.type === "fanout.resumed") recordOpening(event)
    if (event.type === "fanout.closed" && isFinalClose(event)) markReusable(event.run)
    return withDistinctId(event)
  })
  return { events, shared }
}

/** Whether later events with this id must belong to a new run. A session never reuses the ids that it generates. */
const isFinalClose = ({ epoch, report, run, session }: EventOf<"fanout.closed">): boolean =>
  report.status !== "suspended" && !report.calls.some(({ leftBehind }) => leftBehind) && run !== `${session}.${epoch}`
