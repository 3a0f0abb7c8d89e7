/**
 * An idempotency key in the form that every service accepts. Services remember these ids, so the formula must never change.
 */
import { sha256 } from "./digest.ts"

/** A UUID of version 4 whose random bits come from the SHA-256 of the key. Many services refuse the later versions. */
export const requestIdOf = (key: string): string => {
  const hex = sha256(key)
  const variant = (8 + (parseInt(hex[16]!, 16) % 4)).toString(16)
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`
}

type Keyed = { readonly idempotencyKey: string } | { readonly key: string }

// all objects share one getter, because V8 turns an object with a getter of its own into a dictionary
const lazyRequestId: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: Keyed): string {
    return requestIdOf("key" in this ? this.key : this.idempotencyKey)
  }
}

/** Adds `requestId` to this object. Only code that reads it pays for the hash. */
export const withRequestId = <A extends Keyed>(keyed: A): A & { readonly requestId: string } =>
  Object.defineProperty(keyed, "requestId", lazyRequestId) as A & { readonly requestId: string }
