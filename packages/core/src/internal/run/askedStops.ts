/**
 * Tells a stop that a person or the model has asked for from one that may be a shutdown, such as a bare abort signal.
 *
 * A stop names a `call` if it was aimed at that call alone. Its `source` is `user` for the application or a person, and
 * `replan` for a planner or an agent that has changed its mind.
 */
import type { StopReason } from "../../Format.ts"

/**
 * The reasons of the stops that a person's message has caused. A child run is stopped with the same object as its
 * caller.
 */
const stopsByMessage = new WeakSet<StopReason>()

/**
 * Makes the reason for a stop by a person's message. The mark lies outside the object, so reports show an ordinary
 * `user` stop.
 */
export const makeStopByMessage = (reason: string): StopReason => {
  const stop: StopReason = { source: "user", reason }
  stopsByMessage.add(stop)
  return stop
}

export const isDeliberateStop = (stop: StopReason | undefined): boolean => {
  if (stop?.source !== "user" && stop?.source !== "replan") return false
  const targetsOneCall = stop.call !== undefined
  const isCtrlC = stop.source === "user" && stop.reason === "SIGINT"
  return targetsOneCall || isCtrlC || stopsByMessage.has(stop)
}
