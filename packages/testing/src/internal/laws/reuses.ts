/**
 * A run may reuse the `runId` of an earlier one, to get the same idempotency keys. The laws find runs by id, so we
 * rename the later ones: `order`, `order[2]`, and so on.
 */
import type { Event, Of } from "./runIndex.ts"

export interface Distinct {
  readonly events: ReadonlyArray<Event>
  /** The ids of all runs that shared an id, after renaming. */
  readonly shared: ReadonlySet<string>
}

export const withDistinctIds = (journal: ReadonlyArray<Event>): Distinct => {
  const sessions = new Set(journal.flatMap(({ session, type }) => (type === "session.opened" ? [session] : [])))
  const uses = new Map<string, number>()
  const shared = new Set<string>()
  const children = new Map<string, Set<string>>()
  const free = new Set<string>()

  const nameOf = (id: string): string => (uses.has(id) ? `${id}[${uses.get(id)}]` : id)
  const release = (id: string): void => {
    if (free.has(id)) return
    free.add(id)
    children.get(id)?.forEach(release)
    children.delete(id)
  }
  const begin = ({ inside, run }: Of<"fanout.opened" | "fanout.resumed">): void => {
    if (inside !== undefined) children.set(inside.run, (children.get(inside.run) ?? new Set<string>()).add(run))
    if (!free.delete(run)) return
    uses.set(run, (uses.get(run) ?? 1) + 1)
    shared.add(run).add(nameOf(run))
  }
  const renamed = (event: Event): Event => {
    const { run, session } = event
    const inside = "inside" in event ? event.inside : undefined
    if (!uses.has(run) && !uses.has(inside?.run ?? run) && !uses.has(session)) return event
    return {
      ...event,
      run: event.type.startsWith("session.") ? run : nameOf(run),
      // a fan-out without a session forms a session of its own
      session: sessions.has(session) ? session : nameOf(session),
      ...(inside && { inside: { ...inside, run: nameOf(inside.run) } }),
      ...(event.type === "fanout.closed" && { report: { ...event.report, runId: nameOf(event.report.runId) } })
    }
  }

  const events = journal.map((event) => {
    if (event.type === "fanout.opened" || event.type === "fanout.resumed") begin(event)
    if (event.type === "fanout.closed" && isFinal(event)) release(event.run)
    return renamed(event)
  })
  return { events, shared }
}

/** Whether later events with this id must belong to a new run. A session never reuses the ids that it generates. */
const isFinal = ({ epoch, report, run, session }: Of<"fanout.closed">): boolean =>
  report.status !== "suspended" && !report.calls.some(({ leftBehind }) => leftBehind) && run !== `${session}.${epoch}`
