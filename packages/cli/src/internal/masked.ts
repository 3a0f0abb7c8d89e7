/**
 * Compares what a log or a journal shows with what a user has given.
 */
import { isObjectOrArray } from "effect/Predicate"

/** Whether `shown` is the JSON value `given`, apart from masked secrets. */
export const matches = (shown: unknown, given: unknown): boolean => {
  // no recursion, because a plan may be nested thousands of levels deep
  const pairs: Array<readonly [unknown, unknown]> = [[shown, given]]
  for (const [a, b] of pairs) {
    if (a === b || (typeof a === "string" && /^<redacted(:.*)?>$/.test(a) && b !== undefined)) continue
    if (!isObjectOrArray(a) || !isObjectOrArray(b) || Array.isArray(a) !== Array.isArray(b)) return false
    for (const key of new Set([...Object.keys(a), ...Object.keys(b)]))
      pairs.push([Reflect.get(a, key), Reflect.get(b, key)])
  }
  return true
}
