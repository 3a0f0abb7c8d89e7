/**
 * Makes text of servers safe to show: removes control characters, invisible characters and those that change the direction of writing, and limits the
 * length.
 */
import { strip } from "@toolscope/support/text"
import * as Predicate from "effect/Predicate"

/** Terminal sequences, removed as a whole so that no rest of them stays in the text. */
const sequences = /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b]*(?:\u0007|\u001b\\)?)/g

export const cleaned = (text: string, max: number): string => {
  // do not work on text that we cut off anyway
  const start = strip(
    text
      .slice(0, 4 * max)
      .replace(sequences, "")
      .replace(/\r\n?/g, "\n")
  )
  return start.length <= max && text.length <= 4 * max ? start : `${start.slice(0, max - 1)}…`
}

const words = ["description", "title", "$comment"]
/** Keywords that hold values instead of schemas: changing their text would change the value. */
const values = ["enum", "const", "default", "examples"]
/** Keywords that hold schemas by name. */
const records = ["properties", "patternProperties", "dependentSchemas", "$defs", "definitions"]

/** Says which headers a client of this server sends. Elsewhere it means nothing, and hosts drop tools that have it in the wrong place. */
const foreign = "x-mcp-header"

/** A JSON Schema with {@link cleaned} titles and descriptions. */
export const cleanedSchema = (schema: unknown, max: number): unknown => {
  if (Array.isArray(schema)) return schema.map((one) => cleanedSchema(one, max))
  return overValues(schema, (key, value) => {
    if (key === foreign) return undefined
    if (words.includes(key) && typeof value === "string") return cleaned(value, max)
    if (values.includes(key)) return value
    return records.includes(key) ? overValues(value, (_, one) => cleanedSchema(one, max)) : cleanedSchema(value, max)
  })
}

const overValues = (json: unknown, f: (key: string, value: unknown) => unknown): unknown =>
  !Predicate.isObject(json)
    ? json
    : Object.fromEntries(
        Object.entries(json)
          .map(([key, value]: [string, unknown]) => [key, f(key, value)] as const)
          .filter(([, value]) => value !== undefined)
      )

export const maxDepth = 500

/** Is the value nested so deeply that copying, writing or checking it would overflow the stack? */
export const isTooDeep = (json: unknown): boolean => {
  let level = [json]
  for (let depth = 0; depth < maxDepth; depth++) {
    level = level.flatMap((one) => (typeof one === "object" && one !== null ? Object.values(one) : []))
    if (level.length === 0) return false
  }
  return true
}
