/**
 * Recognises and restores the values of `Temporal`, whose JSON is their ISO text. Some runtimes lack that global.
 */
import { isObject } from "effect/Predicate"

interface TemporalClass {
  readonly from: (text: string) => unknown
}

const findTemporalClass = (name: string): TemporalClass | undefined =>
  (globalThis as { readonly Temporal?: Readonly<Record<string, TemporalClass>> }).Temporal?.[name]

/** The name of a value's class, such as `PlainDate`, if that is one of the global `Temporal`. */
export const temporalNameOf = (u: unknown): string | undefined => {
  const constructor: unknown = isObject(u) ? Object.getPrototypeOf(u)?.constructor : undefined
  const isTemporal = typeof constructor === "function" && Object.is(findTemporalClass(constructor.name), constructor)
  return isTemporal ? constructor.name : undefined
}

export const restoreTemporal = (name: string, text: string): unknown => {
  const temporalClass = findTemporalClass(name)
  if (temporalClass === undefined)
    throw new TypeError(`the log has a Temporal.${name}, but this runtime has no global Temporal: install a polyfill`)
  return temporalClass.from(text)
}
