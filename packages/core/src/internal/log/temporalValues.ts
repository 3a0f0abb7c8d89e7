/**
 * Recognises and restores the values of `Temporal`, whose JSON is their ISO text. Some runtimes lack that global.
 */
import { isObject } from "effect/Predicate"

interface TemporalClass {
  readonly from: (text: string) => { readonly with: (fields: unknown) => unknown }
}

const findTemporalClass = (name: string): TemporalClass | undefined =>
  (globalThis as { readonly Temporal?: Readonly<Record<string, TemporalClass>> }).Temporal?.[name]

/** The name of a value's class, such as `PlainDate`, if that is one of the global `Temporal`. */
export const temporalNameOf = (u: unknown): string | undefined => {
  const constructor: unknown = isObject(u) ? Object.getPrototypeOf(u)?.constructor : undefined
  const isTemporal = typeof constructor === "function" && Object.is(findTemporalClass(constructor.name), constructor)
  return isTemporal ? constructor.name : undefined
}

const smallUnits = ["milliseconds", "microseconds", "nanoseconds"]

/** The fields of a `Duration` that its text loses, because it writes 1,500 milliseconds as 1.5 seconds. */
export const findLostFields = (u: object): Record<string, number> | undefined => {
  const read = (unit: string): number => Reflect.get(u, unit) ?? 0
  const isUnbalanced = smallUnits.some((unit) => Math.abs(read(unit)) >= 1_000)
  return isUnbalanced ? Object.fromEntries(["seconds", ...smallUnits].map((unit) => [unit, read(unit)])) : undefined
}

export const restoreTemporal = (name: string, text: string, lostFields: unknown): unknown => {
  const temporalClass = findTemporalClass(name)
  if (temporalClass === undefined)
    throw new TypeError(`the log has a Temporal.${name}, but this runtime has no global Temporal: install a polyfill`)
  const value = temporalClass.from(text)
  return lostFields === undefined ? value : value.with(lostFields)
}
