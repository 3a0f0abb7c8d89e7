/**
 * Gives each long integer of an answer the first form that the `success` schema accepts: text, a bigint, or a number.
 *
 * A number must have the same digits. If there is none, the integer stays text, and the engine reports a malformed result with its place.
 */
import { type Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { StandardSchemaV1 } from "effect/StandardSchema"

const exactForms: ReadonlyArray<(integer: bigint) => unknown> = [ExactJson.toJson, String, (integer) => integer]

const lastForm = (integer: bigint): unknown => ExactJson.toNumber(integer) ?? String(integer)

const keyOf = (path: ReadonlyArray<PropertyKey>): string => path.map((key) => `\0${String(key)}`).join("")

const standardOf = (schema: Tool.AnySchema): StandardSchemaV1 =>
  Schema.isSchema(schema)
    ? Schema.toStandardSchemaV1(Schema.toCodecJson(schema as Schema.Codec<unknown>))
    : (schema as StandardSchemaV1)

/** The places of the issues. The engine reports a schema that throws or is asynchronous. */
const refusedBy = (schema: Tool.AnySchema, json: unknown): ReadonlySet<string> => {
  const result = Result.getOrUndefined(Result.try(() => standardOf(schema)["~standard"].validate(json)))
  if (result instanceof Promise) result.catch(() => {})
  const issues = result instanceof Promise ? [] : (result?.issues ?? [])
  return new Set(issues.map(({ path = [] }) => keyOf(path.map((key) => (typeof key === "object" ? key.key : key)))))
}

/** A union reports its issue at its own place, above the integer. */
const isAtOrBelow = (places: ReadonlySet<string>, path: ExactJson.Path): boolean =>
  places.has("") || path.some((_, i) => places.has(keyOf(path.slice(0, i + 1))))

export const fitIntegers = (exact: ExactJson.Value, schema: Tool.AnySchema | undefined): unknown => {
  const refusals: Array<ReadonlySet<string>> = []
  for (;;) {
    const json = ExactJson.map(exact, (leaf, path) => {
      if (typeof leaf !== "bigint") return leaf
      const refused = refusals.filter((places) => isAtOrBelow(places, path())).length
      return (exactForms[refused] ?? lastForm)(leaf)
    })
    if (schema === undefined) return json
    // a schema need not run twice for an answer without long integers
    if (refusals.length === 0 && json === exact) return json
    const refused = refusedBy(schema, json)
    if (refused.size === 0) return json
    // a schema that stops at its first issue may never be satisfied place by place
    if (refusals.length === exactForms.length)
      return ExactJson.map(exact, (leaf) => (typeof leaf === "bigint" ? lastForm(leaf) : leaf))
    refusals.push(refused)
  }
}
