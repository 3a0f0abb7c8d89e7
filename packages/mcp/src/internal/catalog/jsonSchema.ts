/**
 * Turns a server's JSON Schema into a Standard Schema, so that parameters are checked before anything starts.
 *
 * An unusable schema, such as one with references to other documents, accepts nothing and says why. So one broken tool affects neither its server nor
 * other tools. Each check has a time limit, because foreign patterns and references can take forever.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { Ajv, type AnySchema, type ErrorObject, type ValidateFunction } from "ajv"
import { Ajv2020 } from "ajv/dist/2020.js"
import * as JsonPointer from "effect/JsonPointer"
import * as Record from "effect/Record"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import { within } from "../syncTimeout.ts"
import { rounded } from "../transport/wire.ts"
import { inEitherDialect, regExp } from "./patterns.ts"

const options = {
  strict: false,
  allErrors: true,
  // formats are only annotations, and a foreign schema must not make us log
  validateFormats: false,
  logger: false,
  ownProperties: true,
  addUsedSchema: false
} as const

const makers = [
  () => new Ajv2020(options),
  () => new Ajv2020({ ...options, unicodeRegExp: false }),
  () => new Ajv(options),
  () => new Ajv({ ...options, unicodeRegExp: false }),
  () => new Ajv2020({ ...options, code: { regExp } }),
  () => new Ajv({ ...options, code: { regExp } })
]

/** The places of the makers to try, in order. Drafts before 2020-12 write tuples differently. */
interface Reader {
  readonly ofAnyDraft: ReadonlyArray<number>
  readonly ofOldDraft: ReadonlyArray<number>
}

/** A host knows only JavaScript's patterns, many of which are not valid Unicode patterns. */
const asHost: Reader = { ofAnyDraft: [0, 1, 2, 3], ofOldDraft: [2, 3] }
const asClient: Reader = { ofAnyDraft: [4, 5], ofOldDraft: [5] }

/** Allows for rounding: Ajv's own keyword says that 19.99 is no multiple of 0.01. */
const withDecimals = (ajv: Ajv | Ajv2020) => {
  ajv.removeKeyword("multipleOf").addKeyword({
    keyword: "multipleOf",
    type: "number",
    errors: false,
    error: { message: ({ schema }) => `must be multiple of ${String(schema)}` },
    validate: (step: number, value: number) => {
      if (Number.isSafeInteger(step) && Number.isSafeInteger(value)) return value % step === 0
      const times = Math.abs(value / step)
      return Math.abs(times - Math.round(times)) <= times * 4 * Number.EPSILON
    }
  })
  return ajv
}

const instances: Array<Ajv | Ajv2020 | undefined> = []

const maxIssues = 50
/** Milliseconds for which one check may block the event loop. */
const maxMillis = 2_000
const tooLong = `checking takes more than ${maxMillis} ms`

/** Keywords whose check can take forever. For all others the time grows with the size of the value. */
const mayTakeLong = /"(?:pattern|patternProperties|uniqueItems|\$ref|\$dynamicRef|\$recursiveRef)":/

const compile = (schema: object): ValidateFunction | string => {
  let compiled = compileAsItIs(schema)
  try {
    // references may need the ids, so drop them only as a last resort
    for (const keepsIds of [true, false]) {
      if (typeof compiled !== "string" || compiled === tooLong) break
      const { $id: _, ...anonymous } = schema as Record<string, unknown>
      compiled = compileAsItIs(modernised(keepsIds ? schema : anonymous, keepsIds) as object)
    }
  } catch {
    // nested too deeply
  }
  return compiled
}

/** Keywords whose values are data, which a repair must not change. */
const holdsData = /^(?:const|enum|default|examples)$/
/** Keywords whose values map names to schemas. Such a name may look like a keyword. */
const holdsNames = /^(?:properties|patternProperties|dependencies|dependentSchemas|definitions|\$defs)$/

/** Rewrites the keywords of draft 4 and OpenAPI 3.0 that Ajv refuses. */
const modernised = (value: unknown, keepsIds: boolean): unknown => {
  if (Array.isArray(value)) return value.map((one) => modernised(one, keepsIds))
  if (!isSchema(value)) return value
  const schema = Record.map(value as Record<string, unknown>, (one, key) => {
    if (holdsData.test(key)) return one
    if (!holdsNames.test(key) || !isSchema(one)) return modernised(one, keepsIds)
    return Record.map(one as Record<string, unknown>, (named) => modernised(named, keepsIds))
  })
  for (const [flag, bound] of Object.entries({ exclusiveMinimum: "minimum", exclusiveMaximum: "maximum" }))
    if (typeof schema[flag] === "boolean") schema[flag] = schema[flag] ? schema[bound] : undefined
  if (typeof schema.id === "string") {
    if (keepsIds) schema.$id ??= schema.id
    delete schema.id
  }
  // with `$async`, Ajv would return a promise that nobody awaits
  delete schema.$async
  const { nullable, ...rest } = schema
  if (typeof nullable !== "boolean" || "type" in schema) return schema
  return nullable ? { anyOf: [rest, { type: "null" }] } : rest
}

const compileAsItIs = (schema: object, { ofAnyDraft, ofOldDraft } = asClient): ValidateFunction | string => {
  if ("$async" in schema) return "it is asynchronous"
  const { $schema, ...rest } = schema as Record<string, unknown>
  // without an id, Ajv cannot resolve a reference to the root
  const bare = { $id: "https://tool.invalid/", ...rest }
  const old = typeof $schema === "string" && /draft-0\d/.test($schema)
  let reason = ""
  for (const i of old ? ofOldDraft : ofAnyDraft) {
    try {
      const compiled = within(maxMillis, () => {
        const ajv = instances[i] ?? withDecimals(makers[i]!())
        // An interruption may break the instance. It also skips `finally`, so that nobody gets this instance again.
        instances[i] = undefined
        try {
          // a recursive schema may refer to itself by its id
          if ("$id" in schema) ajv.addSchema(bare)
          return ajv.compile(bare as AnySchema)
        } finally {
          // otherwise the ids inside this schema would capture the references of the next one
          ajv.removeSchema()
          instances[i] = ajv
        }
      })
      return compiled ?? tooLong
    } catch (error) {
      reason ||= error instanceof Error ? error.message : String(error)
    }
  }
  return reason
}

/**
 * Lets parameters be absent that are required but have a default. Schemas that are generated from code require them all the same, and clients leave them
 * out.
 */
export const withOptionalDefaults = <S>(schema: S): S => {
  if (Array.isArray(schema)) return schema.map(withOptionalDefaults) as S
  if (!isSchema(schema)) return schema
  const relaxed = Object.entries(schema).map(([key, value]: [string, unknown]) => {
    if (["items", "allOf", "anyOf"].includes(key)) return [key, withOptionalDefaults(value)]
    if (key === "required" && Array.isArray(value)) {
      return [key, value.filter((name: string) => !hasDefault((schema as Schema).properties?.[name]))]
    }
    const hasSchemas =
      key === "properties" || (["$defs", "definitions"].includes(key) && !negates.test(ExactJson.stringify(schema)))
    if (!hasSchemas || !isSchema(value) || Array.isArray(value)) return [key, value]
    return [key, Object.fromEntries(Object.entries(value).map(([name, one]) => [name, withOptionalDefaults(one)]))]
  })
  return Object.fromEntries(relaxed) as S
}

/** Below these keywords, a reference to a more lenient definition could refuse a valid value. */
const negates = /"(?:oneOf|not|if)":/

/** Looks through a choice between one schema and `null`, and through a reference to a definition. */
const targetOf = (schema: Schema, root: Schema): Schema => {
  const choices = [schema.anyOf ?? schema.allOf]
    .flat()
    .filter((one) => isSchema(one) && (one as Schema).type !== "null")
  const chosen = choices.length === 1 ? (choices[0] as Schema) : schema
  const [, name = ""] = /^#\/(?:\$defs|definitions)\/(.+)$/.exec(chosen.$ref ?? "") ?? []
  return { ...(root.$defs ?? root.definitions)?.[name], ...chosen, ...schema }
}

/** Fills in the defaults of properties that the server requires, because it may check the parameters itself. */
export const withDefaults = (schema: object, value: unknown, root = schema): unknown => {
  const { items, properties, required } = targetOf(schema, root)
  if (Array.isArray(value) && isSchema(items)) return value.map((one) => withDefaults(items, one, root))
  if (!isSchema(value) || Array.isArray(value) || typeof properties !== "object" || properties === null) return value
  const names = Array.isArray(required) ? (required as ReadonlyArray<string>) : []
  const missing = names.filter((name) => !Object.hasOwn(value, name) && hasDefault(properties[name]))
  return Object.fromEntries([
    ...Object.entries(value).map(([name, one]) => {
      const property = Object.hasOwn(properties, name) ? properties[name] : undefined
      return [name, isSchema(property) ? withDefaults(property, one, root) : one]
    }),
    ...missing.map((name) => [name, (properties[name] as { readonly default: unknown }).default])
  ]) as object
}

interface Schema {
  readonly properties?: { readonly [name: string]: unknown } | null
  readonly required?: unknown
  readonly type?: unknown
  readonly items?: unknown
  readonly allOf?: unknown
  readonly anyOf?: unknown
  readonly $ref?: string
  readonly $defs?: { readonly [name: string]: Schema }
  readonly definitions?: { readonly [name: string]: Schema }
}

const isSchema = (u: unknown): u is object => typeof u === "object" && u !== null

const hasDefault = (schema: unknown): boolean => isSchema(schema) && "default" in schema

/** Does the schema compile? */
export const isUsable = (schema: object): boolean => typeof compile(schema) !== "string"

/** Does the schema compile without our repairs? Hosts compile what the gateway lists, and one failure hides all tools. */
export const isPortable = (schema: object): boolean => typeof compileAsItIs(schema, asHost) !== "string"

/** `absent`: the message for `undefined`, which JSON Schema cannot describe. `shown`: the schema as people and models see it. */
export const fromJsonSchema = (
  schema: object,
  absent: string,
  shown: object = schema
): StandardSchemaV1<unknown, unknown> => {
  let compiled: ValidateFunction | string | undefined
  let text = ""
  let isBounded = true
  const validate = (value: unknown): StandardSchemaV1.Result<unknown> => {
    if (compiled === undefined) {
      compiled = compile(schema)
      if (typeof compiled !== "string") text = JSON.stringify(schema)
      isBounded = mayTakeLong.test(text)
    }
    if (typeof compiled === "string") {
      return { issues: [{ message: `the server's schema for this tool cannot be used: ${compiled}` }] }
    }
    if (value === undefined) return { issues: [{ message: absent }] }
    const millis = isBounded ? maxMillis : undefined
    // Ajv knows no bigints, so it checks the nearest numbers
    const near = rounded(value)
    const check = compiled
    const valid = inEitherDialect(text, () => {
      const ofNear = validityOf(check, near, millis)
      return ofNear === false && near !== value ? validityOf(check, keptApart(value), millis) : ofNear
    })
    if (typeof valid === "string") {
      return { issues: [{ message: `cannot be checked with the server's schema for this tool: ${valid}` }] }
    }
    return valid ? { value } : { issues: (compiled.errors ?? []).slice(0, maxIssues).map(toIssue) }
  }
  const standard = {
    version: 1,
    vendor: "json-schema",
    validate,
    jsonSchema: { input: () => shown, output: () => shown }
  }
  return { "~standard": standard } as never
}

/** Rounds bigints so that different ones stay different, as `uniqueItems` needs. */
const keptApart = (value: unknown): unknown => {
  const numbers = new Map<bigint, number>()
  const lastOf = new Map<number, number>()
  return ExactJson.map(value, (leaf) => {
    if (typeof leaf !== "bigint") return leaf
    if (!numbers.has(leaf)) {
      const last = lastOf.get(Number(leaf))
      const number = last === undefined ? Number(leaf) : last * (1 + Number.EPSILON)
      lastOf.set(Number(leaf), number)
      numbers.set(leaf, number)
    }
    return numbers.get(leaf)
  })
}

/** The schema of a tool's results. A long integer becomes text, as in a report or a log, so that the value is JSON. */
export const ofResults = (schema: object, shown: object): StandardSchemaV1<unknown, unknown> => {
  const absent = "missing structured content, which the output schema of the tool requires"
  const standard = fromJsonSchema(schema, absent, shown)["~standard"]
  const validate = (value: unknown) => {
    const result = standard.validate(value) as StandardSchemaV1.Result<unknown>
    return result.issues ? result : { value: ExactJson.toJson(value) }
  }
  return { "~standard": { ...standard, validate } }
}

const validityOf = (compiled: ValidateFunction, value: unknown, millis: number | undefined): boolean | string => {
  try {
    if (millis === undefined) return compiled(value)
    return within(millis, () => compiled(value)) ?? tooLong
  } catch (error) {
    // such as a stack overflow
    return error instanceof Error ? error.message : String(error)
  }
}

const toIssue = ({ instancePath, keyword, message = "does not match the schema", params }: ErrorObject) => {
  const path = instancePath.split("/").slice(1).map(JsonPointer.unescapeToken)
  const { additionalProperty, allowedValue, allowedValues, unevaluatedProperty } = params as Record<string, unknown>
  const extra = additionalProperty ?? unevaluatedProperty
  // point to the unknown property, not to the object around it
  if (typeof extra === "string") return { message: "unknown property", path: [...path, extra] }
  const allowed = keyword === "enum" ? allowedValues : keyword === "const" ? allowedValue : undefined
  return { message: allowed === undefined ? message : `${message}: ${JSON.stringify(allowed)}`, path }
}
