/**
 * Checks values from untyped code before they go into a log.
 */
import * as Schema from "effect/Schema"
import { isObject, mustBe } from "../arguments.ts"

const isJson = Schema.is(Schema.Json)

/** Drops the fields that are `undefined`. Throws for anything else that is not JSON, and names its path. */
export const asJson = (apiName: string, valueName: string, root: unknown): Schema.Json => {
  const convertValue = (value: unknown, path: string, ancestors: ReadonlyArray<unknown>): Schema.Json => {
    if (isJson(value)) return value
    const convertChild = (child: unknown, key: string | number) =>
      convertValue(child, `${path}/${key}`, [...ancestors, value])
    const isCircular = ancestors.includes(value)
    if (!isCircular && Array.isArray(value)) return Array.from(value, convertChild)
    if (!isCircular && isObject(value) && Object.getPrototypeOf(value) === Object.prototype) {
      const fields = Object.entries(value).filter(([, child]) => child !== undefined)
      return Object.fromEntries(fields.map(([key, child]) => [key, convertChild(child, key)]))
    }
    throw mustBe(apiName, `${valueName}${path && ` at ${path}`}`, "JSON", value)
  }
  return convertValue(root, "", [])
}
