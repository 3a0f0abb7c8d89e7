/**
 * Checks values from untyped code before they go into a log.
 */
import * as Schema from "effect/Schema"
import { isObject, mustBe } from "../arguments.ts"

const isJson = Schema.is(Schema.Json)

/** Drops the fields that are `undefined`. Throws for anything else that is not JSON, and names its path. */
export const asJson = (where: string, what: string, root: unknown): Schema.Json => {
  const at = (value: unknown, path: string, above: ReadonlyArray<unknown>): Schema.Json => {
    if (isJson(value)) return value
    const below = (inner: unknown, key: string | number) => at(inner, `${path}/${key}`, [...above, value])
    const isCircular = above.includes(value)
    if (!isCircular && Array.isArray(value)) return Array.from(value, below)
    if (!isCircular && isObject(value) && Object.getPrototypeOf(value) === Object.prototype) {
      const fields = Object.entries(value).filter(([, inner]) => inner !== undefined)
      return Object.fromEntries(fields.map(([key, inner]) => [key, below(inner, key)]))
    }
    throw mustBe(where, `${what}${path && ` at ${path}`}`, "JSON", value)
  }
  return at(root, "", [])
}
