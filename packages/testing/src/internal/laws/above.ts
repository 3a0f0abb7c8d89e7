/**
 * Stops from outside the plan: by its owner, its session, its budget, or the call whose handler runs it.
 */
import type { Event, Of, Run } from "./runIndex.ts"

const outside = new Set(["parent", "user", "replan", "budget", "suspend"])

/** Did the `timeout` of the call elapse just now? During a handover, the stop of a caller with the same path may look the same. */
const isOwnTimeout = ({ index, tolerance }: Run, { attempt, call, origin, source, time }: Of<"stop.requested">) => {
  const trace = source === "timeout" && origin === call ? index.call(call) : undefined
  const started = trace?.attempts.find(({ number }) => number === attempt)?.started[0]
  return started !== undefined && Math.abs(time - started.time - trace!.node.timeout) <= tolerance
}

const namesOwnCall = ({ call, origin, source }: Of<"stop.requested">): boolean => source === "user" && origin === call

/** Did somebody stop only this call? The stop of a caller with the same path looks the same. */
export const isSingleStop = (run: Run, stop: Of<"stop.requested">): boolean =>
  namesOwnCall(stop) && !isFromAbove(run, stop)

/** Did this stop end the whole run? */
export const isFromAbove = (run: Run, event: Of<"stop.requested">): boolean => {
  const { origin, reason, source } = event
  if (outside.has(source) && !namesOwnCall(event)) return true
  const isEarlier = (stop: Event) => run.whole.place(stop) < run.whole.place(event)
  // with nested child runs, any of the callers may have received the stop first
  for (
    let { inside } = run.whole.insideRun(run.id);
    inside !== undefined;
    inside = run.whole.insideRun(inside.run).inside
  ) {
    const { attempt, call, run: around } = inside
    const isIt = (stop: Of<"stop.requested">) =>
      stop.source === source &&
      stop.origin === origin &&
      stop.reason === reason &&
      (stop.attempt === undefined || stop.attempt === attempt) &&
      isEarlier(stop) &&
      !(stop.time + run.tolerance < event.time && isOwnTimeout(run, event))
    if (run.whole.runs.get(around)?.index.call(call)?.stops.some(isIt) === true) return true
  }
  return false
}

/** Does this stop end the call, and not only one attempt? */
export const endsCall = (run: Run, stop: Of<"stop.requested">): boolean =>
  stop.source !== "timeout" || isFromAbove(run, stop)

/** The first stop that ended the whole run, if any. */
export const stopFromAbove = (run: Run): Of<"stop.requested"> | undefined =>
  run.events.find((event): event is Of<"stop.requested"> => event.type === "stop.requested" && isFromAbove(run, event))
