/**
 * Chooses the points at which to stop a tool: the steps of an undisturbed run, and times in between. Times also reach work that has no steps,
 * such as a promise, a process or another machine.
 */
import type { RunResult, Stop } from "./toolRunner.ts"

/** The number of times that are spread evenly over the whole run. */
const evenTimeCount = 10

/** At most `limit` points. If there are more steps, they are spread evenly, but always include those around a gate. */
export const chooseStopPoints = (result: RunResult, limit: number): ReadonlyArray<Stop> => {
  const times = chooseTimes(result).slice(0, Math.floor(limit / 2))
  const steps = chooseSteps(result, limit - times.length)
  return [
    ...steps.map((step): Stop => ({ type: "step", step })),
    ...times.map((millis): Stop => ({ type: "time", millis }))
  ]
}

const chooseSteps = ({ gateEvents, steps }: RunResult, maxCount: number): ReadonlyArray<number> => {
  if (steps <= maxCount) return Array.from({ length: steps }, (_, i) => i + 1)
  const stepsNearGate = gateEvents.flatMap(({ step }) => [step, step + 1, step + 2])
  const chosen = new Set(stepsNearGate.filter((step) => step >= 1 && step <= steps).slice(0, maxCount))
  const remainingCount = maxCount - chosen.size
  for (let i = 0; i < remainingCount; i++)
    chosen.add(1 + Math.round((i * (steps - 1)) / Math.max(1, remainingCount - 1)))
  return [...chosen].sort((a, b) => a - b)
}

/** The middle between start, gates and end, then evenly spread times. Empty if the run took no time. */
const chooseTimes = ({ gateEvents, durationMillis }: RunResult): ReadonlyArray<number> => {
  if (durationMillis < 1) return []
  const boundaries = [0, ...gateEvents.map(({ millis }) => millis), durationMillis]
  const middles = boundaries
    .slice(1)
    .flatMap((boundary, i) => (boundary - boundaries[i]! >= 1 ? [(boundary + boundaries[i]!) / 2] : []))
  const evenTimes = Array.from({ length: evenTimeCount }, (_, i) => ((i + 0.5) * durationMillis) / evenTimeCount)
  return [...new Set([...(gateEvents.length === 0 ? [] : middles), ...evenTimes])]
}
