/**
 * Checks values from untyped code before they go into a log.
 */
import * as Schema from "effect/Schema"
import { isObject, mustBe } from "../arguments.ts"

const isJson = Schema.is(Schema.Json)

/** Drops the fields that are `undefined`. Throws for anything else that is not JSON, and names its path. */
export const asJson = (apiName: string, valueName: string, root: unknown): Schema.Json =>
  convert(apiName, valueName, root, /* keepsTypes */ false) as Schema.Json

/** Like {@link asJson}, but also accepts the dates, maps, sets and bigints that a log restores. */
export const asData = (apiName: string, valueName: string, root: unknown): unknown =>
  convert(apiName, valueName, root, /* keepsTypes */ true)

const convert = (apiName: string, valueName: string, root: unknown, keepsTypes: boolean): unknown => {
  const convertValue = (value: unknown, path: string, ancestors: ReadonlyArray<unknown>): unknown => {
    if (isJson(value) || (keepsTypes && (typeof value === "bigint" || value instanceof Date))) return value
    const convertChild = (child: unknown, key: string | number) =>
      convertValue(child, `${path}/${key}`, [...ancestors, value])
    const isCircular = ancestors.includes(value)
    if (!isCircular && Array.isArray(value)) return Array.from(value, convertChild)
    if (!isCircular && keepsTypes && value instanceof Set) return new Set(Array.from(value, convertChild))
    if (!isCircular && keepsTypes && value instanceof Map)
      return new Map(Array.from(value, convertChild) as Array<[unknown, unknown]>)
    if (!isCircular && isObject(value) && Object.getPrototypeOf(value) === Object.prototype) {
      const fields = Object.entries(value).filter(([, child]) => child !== undefined)
      return Object.fromEntries(fields.map(([key, child]) => [key, convertChild(child, key)]))
    }
    const expected = keepsTypes ? "JSON, a Date, a Map, a Set or a bigint" : "JSON"
    throw mustBe(apiName, `${valueName}${path && ` at ${path}`}`, expected, value)
  }
  return convertValue(root, "", [])
}
