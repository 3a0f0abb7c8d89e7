/**
 * JSON Schemas for the **strict mode** of language models. In strict mode the provider makes sure that what the model
 * writes matches the schema, but accepts only a small part of JSON Schema: every property is required, and an optional
 * one may be `null`.
 *
 * {@link make} translates the schemas of plans and of parameters, and reads back what the model wrote. `Agent.run` does
 * this by itself; use this module in a loop of your own.
 *
 * @since 0.1.0
 */
import { ExactJson, PlanDocument, type Tool } from "@toolscope/core"
import { withoutNulls } from "./internal/strict/read.ts"
import { isRecord, type JsonSchema, toStrict } from "./internal/strict/write.ts"

/**
 * Strict schemas for a list of tools, and the way back.
 *
 * @since 0.1.0
 */
export interface StrictSchema {
  /** JSON Schema of a plan document. Parameters that strict mode cannot express are written as JSON text. */
  readonly plan: object
  /**
   * JSON Schema of the parameters of a tool; `undefined` if strict mode cannot express them: records with arbitrary
   * keys, tuples, any value.
   */
  readonly parameters: (tool: string) => object | undefined
  /**
   * Turns what the model wrote into a plan document for `PlanDocument.decode`: removes each `null` that stands for
   * something absent, and parses parameters that are text. Every part keeps its place, so the pointers of faults fit
   * what the model wrote.
   */
  readonly readPlan: (json: unknown) => unknown
  /** Does the same for the parameters of a tool. */
  readonly readParameters: (tool: string, json: unknown) => unknown
}

type Definitions = { readonly [name: string]: JsonSchema }

const prefix = "#/$defs/"

/**
 * Makes the schemas for these tools.
 *
 * @example
 * ```ts
 * import { StrictSchema } from "@toolscope/agent"
 * import { Contract, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const Look = Tool.make("look", {
 *   parameters: Schema.Struct({ at: Schema.String, near: Schema.optionalKey(Schema.String) }),
 *   contract: Contract.readOnly,
 *   handler: ({ at, near = "anything" }) => Effect.succeed(`${at}, near ${near}`)
 * })
 * const strict = StrictSchema.make([Look])
 * console.log((strict.parameters("look") as any).required) // => [ 'at', 'near' ]
 * console.log(strict.readParameters("look", { at: "the door", near: null })) // => { at: 'the door' }
 * ```
 *
 * @since 0.1.0
 */
export const make = (tools: ReadonlyArray<Tool.Any>): StrictSchema => {
  const document = PlanDocument.jsonSchemaOf(tools, { author: "model" }) as JsonSchema & { readonly $defs: Definitions }
  const { $defs } = document
  const names = namesIn($defs)
  const translated = new Map([...names].map(([tool, name]) => [tool, translate(partsOf($defs, name), name)]))

  const readParameters = (tool: string, json: unknown): unknown => {
    const name = names.get(tool)
    if (name === undefined) return json
    if (typeof json === "string" && translated.get(tool) === undefined) {
      try {
        return ExactJson.parse(json)
      } catch {
        return json
      }
    }
    return withoutNulls(json, [$defs[name]], (ref) => $defs[ref.slice(prefix.length)])
  }

  return {
    plan: planOf(document, names, translated),
    parameters: (tool) => {
      const parts = translated.get(tool)
      if (parts === undefined) return undefined
      return { ...parts[names.get(tool)!], ...referred(parts) }
    },
    readPlan: (json) => readPlan(json, readParameters),
    readParameters
  }
}

/** The name of the parameters of each tool among the definitions. */
const namesIn = ($defs: Definitions): ReadonlyMap<string, string> => {
  const names = new Map<string, string>()
  for (const { properties } of $defs.Node!.anyOf as ReadonlyArray<{ readonly properties: Definitions }>) {
    const { call, params } = properties
    if (call !== undefined && params !== undefined)
      names.set((call.enum as ReadonlyArray<string>)[0]!, (params.$ref as string).slice(prefix.length))
  }
  return names
}

const refsIn = (json: unknown): ReadonlyArray<string> => {
  if (Array.isArray(json)) return json.flatMap(refsIn)
  if (!isRecord(json)) return []
  return [...(typeof json.$ref === "string" ? [json.$ref] : []), ...Object.values(json).flatMap(refsIn)]
}

/** The definition of this name, and those that it refers to. */
const partsOf = ($defs: Definitions, name: string): Definitions => {
  const parts = new Map<string, JsonSchema>()
  const pending = [name]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const part = $defs[next]
    if (part === undefined || parts.has(next)) continue
    parts.set(next, part)
    pending.push(...refsIn(part).map((ref) => ref.slice(prefix.length).split("/")[0]!))
  }
  return Object.fromEntries(parts)
}

/** The parts that others refer to, as definitions beside a schema. */
const referred = (parts: Definitions): { readonly $defs?: Definitions } => {
  const names = new Set(refsIn(parts).map((ref) => ref.slice(prefix.length).split("/")[0]))
  const entries = Object.entries(parts).filter(([name]) => names.has(name))
  return entries.length === 0 ? {} : { $defs: Object.fromEntries(entries) }
}

/** `undefined` if one of the parts cannot be translated, or refers to something that is no part. */
const translate = (parts: Definitions, name: string): Definitions | undefined => {
  const made = Object.entries(parts).flatMap(([key, part]) => {
    const strict = toStrict(part)
    return strict === undefined ? [] : [[key, strict] as const]
  })
  const strict = Object.fromEntries(made)
  const isComplete =
    made.length === Object.keys(parts).length &&
    refsIn(strict).every((ref) => Object.hasOwn(strict, ref.slice(prefix.length)))
  // Strict mode refuses parameters that are no object.
  return isComplete && strict[name]?.type === "object" ? strict : undefined
}

const planOf = (
  document: JsonSchema & { readonly $defs: Definitions },
  names: ReadonlyMap<string, string>,
  translated: ReadonlyMap<string, Definitions | undefined>
): object => {
  const { $defs } = document
  const ofTools = new Set([...names.values()].flatMap((name) => Object.keys(partsOf($defs, name))))
  const definitions: Record<string, unknown> = {}
  for (const [name, schema] of Object.entries($defs)) if (!ofTools.has(name)) definitions[name] = toStrict(schema)
  for (const [tool, name] of names)
    Object.assign(definitions, translated.get(tool) ?? { [name]: asText(partsOf($defs, name), name) })
  return { ...toStrict(document), $defs: definitions }
}

const asText = (parts: Definitions, name: string): JsonSchema => {
  const { description = "", ...schema } = parts[name]!
  const whole = JSON.stringify({ ...schema, ...referred(parts) })
  const text = `The parameters as JSON text. It must match this JSON Schema: ${whole}`
  return { type: "string", description: `${String(description)} ${text}`.trimStart() }
}

const readPlan = (json: unknown, readParameters: StrictSchema["readParameters"]): unknown => {
  if (!isRecord(json)) return json
  const document = present(json)
  if (isRecord(document.budget)) document.budget = present(document.budget)
  // a budget without limits must not count as a setting, or it would conflict with the budget of the application
  if (isRecord(document.budget) && Object.keys(document.budget).length === 0) delete document.budget
  // A list instead of recursion: a model may nest as deeply as it likes.
  const pending: Array<{ readonly parent: Record<string, unknown>; readonly key: string }> = [
    { parent: document, key: "plan" }
  ]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { key, parent } = next
    const written = parent[key]
    if (!isRecord(written)) continue
    const node = present(written)
    parent[key] = node
    if (typeof node.call === "string" && "params" in node) node.params = readParameters(node.call, node.params)
    for (const key of ["all", "of", "firstSuccess", "advisory", "settled", "atomic"]) {
      const inner = node[key]
      if (Array.isArray(inner)) {
        const children = [...(inner as ReadonlyArray<unknown>)]
        node[key] = children
        children.forEach((_, i) => pending.push({ parent: children as never, key: String(i) }))
      } else if (isRecord(inner)) pending.push({ parent: node, key })
    }
  }
  return document
}

/** No key of the plan format may be `null`. */
const present = (json: { readonly [key: string]: unknown }): Record<string, unknown> =>
  Object.fromEntries(Object.entries(json).filter(([, value]) => value !== null))
