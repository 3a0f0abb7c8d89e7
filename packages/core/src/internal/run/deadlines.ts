/**
 * The rule for nested deadlines that elapse together: the outermost one ends the calls, and the inner ones do nothing.
 */
import type { Event } from "../decision/decision.ts"
import { type CompiledPlan, noParent } from "../plan/node.ts"
import type { ArmedTimer } from "./facts.ts"

/**
 * Replaces each elapsed deadline with the outermost one that has elapsed too. Call it while `timersByNode` still lists
 * them.
 */
export const outermostDeadlines = (
  events: Array<Event>,
  { nodes }: CompiledPlan,
  timersByNode: ReadonlyMap<number, ArmedTimer>
): Array<Event> => {
  // Compare due times and not events, because on a real clock two timers for the same moment may fire in different
  // batches.
  let latestDueAt = -Infinity
  for (const { node, type } of events) {
    const dueAt = type === "deadline" ? timersByNode.get(node)?.at : undefined
    if (dueAt !== undefined && dueAt !== Infinity) latestDueAt = Math.max(latestDueAt, dueAt)
  }
  if (latestDueAt === -Infinity) return events
  const hasElapsed = (node: number) =>
    nodes[node]!.policy === "deadline" && (timersByNode.get(node)?.at ?? Infinity) <= latestDueAt
  const outermostByNode = new Map<number, number | undefined>([[noParent, undefined]])
  const findOutermostElapsed = (node: number): number | undefined => {
    const path: Array<number> = []
    for (; !outermostByNode.has(node); node = nodes[node]!.parent) path.push(node)
    let outermost = outermostByNode.get(node)
    for (const ancestor of path.reverse()) {
      if (outermost === undefined && hasElapsed(ancestor)) outermost = ancestor
      outermostByNode.set(ancestor, outermost)
    }
    return outermost
  }
  return events.map((event) =>
    event.type === "deadline" ? { type: "deadline", node: findOutermostElapsed(event.node) ?? event.node } : event
  )
}
