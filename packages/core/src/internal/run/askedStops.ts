/**
 * Tells a stop that a person or the model has asked for from one that may be a shutdown, such as a bare abort signal.
 */
import type { StopReason } from "../../Format.ts"

/** The reasons of stops that a message has brought. A child run is stopped with the same object as its caller. */
const ofMessages = new WeakSet<StopReason>()

/** No report shows the difference, so programs see the reason that they always did. */
export const stoppedByMessage = (reason: string): StopReason => {
  const stop: StopReason = { source: "user", reason }
  ofMessages.add(stop)
  return stop
}

export const wasAskedFor = (stop: StopReason | undefined): boolean => {
  if (stop?.source !== "user" && stop?.source !== "replan") return false
  const isOfOneCall = stop.call !== undefined
  const isCtrlC = stop.source === "user" && stop.reason === "SIGINT"
  return isOfOneCall || isCtrlC || ofMessages.has(stop)
}
