import { isObject } from "effect/Predicate"

type Fields = Readonly<Record<string, unknown>>

/** An error and all that it wraps: its cause, its reason, and the errors of the calls that failed a fan-out. */
export const errorsIn = (outer: unknown): ReadonlyArray<Fields> => {
  const [seen, found] = [new Set([outer]), new Array<Fields>()]
  for (const one of seen) {
    try {
      if (!isObject(one)) continue
      const { calls, cause, error, reason } = one
      found.push(one)
      for (const inner of [calls, cause, error, reason].flat()) seen.add(inner)
    } catch {
      // an application's error may have a getter that throws
    }
  }
  return found
}
