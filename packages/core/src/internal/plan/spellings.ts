/**
 * Turns the durations of a document that only people can read ("5s") into milliseconds.
 *
 * - **Old spellings stay.** A log stores a plan as it was written, and a replay compares the two. So we never rewrite a
 *   duration that rules 1 accept.
 */
import { parseDuration } from "../data/options/duration.ts"
import { isRecord } from "../data/json/json.ts"
import { toMillis } from "./faults.ts"

const durationKeys = ["timeout", "totalTimeout", "stagger", "grace", "deadline", "drain", "undo", "wallClock"]

/** Respells the durations of one level: a node, the settings or a budget. Leaves unreadable ones to the checks. */
export const respelled = <A>(level: A): A => {
  if (!isRecord(level)) return level
  let result: A = level
  for (const key of durationKeys) {
    const text = level[key]
    if (typeof text !== "string" || toMillis(text) !== undefined) continue
    const millis = parseDuration(text)
    if (millis !== undefined) result = { ...result, [key]: millis === Infinity ? "infinity" : millis }
  }
  return result
}
