import { isObject } from "effect/Predicate"

/** An error and all that it wraps: its cause, its reason, and the errors of the calls that failed a fan-out. */
export const errorsIn = (error: unknown): ReadonlyArray<Readonly<Record<string, unknown>>> => {
  const all = new Set([error].filter(isObject))
  for (const { calls, cause, error, reason } of all)
    for (const inner of [calls, cause, error, reason].flat()) if (isObject(inner)) all.add(inner)
  return [...all]
}
