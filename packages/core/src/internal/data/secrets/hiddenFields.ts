/**
 * A framework gets a tool's value without its clients (`withoutClients`), and passes that to the application's
 * `toModelOutput`. That function may read a header by name, but must show no credential if it writes the whole value.
 */
import { isObjectOrArray } from "effect/Predicate"

/** By reduced value: its original. The value comes back through the framework, which carries nothing beside it. */
const originals = new WeakMap<object, object>()

export const rememberOriginal = (reduced: unknown, original: object): void => {
  if (reduced !== original && isObjectOrArray(reduced)) originals.set(reduced, original)
}

/**
 * Members that JavaScript uses by itself. Through them, JSON, a conversion to text or an `await` would reach the
 * original.
 */
const isUsedImplicitly = (name: string): boolean => name === "toJSON" || name === "then" || name in Object.prototype

/** The names of all members of an object, including the methods and getters of its classes. */
const listMemberNames = (object: object | null): ReadonlyArray<string> =>
  object === null ? [] : [...Object.getOwnPropertyNames(object), ...listMemberNames(Reflect.getPrototypeOf(object))]

const addHiddenFields = (reduced: unknown, original: unknown): unknown => {
  if (reduced === original || !isObjectOrArray(reduced) || !isObjectOrArray(original)) return reduced
  const copy: object = Array.isArray(reduced) ? [] : (Object.create(Reflect.getPrototypeOf(reduced)) as object)
  for (const [name, shown] of Object.entries(reduced)) {
    const value = addHiddenFields(shown, Reflect.get(original, name))
    Object.defineProperty(copy, name, { value, configurable: true, enumerable: true, writable: true })
  }
  for (const name of listMemberNames(original)) {
    if (name in copy || isUsedImplicitly(name)) continue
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
    return isObjectOrArray(reduced) ? addHiddenFields(reduced, originals.get(reduced)) : reduced
  } catch {
    // the original refuses to be read
    return reduced
  }
}
