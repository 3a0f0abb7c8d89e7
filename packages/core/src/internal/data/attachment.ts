/**
 * Attaches a value to an object, as a `WeakMap` would: no copy, comparison or JSON of the object shows it. Use it for objects that every call makes. A
 * `WeakMap` of those costs a microsecond per entry, and slows down the collection of garbage.
 */

export interface Attachment<Key extends object, Value> {
  readonly get: (key: Key) => Value | undefined
  /** Replaces an earlier value. Call it before anybody can freeze the object. */
  readonly attach: (key: Key, value: Value) => void
}

/** A constructor that returns an object makes it the `this` of its subclasses, which then add their private fields to it. */
const ReturnsGivenObject = function (object: object) {
  return object
} as unknown as new (object: object) => object

export const makeAttachment = <Key extends object, Value>(): Attachment<Key, Value> => {
  class Attached extends ReturnsGivenObject {
    #value: Value

    constructor(key: Key, value: Value) {
      super(key)
      this.#value = value
    }

    static readonly get = (key: object): Value | undefined => (#value in key ? key.#value : undefined)

    static readonly attach = (key: Key, value: Value): unknown =>
      #value in key ? (key.#value = value) : new Attached(key, value)
  }
  return { get: Attached.get, attach: Attached.attach }
}
