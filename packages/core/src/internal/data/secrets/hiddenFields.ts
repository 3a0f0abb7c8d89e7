/**
 * A framework gets a tool's value without its clients (`withoutClients`), and passes that to the application's
 * `toModelOutput`. That function may read a header by name, but must show no credential if it writes the whole value.
 */
import { isObjectOrArray } from "effect/Predicate"

/** The value comes back through the framework, which carries nothing beside it. */
const originals = new WeakMap<object, object>()

export const noteOriginal = (reduced: unknown, original: object): void => {
  if (reduced !== original && isObjectOrArray(reduced)) originals.set(reduced, original)
}

/** With these, JSON, text or an `await` would reach the original. */
const isImplicit = (name: string): boolean => name === "toJSON" || name === "then" || name in Object.prototype

/** Includes the methods and getters of its classes. */
const namesIn = (object: object | null): ReadonlyArray<string> =>
  object === null ? [] : [...Object.getOwnPropertyNames(object), ...namesIn(Reflect.getPrototypeOf(object))]

const restore = (reduced: unknown, original: unknown): unknown => {
  if (reduced === original || !isObjectOrArray(reduced) || !isObjectOrArray(original)) return reduced
  const copy: object = Array.isArray(reduced) ? [] : (Object.create(Reflect.getPrototypeOf(reduced)) as object)
  for (const [name, shown] of Object.entries(reduced)) {
    const value = restore(shown, Reflect.get(original, name))
    Object.defineProperty(copy, name, { value, configurable: true, enumerable: true, writable: true })
  }
  for (const name of namesIn(original)) {
    if (name in copy || isImplicit(name)) continue
    const get = (): unknown => {
      const value: unknown = Reflect.get(original, name)
      return typeof value === "function" ? value.bind(original) : value
    }
    const set = (value: unknown): unknown =>
      Object.defineProperty(copy, name, { value, enumerable: true, writable: true })
    Object.defineProperty(copy, name, { get, set, configurable: true })
  }
  return copy
}

/** Copies a result of `withoutClients`, and adds the fields that it has lost as properties that are not enumerable. */
export const withHiddenFields = (reduced: unknown): unknown => {
  try {
    return isObjectOrArray(reduced) ? restore(reduced, originals.get(reduced)) : reduced
  } catch {
    // the original refuses to be read
    return reduced
  }
}
