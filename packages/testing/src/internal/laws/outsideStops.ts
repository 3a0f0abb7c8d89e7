/**
 * Stops from outside the plan: by its owner, its session, its budget, or the call whose handler runs it.
 *
 * A stop's `origin` is the path of the call that caused it.
 */
import type { Event, EventOf, Run } from "./runIndex.ts"

const outsideSources = new Set(["parent", "user", "replan", "budget", "suspend"])

/** Did the `timeout` of the call elapse just now? During a handover, the stop of a caller with the same path may look the same. */
const isOwnTimeout = (
  { index, tolerance }: Run,
  { attempt, call, origin, source, time }: EventOf<"stop.requested">
) => {
  const timedOutCall = source === "timeout" && origin === call ? index.call(call) : undefined
  const started = timedOutCall?.attempts.find(({ number }) => number === attempt)?.started[0]
  return started !== undefined && Math.abs(time - started.time - timedOutCall!.node.timeout) <= tolerance
}

const namesOwnCall = ({ call, origin, source }: EventOf<"stop.requested">): boolean =>
  source === "user" && origin === call

/** Did somebody stop only this call? The stop of a caller with the same path looks the same. */
export const isStopOfSingleCall = (run: Run, stop: EventOf<"stop.requested">): boolean =>
  namesOwnCall(stop) && !isStopFromOutside(run, stop)

/** Did this stop end the whole run? */
export const isStopFromOutside = (run: Run, event: EventOf<"stop.requested">): boolean => {
  const { origin, reason, source } = event
  if (outsideSources.has(source) && !namesOwnCall(event)) return true
  const precedesEvent = (stop: Event) => run.whole.place(stop) < run.whole.place(event)
  // with nested child runs, any of the callers may have received the stop first
  for (
    let { inside } = run.whole.insideRun(run.id);
    inside !== undefined;
    inside = run.whole.insideRun(inside.run).inside
  ) {
    const { attempt, call, run: callerRunId } = inside
    const isSameStop = (stop: EventOf<"stop.requested">) =>
      stop.source === source &&
      stop.origin === origin &&
      stop.reason === reason &&
      (stop.attempt === undefined || stop.attempt === attempt) &&
      precedesEvent(stop) &&
      !(stop.time + run.tolerance < event.time && isOwnTimeout(run, event))
    if (run.whole.runs.get(callerRunId)?.index.call(call)?.stops.some(isSameStop) === true) return true
  }
  return false
}

/** Does this stop end the call, and not only one attempt? */
export const stopsWholeCall = (run: Run, stop: EventOf<"stop.requested">): boolean =>
  stop.source !== "timeout" || isStopFromOutside(run, stop)

/** The first stop that ended the whole run, if any. */
export const findStopFromOutside = (run: Run): EventOf<"stop.requested"> | undefined =>
  run.events.find(
    (event): event is EventOf<"stop.requested"> => event.type === "stop.requested" && isStopFromOutside(run, event)
  )
