/**
 * Turns the durations of a document that Effect cannot parse ("5s") into milliseconds.
 *
 * - **Old spellings stay.** A log stores a plan as it was written, and a replay compares the two. So we never rewrite a
 *   duration that version 1 of the rules accepts.
 */
import { parseDuration } from "../data/options/duration.ts"
import { isRecord } from "../data/json/json.ts"
import { toMillis } from "./faults.ts"

const durationKeys = ["timeout", "totalTimeout", "stagger", "grace", "deadline", "drain", "undo", "wallClock"]

/**
 * Converts the durations directly in one object: a node, the settings or a budget. Leaves invalid ones to the checks.
 */
export const normalizeDurations = <A>(settings: A): A => {
  if (!isRecord(settings)) return settings
  let result: A = settings
  for (const key of durationKeys) {
    const text = settings[key]
    if (typeof text !== "string" || toMillis(text) !== undefined) continue
    const millis = parseDuration(text)
    if (millis !== undefined) result = { ...result, [key]: millis === Infinity ? "infinity" : millis }
  }
  return result
}
