/**
 * Finds the parts of a plan that were discarded. Their effects are undone once nothing in them runs any more.
 *
 * `run.index` sorts the run's events by call and attempt. Its `place` gives the position of an event, and `abandoned`
 * is present if the owner left without the result.
 */
import { type CallTrace, type Event, endEventOf, type Run, wasCallerCutOff } from "./runIndex.ts"
import { callsBelow, type PlanNode, selfAndAncestors } from "./tree.ts"

/** A part of the plan whose effects are undone together. */
export interface UndoScope {
  readonly node: PlanNode
  /** The event that discarded the scope. `undefined` if it was not discarded. */
  readonly discardedBy: Event | undefined
  /** The event after which the scope was discarded and nothing in it ran. `undefined` if that never happened. */
  readonly undoableAfter: Event | undefined
}

export const isUndoScope = ({ parent, policy }: PlanNode): boolean =>
  policy === "atomic" || parent?.policy === "firstSuccess" || parent?.undoesSurplus === true

/** The scopes that contain a node, inner ones first. */
export const undoScopesAround = (run: Run, node: PlanNode): ReadonlyArray<UndoScope> =>
  [...selfAndAncestors(node)].filter(isUndoScope).map((node) => scopeOf(run, node))

const scopeCache = new WeakMap<Run, Map<PlanNode, UndoScope>>()

const scopeOf = (run: Run, node: PlanNode): UndoScope => {
  let scopeByNode = scopeCache.get(run)
  if (scopeByNode === undefined) scopeCache.set(run, (scopeByNode = new Map()))
  let scope = scopeByNode.get(node)
  if (scope === undefined) {
    const discardedBy = findDiscardEvent(run, node)
    scopeByNode.set(
      node,
      (scope = {
        node,
        discardedBy,
        undoableAfter: discardedBy === undefined ? undefined : findReadyEvent(run, node, discardedBy)
      })
    )
  }
  return scope
}

const latestEvent = (run: Run, events: ReadonlyArray<Event>): Event | undefined =>
  events.reduce<Event | undefined>(
    (latest, event) => (latest === undefined || run.index.place(event) > run.index.place(latest) ? event : latest),
    undefined
  )

/** The end of the failed call, or its stop if that came between two attempts. */
const findFailureEvent = (run: Run, { attempts, settled, stops }: CallTrace): Event | undefined => {
  // the call settles only after its undo, so the journal may end before its verdict
  const attempt = attempts.at(-1)
  const hasAnswered = attempt?.ended[0]?.result === "success" && attempt.stops.length === 0
  const mayHaveFailed = attempt !== undefined && endEventOf(attempt) !== undefined && !hasAnswered
  const endsBeforeVerdict =
    settled.length === 0 && run.index.closed === undefined && (run.incomplete || wasCallerCutOff(run))
  if (endsBeforeVerdict ? !mayHaveFailed : settled[0]?.verdict !== "failed") return undefined
  return latestEvent(run, [
    ...attempts.flatMap((attempt) => endEventOf(attempt) ?? []),
    ...stops.filter(({ attempt }) => attempt === undefined)
  ])
}

/** The event that discarded this node, or `undefined` if its effects are to stay. */
const findDiscardEvent = (run: Run, node: PlanNode): Event | undefined => {
  const { parent, policy } = node
  const ownDecision = run.index.decided(node)
  const hasFailedOrStopped = ownDecision?.decision === "failed" || ownDecision?.decision === "stopped"
  if (policy === "atomic" && hasFailedOrStopped) return ownDecision
  const isAbandonedAfterSuccess =
    policy === "atomic" && ownDecision?.decision === "succeeded" && run.index.abandoned !== undefined
  if (isAbandonedAfterSuccess) return run.index.abandoned
  if (parent === undefined) return undefined
  const parentDecision = run.index.decided(parent)
  const isCounted =
    Array.isArray(parentDecision?.decidedBy) && (parentDecision.decidedBy as ReadonlyArray<string>).includes(node.path)
  if (parent.policy === "firstSuccess") {
    if (hasFailedOrStopped) return ownDecision
    const failure = policy === "call" ? findFailureEvent(run, run.index.call(node.path)!) : undefined
    if (failure !== undefined) return failure
    return parentDecision === undefined || (parentDecision.decision === "succeeded" && isCounted)
      ? undefined
      : parentDecision
  }
  return parent.undoesSurplus && parentDecision?.decision === "succeeded" && !isCounted ? parentDecision : undefined
}

/** The later of the discard and the last end of an attempt below the node. `undefined` if an attempt never ended. */
const findReadyEvent = (run: Run, node: PlanNode, discardedBy: Event): Event | undefined => {
  const attempts = callsBelow(node).flatMap(({ path }) => run.index.call(path)!.attempts)
  const startedAttempts = attempts.filter(({ started }) => started.length > 0)
  const ends = startedAttempts.flatMap((attempt) => endEventOf(attempt) ?? [])
  return ends.length < startedAttempts.length ? undefined : latestEvent(run, [discardedBy, ...ends])
}
