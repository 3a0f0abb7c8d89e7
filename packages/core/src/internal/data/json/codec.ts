/**
 * Schemas of what goes into a tool and what comes out: Effect schemas and Standard Schemas (zod and others) encode and decode in the same way.
 *
 * A **mask** hides the secrets of an encoded value, which are the parts whose schema is `Schema.Redacted`.
 */
import * as Cause from "effect/Cause"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as AST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import * as Parser from "effect/SchemaParser"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import { isSecret, representationOf } from "../effectPrivate.ts"
import { describe } from "../../../CallError.ts"
import { toJsonPointer, sanitizeWhole, readStringField } from "./json.ts"

/**
 * An Effect schema, or a Standard Schema from zod or another library.
 *
 * @since 0.1.0
 */
export type AnySchema = Schema.ConstraintCodec<any, any> | StandardSchemaV1<any, any>

/**
 * The type that a planner passes for a schema.
 *
 * @since 0.1.0
 */
export type Input<S> =
  S extends Schema.ConstraintCodec<infer T, any> ? T : S extends StandardSchemaV1<infer I, any> ? I : never

/**
 * The type that a handler receives or returns for a schema.
 *
 * @since 0.1.0
 */
export type Value<S> =
  S extends Schema.ConstraintCodec<infer T, any> ? T : S extends StandardSchemaV1<any, infer O> ? O : never

/** A problem that a schema finds in a value. */
export interface Issue {
  /** JSON Pointer into the value. */
  readonly pointer: string
  /** The first token of the pointer. */
  readonly key: PropertyKey | undefined
  readonly message: string
}

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/** Replaces some messages of Effect schemas with plainer ones. */
const plainerMessages = new Map([
  ['Expected "Infinity" | "-Infinity" | "NaN"', "Expected a finite number"],
  ["Expected JSON value", "Expected JSON value: use plain data, or a schema that encodes it, such as Schema.Class"],
  ["Expected no excess property", "Unknown key"]
])

const toIssues = (failure: StandardSchemaV1.FailureResult): ReadonlyArray<Issue> =>
  failure.issues.map(({ message, path = [] }) => {
    const tokens = path.map((token) => (typeof token === "object" ? token.key : token))
    return { message: plainerMessages.get(message) ?? message, pointer: toJsonPointer(tokens), key: tokens[0] }
  })

export const issuesOfSchemaError = (error: Schema.SchemaError): ReadonlyArray<Issue> =>
  toIssues(formatIssue(error.issue))

export type Checked<A> = Result.Result<A, ReadonlyArray<Pick<Issue, "pointer" | "message">>>

export const describeIssues = (issues: ReadonlyArray<Pick<Issue, "pointer" | "message">>): string =>
  issues.map(({ message, pointer }) => (pointer === "" ? message : `${pointer}: ${message}`)).join("; ")

/** The engine calls these functions in the middle of a change of state, so they must not throw. Only `jsonSchema` and `expand` are exempt. */
export interface Codec {
  /** Whether this is a Standard Schema, which cannot turn its output back into its input. */
  readonly isStandardSchema: boolean
  /** From JSON to the value. */
  readonly decode: (encoded: unknown) => Checked<unknown>
  /** Decodes, and refuses keys that the schema does not name, so that a misspelt optional parameter is noticed. */
  readonly decodeExactly: (encoded: unknown) => Checked<unknown>
  /** From the value to JSON; also checks it. */
  readonly encode: (value: unknown) => Checked<unknown>
  /** The JSON Schema of the encoded side, if there is one. */
  readonly jsonSchema: () => object | undefined
  /** Hides the secrets of an encoded value, or the whole value if the schema throws. */
  readonly mask: Mask
  /** Builds the suspended parts of the schema now, and throws if one has no JSON form. */
  readonly expand?: () => void
}

/** Encoded data, and what people may see of it. */
export interface Encoded {
  readonly json: unknown
  /** Absent if there are no secrets. */
  readonly shown?: unknown
}

export const maskedJsonOf = ({ json, shown }: Encoded): unknown => shown ?? json

const noMask: Mask = (json) => json

export const withMaskedCopy = (mask: Mask, json: unknown): Encoded => {
  const shown = mask(json)
  return shown === json ? { json } : { json, shown }
}

/** Accepts any value, unchecked. */
const uncheckedCodec: Codec = {
  isStandardSchema: false,
  decode: Result.succeed,
  decodeExactly: Result.succeed,
  encode: Result.succeed,
  jsonSchema: () => ({}),
  mask: noMask
}

const schemaDefectPrefix = "the schema cannot be applied: "

/** The issue for a schema that throws, is asynchronous, or needs a service. */
const schemaDefectIssue = (defect: unknown): Checked<never> => {
  const innerCause = Result.try(() => {
    const { cause } = defect as Error
    return Cause.isCause(cause) ? Cause.squash(cause) : cause
  })
  const why = readStringField(Result.getOrUndefined(innerCause), "message") ?? describe(defect)
  return Result.fail([{ pointer: "", message: schemaDefectPrefix + why }])
}

/** Returns the message if the schema itself failed, as opposed to refusing the value. */
export const findSchemaDefect = (checked: Checked<unknown>): string | undefined =>
  Result.isFailure(checked)
    ? checked.failure.find(({ message }) => message.startsWith(schemaDefectPrefix))?.message
    : undefined

const fromEffectSchema = (schema: Schema.ConstraintCodec<unknown>): Codec => {
  if (schema === Schema.Unknown || schema === Schema.Any) return uncheckedCodec
  const codec = Schema.toCodecJson(schema as Schema.Codec<unknown>)
  const checkWith =
    (parse: (input: unknown, options?: AST.ParseOptions) => Result.Result<unknown, SchemaIssue.Issue>) =>
    (input: unknown): Checked<unknown> => {
      try {
        // collecting all faults is slower, so only a value that has one pays for it
        const quickResult = parse(input)
        const result = Result.isSuccess(quickResult) ? quickResult : parse(input, { errors: "all" })
        return Result.isSuccess(result)
          ? (result as Result.Result<unknown>)
          : Result.fail(toIssues(formatIssue(result.failure)))
      } catch (defect) {
        return schemaDefectIssue(defect)
      }
    }
  let mask: Mask | undefined
  let parts: ReadonlySet<AST.AST> | "endless" | undefined
  const expand = () => (parts ??= listSchemaParts(codec.ast))
  return {
    expand,
    isStandardSchema: false,
    decode: checkWith(Parser.decodeUnknownResult(codec)),
    decodeExactly: checkWith(Parser.decodeUnknownResult(codec, { onExcessProperty: "error" })),
    encode: checkWith(Parser.encodeUnknownResult(codec)),
    jsonSchema: () => {
      const { definitions, schema: root } = Schema.toJsonSchemaDocument(codec)
      return Object.keys(definitions).length === 0 ? root : { ...root, $defs: definitions }
    },
    mask: (json) => {
      try {
        return (mask ??= mayHaveSecrets(expand()) ? buildMask(codec.ast) : noMask)(json)
      } catch (defect) {
        // Masking also expands suspended schemas that the value did not reach, and those may throw. Then hide
        // everything.
        return `<redacted, because ${schemaDefectPrefix}${describe(defect)}>`
      }
    }
  }
}

const asyncSchemaIssue: Checked<never> = Result.fail([
  { pointer: "", message: "the schema validates asynchronously: do that inside the tool instead" }
])

const fromStandardSchema = (schema: StandardSchemaV1): Codec => {
  const standard = schema["~standard"]
  const validate = (input: unknown): Checked<unknown> => {
    try {
      const result = standard.validate(input)
      if (result instanceof Promise) {
        result.catch(() => {})
        return asyncSchemaIssue
      }
      return result.issues ? Result.fail(toIssues(result)) : Result.succeed(result.value)
    } catch (defect) {
      return schemaDefectIssue(defect)
    }
  }
  return {
    isStandardSchema: true,
    decode: validate,
    decodeExactly: validate,
    // A Standard Schema has no encoder. So validate the value, and use it as its own JSON.
    encode: (value) => Result.map(validate(value), () => value),
    jsonSchema: () => {
      const { jsonSchema } = standard as { jsonSchema?: { input: (options: { target: string }) => object } }
      try {
        return jsonSchema?.input({ target: "draft-2020-12" })
      } catch {
        // JSON Schema cannot describe every value, such as a date
        return undefined
      }
    },
    mask: noMask
  }
}

export const isEffectSchema = (schema: object): schema is Schema.ConstraintCodec<unknown> => Schema.isSchema(schema)

const cache = new WeakMap<object, Codec>()

/** Saves the lookup in the `WeakMap`, because most calls use the same tool as the call before. */
let lastUsed: { readonly schema: object; readonly codec: Codec } | undefined

const getOrMakeCodec = (schema: Schema.ConstraintCodec<unknown> | StandardSchemaV1): Codec => {
  if (lastUsed?.schema === schema) return lastUsed.codec
  let codec = cache.get(schema)
  if (codec === undefined) {
    codec = isEffectSchema(schema) ? fromEffectSchema(schema) : fromStandardSchema(schema)
    cache.set(schema, codec)
  }
  lastUsed = { schema, codec }
  return codec
}

/** Returns the codec of a schema, which is made once. Throws if any part of the schema has no JSON form. */
export const compileOrThrow: typeof getOrMakeCodec = (schema) => {
  const codec = getOrMakeCodec(schema)
  codec.expand?.()
  return codec
}

/** Like {@link compileOrThrow}, for code that must not throw. If the schema has no JSON form, its codec refuses every value. */
export const of: typeof compileOrThrow = (schema) => {
  try {
    return getOrMakeCodec(schema)
  } catch (defect) {
    const refuse = () => schemaDefectIssue(defect)
    return { ...uncheckedCodec, decode: refuse, decodeExactly: refuse, encode: refuse, jsonSchema: () => undefined }
  }
}

/**
 * Turns the stored JSON of a result into its value. A Standard Schema has been applied already, so we apply it again
 * only if that changes nothing but types, as when text becomes a `Date`.
 */
export const restoreResult = (schema: AnySchema, json: unknown): Checked<unknown> => {
  const { decode, isStandardSchema } = of(schema)
  const decoded = decode(json)
  if (!isStandardSchema) return decoded
  const hasSameJson = Result.isSuccess(decoded) && toJsonText(decoded.success) === toJsonText(json)
  return hasSameJson ? decoded : Result.succeed(json)
}

const toJsonText = (value: unknown): string => JSON.stringify(sanitizeWhole(value))

// ---- secrets

/** Returns the same data if it has no secrets. */
export type Mask = (json: unknown) => unknown

/** Builds the mask for a schema that encodes to JSON, with one mask for each distinct part. */
const buildMask = (codec: AST.AST, testOfMember = makeMemberTest): Mask => {
  const masks = new Map<AST.AST, Mask>()
  const maskFor = (ast: AST.AST): Mask => {
    if (!masks.has(ast)) masks.set(ast, makeMaskOfNode(ast, maskFor, testOfMember))
    return masks.get(ast)!
  }
  return maskFor(codec)
}

/** Masks a value that its schema has rejected. An invalid secret fits no member of its union, so every member masks it. */
export const maskInvalidValue = (schema: AnySchema, json: unknown): unknown => {
  if (!isEffectSchema(schema)) return json
  const mask = () => buildMask(Schema.toCodecJson(schema as Schema.Codec<unknown>).ast, () => () => true)(json)
  return Result.getOrElse(Result.try(mask), () => "<redacted>")
}

const makeMaskOfNode = (ast: AST.AST, maskFor: (ast: AST.AST) => Mask, testOfMember: typeof makeMemberTest): Mask => {
  const hideWhole = () => redactedText(ast)
  if (isSecret(ast)) return hideWhole
  if (ast.encoding !== undefined) {
    const { to } = ast.encoding.at(-1)!
    // If the encoded side has fewer secrets than an earlier stage, a transformation may have put one anywhere. Then
    // hide the whole value.
    const maxSecretCount = Math.max(countSecrets(ast), ...ast.encoding.map((link) => countSecrets(link.to)))
    return maxSecretCount > countSecrets(to) ? hideWhole : maskFor(to)
  }
  switch (ast._tag) {
    case "Suspend":
      return (json) => maskFor(ast.thunk())(json)
    case "Union": {
      const members = ast.types.map((type) => ({ accepts: testOfMember(type), mask: maskFor(type) }))
      return (json) => members.reduce((masked, { accepts, mask }) => (accepts(json) ? mask(masked) : masked), json)
    }
    case "Arrays": {
      const elementMasks = ast.elements.map(maskFor)
      const [restMask, ...trailingMasks] = ast.rest.map(maskFor)
      return (json) => {
        if (!Array.isArray(json)) return json
        const trailingStart = json.length - trailingMasks.length
        return keepIfUnchanged(
          json,
          json.map((item, i) =>
            (elementMasks[i] ?? (i < trailingStart ? restMask : trailingMasks[i - trailingStart]) ?? noMask)(item)
          )
        )
      }
    }
    case "Objects": {
      const masksByProperty = new Map(ast.propertySignatures.map(({ name, type }) => [name, maskFor(type)]))
      const indexSignatureMasks = ast.indexSignatures.map(({ type }) => maskFor(type))
      const maskAt = (key: string, value: unknown): unknown =>
        masksByProperty.get(key)?.(value) ?? indexSignatureMasks.reduce((masked, mask) => mask(masked), value)
      return (json) =>
        typeof json === "object" && json !== null
          ? keepIfUnchanged(
              json,
              Object.fromEntries(Object.entries(json).map(([key, value]) => [key, maskAt(key, value)]))
            )
          : json
    }
    default:
      return countSecrets(ast) > 0 ? hideWhole : noMask
  }
}

/**
 * Returns a test of whether a value may belong to a member of a union. Unlike a parser, a mask tries every member. So a
 * predicate may get a value that it was not written for, and throw. That counts as a match.
 */
const makeMemberTest = (member: AST.AST): ((json: unknown) => boolean) => {
  const is = Schema.is(Schema.make(AST.toEncoded(member)))
  return (json) =>
    Result.getOrElse(
      Result.try(() => is(json)),
      () => true
    )
}

/** The same object as before, if nothing in it has changed. */
const keepIfUnchanged = <T extends object>(before: T, after: T): T =>
  Object.entries(after).some(([key, value]) => value !== before[key as keyof T]) ? after : before

/** The text that `Redacted` itself prints in place of its value. */
const redactedText = (ast: AST.AST): string => {
  const label = representationOf(ast)?.payload?.label
  return label === undefined ? "<redacted>" : `<redacted:${label}>`
}

const childrenOf = (ast: AST.AST): ReadonlyArray<AST.AST> => {
  switch (ast._tag) {
    case "Declaration":
      return ast.typeParameters
    case "Suspend":
      return [ast.thunk()]
    case "Union":
      return ast.types
    case "Arrays":
      return [...ast.elements, ...ast.rest]
    case "Objects":
      return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    default:
      return []
  }
}

/** How many parts of the decoded value are secret. A recursive schema counts once. */
const countSecrets = (ast: AST.AST, ancestors: ReadonlyArray<AST.AST> = []): number => {
  if (isSecret(ast)) return 1
  if (ancestors.includes(ast)) return 0
  const path = [...ancestors, ast]
  return childrenOf(ast).reduce((count, child) => count + countSecrets(child, path), 0)
}

/** Whether a transformation of this schema turns a secret into a plain value. */
export const revealsSecrets = (schema: AST.AST): boolean => {
  const reveals = (ast: AST.AST) => ast.encoding?.some(({ to }) => countSecrets(to) > countSecrets(ast)) === true
  const parts = Result.getOrElse(
    Result.try(() => listSchemaParts(schema)),
    () => "endless" as const
  )
  return parts === "endless" || [...parts].some(reveals)
}

/**
 * A generic schema may create a new schema at every level, without end. Past this limit we assume that it has secrets,
 * and the mask goes only as deep as the value.
 */
const maxSuspendedSchemas = 2_000

/** Whether any part of a schema is `Redacted`. Call it only for a schema that has compiled. */
export const hasRedactedPart = (schema: AnySchema): boolean =>
  isEffectSchema(schema) && mayHaveSecrets(listSchemaParts(schema.ast))

const mayHaveSecrets = (parts: ReadonlySet<AST.AST> | "endless"): boolean =>
  parts === "endless" || [...parts].some(isSecret)

/**
 * Returns every schema inside a schema, on both sides of its transformations, or `"endless"` after
 * `maxSuspendedSchemas`.
 */
export const listSchemaParts = (codec: AST.AST): ReadonlySet<AST.AST> | "endless" => {
  const seen = new Set([codec])
  let suspendedCount = 0
  for (const ast of seen) {
    if (ast._tag === "Suspend" && ++suspendedCount > maxSuspendedSchemas) return "endless"
    const keys = ast._tag === "Objects" ? ast.indexSignatures.map(({ parameter }) => parameter) : []
    for (const child of [...childrenOf(ast), ...keys, ...(ast.encoding ?? []).map(({ to }) => to)]) seen.add(child)
  }
  return seen
}
