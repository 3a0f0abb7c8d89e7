/**
 * Every program starts from one image, and then gets the globals of the version with which it was stored.
 */
import { quorumWithoutOptions } from "./combinators.ts"
import { patchFormats } from "./formats.ts"
import { isWriting } from "./json.ts"
import { Promise } from "./promise.ts"
import { hasBehaviour } from "./rules.ts"

const forgotten = (): never => {
  throw new TypeError("a promise cannot become text or JSON: await it first")
}

/** The engine's clone would take one of our promises for an empty object. */
const refusePromises = (value: unknown, seen: Set<unknown>): void => {
  if (typeof value !== "object" || value === null || seen.has(value) || ArrayBuffer.isView(value)) return
  if (Promise.branchIn(value) !== undefined) throw new TypeError("a promise cannot be cloned: await it first")
  seen.add(value)
  const parts: ReadonlyArray<unknown> = value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
  for (const part of parts) refusePromises(part, seen)
}

export const setVersion = (version: number): void => {
  if (!hasBehaviour(version, "readsAtLeast")) Object.assign(globalThis, { quorum: quorumWithoutOptions })
  if (hasBehaviour(version, "refusesUnknownLocale")) patchFormats()
  if (hasBehaviour(version, "refusesPromiseAsText")) {
    Object.defineProperties(Promise.prototype, {
      [Symbol.toPrimitive]: { value: forgotten },
      toString: { value: forgotten },
      toJSON: {
        value: function (this: Promise): Promise {
          return isWriting() ? this : forgotten()
        }
      }
    })
  }
  if (hasBehaviour(version, "hasEncodingAndClone")) {
    const clone = structuredClone
    globalThis.structuredClone = <A>(value: A): A => (refusePromises(value, new Set()), clone(value))
  } else {
    for (const name of ["TextEncoder", "TextDecoder", "structuredClone"]) Reflect.deleteProperty(globalThis, name)
  }
}
