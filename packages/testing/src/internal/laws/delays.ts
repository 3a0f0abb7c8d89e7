/** How much longer an attempt or an undo may take, because it has waited for a write in flight. */
import type { EventOf } from "./eventTypes.ts"
import {
  type CallTrace,
  type Event,
  hasUndoInChildRun,
  isPartOfRecovery,
  limitsStartTime,
  type Run
} from "./runIndex.ts"

const outermostOf = (whole: Run["whole"], id: string): string => {
  const { inside } = whole.insideRun(id)
  return inside === undefined ? id : outermostOf(whole, inside.run)
}

type Wait = Pick<EventOf<"call.delayed">, "time" | "until">

/** A log has no waits. So we take the time from the last step of a call to the undo of its write without an answer. */
const listPossibleUndoWaits = (whole: Run["whole"], events: ReadonlyArray<Event>): ReadonlyArray<Wait> => {
  const unansweredKeys = new Set(events.flatMap((event) => (event.type === "effect.unknown" ? [event.key] : [])))
  const waits = events.flatMap((event, i) => {
    const beginsUndo = event.type === "effect.compensating" || event.type === "effect.compensationFailed"
    if (!beginsUndo || !unansweredKeys.has(event.key)) return []
    const isLastStep = (other: Event) =>
      other.run === event.run &&
      (other.type === "fanout.resumed" ||
        ("call" in other && other.call === event.call && /^attempt\.|^effect\.compensat/.test(other.type)))
    const lastStep = events.slice(0, i).findLast(isLastStep)
    const hasBegunBefore = lastStep?.type === "effect.compensating"
    const run = whole.runOf(event)
    if (lastStep === undefined || hasBegunBefore || run === undefined) return []
    const earliest = isPartOfRecovery(run, event) ? lastStep.time : limitsStartTime(run, event)
    return [{ time: Math.max(lastStep.time, earliest), until: event.time }]
  })
  return waits.toSorted((a, b) => a.time - b.time)
}

/** Waits that overlap count once. */
const totalMillis = (delays: ReadonlyArray<Wait>): number => {
  let total = 0
  let waitsUntil = -Infinity
  for (const { time, until } of delays) {
    total += Math.max(0, until - Math.max(time, waitsUntil))
    waitsUntil = Math.max(waitsUntil, until)
  }
  return total
}

/**
 * The milliseconds by which an undo limit over these runs has grown until `event`: the waits of all undos in their trees,
 * but at most `limitMillis`.
 */
export const undoExtensionMillis = (runs: ReadonlyArray<Run>, event: Event, limitMillis: number): number => {
  const { whole } = runs[0]!
  const trees = new Set(runs.map(({ id }) => outermostOf(whole, id)))
  const isInTrees = ({ run }: Event) => trees.has(outermostOf(whole, whole.idOf(run)))
  const place = whole.place(event)
  if (whole.isFromLog)
    return Math.min(totalMillis(listPossibleUndoWaits(whole, whole.events.filter(isInTrees))), limitMillis)
  const undoDelays = whole.delays.filter((delay) => delay.before === "undo" && delay.place <= place && isInTrees(delay))
  return Math.min(totalMillis(undoDelays), limitMillis)
}

/** A probe is not asked again after a longer wait. */
const maxProbeWaitMillis = 60_000

/**
 * When the `drain` of an attempt that ended with `end` began at the latest: the second question to a probe gets a drain
 * of its own. A log has only the call's total wait.
 */
export const drainStartTime = (run: Run, call: CallTrace, since: number, end: Event): number => {
  const { whole } = run
  if (whole.isFromLog) {
    const waitedMillis = call.report === undefined ? maxProbeWaitMillis : call.report.waitedFor?.millis
    const mayHaveWaited = call.contract?.probe !== undefined && waitedMillis !== undefined
    return mayHaveWaited ? since + run.index.opened!.limits.drain + waitedMillis : since
  }
  const isOwnProbe = (delay: EventOf<"call.delayed">) =>
    delay.before === "probe" && delay.call === call.id && whole.idOf(delay.run) === run.id
  const delay = whole.delays.findLast((delay) => isOwnProbe(delay) && delay.place <= whole.place(end))
  return Math.max(since, delay?.until ?? since)
}

/** The limit `undo` of this run, as it has grown until `event`. */
export const undoMillisUntil = (run: Run, event: Event): number => {
  const { undo } = run.index.opened!.limits
  return undo + undoExtensionMillis([run], event, undo)
}

/** A handover may cut off the wait before the undo of an orphan's commit. The log then has neither the wait nor that undo. */
const mayHaveAwaitedUnstoredUndo = (run: Run, call: CallTrace): boolean =>
  run.whole.isFromLog &&
  call.contract?.compensate !== undefined &&
  call.attempts.some(({ orphaned }) => orphaned !== undefined) &&
  call.effects.some(({ events }) => events.at(-1)?.type === "effect.unknown")

/** How long an attempt may undo after its `drain`: in its child runs, or after a restart a commit of its own that is in flight. */
export const overtimeMillisUntil = (run: Run, call: CallTrace, end: Event): number => {
  const millis = undoMillisUntil(run, end)
  const hasWaited = millis > run.index.opened!.limits.undo || mayHaveAwaitedUnstoredUndo(run, call)
  return hasUndoInChildRun(call) || (hasWaited && run.events.some(({ type }) => type === "fanout.resumed")) ? millis : 0
}
