/**
 * The rule for nested deadlines that elapse together: the outermost one ends the calls, and the inner ones do nothing.
 */
import type { Event } from "../decision/decision.ts"
import type { Compiled } from "../plan/node.ts"
import type { Due } from "./facts.ts"

/** Replaces each elapsed deadline with the outermost one that has elapsed too. Call it while `due` still lists them. */
export const outermostDeadlines = (
  events: Array<Event>,
  { nodes }: Compiled,
  due: ReadonlyMap<number, Due>
): Array<Event> => {
  // compare times, because on a real clock two timers for the same moment may fire in different ticks
  let latest = -Infinity
  for (const { node, type } of events) {
    const at = type === "deadline" ? due.get(node)?.at : undefined
    if (at !== undefined && at !== Infinity) latest = Math.max(latest, at)
  }
  if (latest === -Infinity) return events
  const hasElapsed = (node: number) => nodes[node]!.policy === "deadline" && (due.get(node)?.at ?? Infinity) <= latest
  const known = new Map<number, number | undefined>([[-1, undefined]])
  const outermostAt = (node: number): number | undefined => {
    const path: Array<number> = []
    for (; !known.has(node); node = nodes[node]!.parent) path.push(node)
    let found = known.get(node)
    for (const at of path.reverse()) known.set(at, (found ??= hasElapsed(at) ? at : undefined))
    return found
  }
  return events.map((event) =>
    event.type === "deadline" ? { type: "deadline", node: outermostAt(event.node) ?? event.node } : event
  )
}
