/**
 * Turns any value into JSON. A tool may return or throw a value that is cyclic, huge, a function, or throws when it is
 * read.
 *
 * A **client's object** is an error or a response of a library such as an HTTP client. It may lead to its request, and
 * so to credentials. We therefore keep only some of its fields (`clients/`).
 *
 * The `sanitize` functions differ in their reader. `sanitize` and `sanitizeError` are for people and models, and
 * truncate a huge value. Those with `Whole` in their name are for a log, and truncate nothing.
 */
import * as Cause from "effect/Cause"
import * as Equal from "effect/Equal"
import * as JsonPointer from "effect/JsonPointer"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Redacted from "effect/Redacted"
import type { Json } from "effect/Schema"
import { describe, isCallError } from "../../../CallError.ts"
import { makeAttachment } from "../attachment.ts"
import { storableError, storableResponse } from "../clients/clientData.ts"
import { readableFields, readablePart, statusAndBody } from "../clients/clientObjects.ts"
import {
  isHttpMessage,
  isClassInstance,
  isLibraryError,
  isResponse,
  listCauses,
  clientMarkKeys
} from "../clients/clientShapes.ts"
import { rememberOriginal } from "../secrets/hiddenFields.ts"
import { isRefusal } from "../refusal.ts"
import { withoutUrlSecrets } from "../secrets/urlSecrets.ts"

/** A walk that truncates stops after so many values. */
const maxValues = 1_000_000

/** Returns `u` as JSON, and describes every part that is not JSON. Never throws. */
export const sanitize = (u: unknown): Json => toJsonValue(u, [], { valuesLeft: maxValues, isShown: true })

/**
 * Whether a `toJSON` decides which fields are shown. That of the data types of Effect (which have `pipe`) is only for
 * inspection, and hides nothing.
 */
const hasCustomToJson = (object: object): boolean =>
  "toJSON" in object && typeof object.toJSON === "function" && !("pipe" in object)

/** Returns {@link sanitize} of a value that holds a client's object or a `toJSON`, which may leave fields out, and `undefined` for any other. */
export const sanitizeIfHidingFields = (u: unknown): Json | undefined => {
  const walk: Walk = { valuesLeft: maxValues, isShown: true }
  const json = toJsonValue(u, [], walk)
  return walk.mayHaveHiddenFields === true ? json : undefined
}

/** Like {@link sanitize}, but truncates nothing and keeps the fields that a `toJSON` omits, because a replay needs the whole value. */
export const sanitizeWhole = (u: unknown): Json => toJsonValue(u, [], { valuesLeft: Infinity })

/** Like {@link sanitizeWhole}, for the stored result of a call: also keeps bytes, and the data of a client's objects. */
export const sanitizeResult = (u: unknown, onBytes: Walk["onBytes"]): Json =>
  toJsonValue(u, [], { valuesLeft: Infinity, onBytes, keepsClientData: true })

/**
 * Like {@link sanitize}, but leaves out a client's objects (`clientObjects.ts`), and never calls `toJSON`. `isEncoded`:
 * a schema has declared the fields of `u`, so they stay.
 */
export const sanitizeError = (u: unknown, isEncoded: boolean = false): Json =>
  toJsonValue(u, [], { valuesLeft: maxValues, isReportedError: true, isInUndeclaredError: !isEncoded })

/** Like {@link sanitizeError}, but keeps the data of a client's objects (`clientData.ts`), which a replay may read. */
export const sanitizeForReplay = (u: unknown): Json =>
  toJsonValue(u, [], { valuesLeft: maxValues, isReportedError: true, isInUndeclaredError: true, keepsClientData: true })

/** Like {@link sanitizeForReplay}, but truncates nothing, because the log stores the result. */
export const sanitizeWholeError = (u: unknown, isEncoded: boolean = false): Json =>
  toJsonValue(u, [], {
    valuesLeft: Infinity,
    isStoredError: true,
    isInUndeclaredError: !isEncoded,
    keepsClientData: true
  })

/** Replaces a client's response or error, for code that writes JSON by itself. Returns any other value as it is. */
export const withoutClient = (u: unknown): unknown => {
  if (isResponse(u)) return statusAndBody(u)
  if (!(u instanceof Error) && !(isRecord(u) && clientMarkKeys.error in u)) return u
  const fields: object = readableFields(u)
  return sanitizeError(fields === u && "toJSON" in u ? (u.toJSON as () => unknown)() : { ...fields })
}

/**
 * Prepares a tool's value for a framework, which writes it as JSON for its model and its page. Replaces a client's
 * objects at any depth, and copies only the containers that hold one.
 */
export const withoutClients = (u: unknown, replacements: Map<object, unknown> = new Map()): unknown => {
  if (typeof u !== "object" || u === null || ArrayBuffer.isView(u)) return u
  if (replacements.has(u)) return replacements.get(u)
  replacements.set(u, u)
  try {
    replacements.set(u, replaceClients(u, replacements))
  } catch {
    // The value throws when it is read. Leave it as it is, because the framework cannot read it either.
  }
  rememberOriginal(replacements.get(u), u)
  return replacements.get(u)
}

const replaceClients = (object: object, replacements: Map<object, unknown>): unknown => {
  if (isResponse(object) || isLibraryError(object)) return withoutClient(object)
  // the application's own error, or a tagged one, may hold a request
  if (object instanceof Error && Object.values(object).some(isRecord) && listCauses(object).some(holdsRequest))
    return sanitizeError(object)
  if (isClassInstance(object) && hasCustomToJson(object) && !(object instanceof Error))
    return replaceClientsBehindToJson(object, replacements)
  const changedFields = Object.entries(object).flatMap(([key, value]) => {
    const reduced = withoutClients(value, replacements)
    return Object.is(reduced, value) ? [] : [[key, reduced] as const]
  })
  if (changedFields.length === 0) return object
  const replaced = Object.fromEntries(changedFields)
  if (Array.isArray(object)) return Object.assign(object.slice(), replaced)
  return Object.setPrototypeOf({ ...object, ...replaced }, Object.getPrototypeOf(object))
}

/** A class with a `toJSON` stays as it is, unless it shows a client's object. LangGraph must recognise its messages and commands. */
const replaceClientsBehindToJson = (object: object, replacements: Map<object, unknown>): unknown => {
  if ("lc_serializable" in object || "lg_name" in object) return object
  const json = (object as { readonly toJSON: () => unknown }).toJSON()
  const reduced = withoutClients(json, replacements)
  return Object.is(reduced, json) ? object : reduced
}

const holdsRequest = (u: unknown): boolean => isRecord(u) && Object.values(u).some(isHttpMessage)

/**
 * How to show the parts of a report when they appear inside an error. Each function applies the schemas of the
 * report's tools, because the fields that they omit may hold credentials.
 */
export const declaredFormEncoders = makeAttachment<object, (part: any) => object>()

/** An error as `encode` shows it, with its name and message. */
export const encodeErrorAsDeclared = (error: unknown, encode: (error: unknown) => unknown): unknown => {
  if (error === undefined || isCallError(error)) return error
  const encoded = encode(error)
  // in this order, because `instanceof` throws for a revoked proxy, which no schema encodes
  return encoded !== error && error instanceof Error && isRecord(encoded)
    ? Object.assign(new Error(error.message), { name: error.name }, encoded)
    : encoded
}

/** The mode and the state of one conversion to JSON. */
interface Walk {
  /** People or a model read the result, so a `toJSON` decides which fields it has. */
  readonly isShown?: true
  /** Set once the walk has met a client's object or a `toJSON`. */
  mayHaveHiddenFields?: true
  /** The value is an error for a report: no `toJSON` is called, and credentials are masked. */
  readonly isReportedError?: true
  /** The value is an error for the log. */
  readonly isStoredError?: true
  /** Keep the plain data of a client's objects, which a replay may read. */
  readonly keepsClientData?: true
  /** Whether the walk is now inside an error whose fields no schema has declared. */
  isInUndeclaredError?: boolean | undefined
  /** The failed fan-outs that this walk has written in full. */
  writtenFanoutErrors?: Set<Error>
  /** How many more values may be visited. */
  valuesLeft: number
  /** Returns the JSON for binary data. Default: a note about its size. */
  readonly onBytes?: ((bytes: ArrayBuffer | ArrayBufferView) => Json) | undefined
}

/** `ancestors` are the objects that contain `u`, by which a cycle is detected. A walk starts with none. */
const toJsonValue = (u: unknown, ancestors: Array<object>, walk: Walk): Json => {
  if (walk.valuesLeft-- <= 0) return "[truncated]"
  switch (typeof u) {
    case "string":
      return (walk.isReportedError ?? walk.isStoredError ?? walk.isInUndeclaredError) ? withoutUrlSecrets(u) : u
    case "boolean":
      return u
    case "number":
      return Number.isFinite(u) ? u : String(u)
    case "bigint":
      return String(u)
    case "undefined":
      return null
    case "symbol":
      return String(u)
    case "object":
      if (u === null) return null
  }
  const object = u as object
  if (ancestors.includes(object)) return "[circular]"
  if (ancestors.length > 1_000) return "[too deep]"
  ancestors.push(object)
  const { isInUndeclaredError } = walk
  try {
    const toDeclaredForm = (walk.isReportedError ?? walk.isStoredError) && declaredFormEncoders.get(object)
    if (toDeclaredForm) return fieldsToJson(toDeclaredForm(object), ancestors, walk)
    if (typeof object === "function") return `[function ${object.name}]`
    if (Array.isArray(object)) return object.map((item) => toJsonValue(item, ancestors, walk))
    if (Redacted.isRedacted(object)) return (object as { readonly toString: () => string }).toString()
    if (object instanceof Date) return Number.isNaN(object.getTime()) ? "Invalid Date" : object.toISOString()
    if (object instanceof Error || clientMarkKeys.error in object) return errorToJson(object as Error, ancestors, walk)
    if (object instanceof Map || object instanceof Set)
      return [...object].map((item) => toJsonValue(item, ancestors, walk))
    if (ArrayBuffer.isView(object) || object instanceof ArrayBuffer)
      return walk.onBytes?.(object) ?? `[${object.byteLength} bytes]`
    if (isResponse(object)) {
      walk.mayHaveHiddenFields = true
      if (walk.keepsClientData) return fieldsToJson(storableResponse(object), ancestors, walk)
      if (isInUndeclaredError !== true) return fieldsToJson(statusAndBody(object), ancestors, walk)
    }
    const readable = isInUndeclaredError === true ? readablePart(object) : object
    if (readable !== object) return fieldsToJson(readable, ancestors, walk)
    const { toJSON } = object as { readonly toJSON?: unknown }
    // an object such as a `URL` has no visible fields
    const isOpaque = typeof toJSON === "function" && Object.keys(object).length === 0 && walk.isReportedError !== true
    if (isOpaque) return toJsonValue(toJSON.call(object), ancestors, walk)
    if (walk.isReportedError) return withoutCredentials(fieldsToJson(object, ancestors, walk))
    if (walk.isShown !== true || !hasCustomToJson(object)) return fieldsToJson(object, ancestors, walk)
    walk.mayHaveHiddenFields = true
    const json = (toJSON as () => unknown).call(object)
    // as in `JSON.stringify`, the `toJSON` of the result is not called
    if (!isRecord(json) || json instanceof Date) return toJsonValue(json, ancestors, walk)
    return fieldsToJson({ ...json, toJSON: undefined }, ancestors, walk)
  } catch (defect) {
    return `[unreadable: ${describe(defect)}]`
  } finally {
    ancestors.pop()
    walk.isInUndeclaredError = isInUndeclaredError
  }
}

const errorToJson = (error: Error, ancestors: Array<object>, walk: Walk): Json => {
  walk.isInUndeclaredError = true
  let fields: object = error
  if (isRepeatedFanoutError(error, walk)) fields = { _tag: "FanoutError" }
  else if (isLibraryError(error)) {
    walk.mayHaveHiddenFields = true
    fields = walk.keepsClientData ? storableError(error) : readableFields(error)
  }
  const json = {
    name: toJsonValue(error.name, ancestors, walk),
    message: toJsonValue(error.message, ancestors, walk),
    ...fieldsToJson(fields, ancestors, walk)
  }
  return walk.isReportedError ? withoutCredentials(json) : json
}

/**
 * Masks the usual credentials in an object with `headers`. A tool may put headers into its own error, and the others
 * stay.
 */
const withoutCredentials = (json: Json): Json => {
  if (!isRecord(json) || !isRecord(json["headers"])) return json
  const maskFields = (fields: object, secretName: RegExp) =>
    Object.fromEntries(
      Object.entries(fields).map(([key, value]) => [key, secretName.test(key) ? "<redacted>" : (value as Json)])
    )
  return {
    ...maskFields(json, /^auth$/),
    headers: maskFields(json["headers"], /authorization|cookie|api-?key|secret|token$/i)
  }
}

/**
 * Whether this walk has already written this `FanoutError`. Such an error holds each inner error twice, in its reason
 * and its report. So each level of child runs would otherwise double the JSON.
 */
const isRepeatedFanoutError = (error: Error, walk: Walk): boolean => {
  if (walk.isReportedError !== true || readStringField(error, "_tag") !== "FanoutError") return false
  const written = (walk.writtenFanoutErrors ??= new Set())
  if (written.has(error)) return true
  written.add(error)
  return false
}

const fieldsToJson = (object: object, ancestors: Array<object>, walk: Walk): { [key: string]: Json } => {
  const json: { [key: string]: Json } = {}
  for (const key of Object.keys(object)) {
    const value = (object as Record<string, unknown>)[key]
    if (value !== undefined) defineField(json, key, toJsonValue(value, ancestors, walk))
  }
  return json
}

/** Sets an own property, even if its name is `__proto__`. */
const defineField = (object: object, key: PropertyKey, value: unknown): void => {
  // assigning is several times faster, but would reach a member of the prototype
  if (key in object) Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })
  else (object as Record<PropertyKey, unknown>)[key] = value
}

/** Returns an error as `{ _tag, message, details }`. `encode` encodes the errors that a tool declares. */
export const errorToFailureJson = (
  e: unknown,
  encode: (error: unknown) => unknown
): { readonly _tag: string; readonly message: string; readonly details?: Json } => {
  if (isCallError(e)) {
    const { _tag, ...fields } = e.reason
    if (_tag === "Rejected" && isRefusal(e.cause)) return { _tag, message: e.message }
    const details = sanitizeError(fields)
    return Object.keys(fields).length === 0 ? { _tag, message: e.message } : { _tag, message: e.message, details }
  }
  const tag = readStringField(e, "_tag") ?? readStringField(e, "name") ?? "Error"
  const message = readStringField(e, "message") ?? (typeof e === "string" ? e : "")
  const encoded = encode(e)
  return { _tag: tag, message: withoutUrlSecrets(message), details: sanitizeError(encoded, encoded !== e) }
}

/** Rebuilds an `Error` from the JSON that {@link sanitize} made of it. */
export const reviveError = (value: Json): unknown => {
  if (!isRecord(value) || readStringField(value, "name") === undefined || typeof value["message"] !== "string")
    return value
  return Object.assign(new Error(value["message"]), value)
}

/** The tag and the message of an error. */
export const describeError = (e: unknown): string => {
  const { _tag, message } = errorToFailureJson(e, () => undefined)
  return message === "" ? _tag : `${_tag}: ${message}`
}

/** Shows a cause with its stack, or on one line if its error throws when it is read. */
export const describeCause = (cause: Cause.Cause<unknown>): string => {
  try {
    return withoutUrlSecrets(Cause.pretty(cause))
  } catch {
    return describe(Cause.squash(cause))
  }
}

/** Returns the message of an error, or else its tag. */
export const errorMessageOf = (e: unknown): string | undefined => {
  const message = typeof e === "string" ? e : (readStringField(e, "message") ?? readStringField(e, "_tag"))
  return message && withoutUrlSecrets(message)
}

/** Reads a property of any value, if it is a string that is not empty. Never throws. */
export const readStringField = (u: unknown, key: string): string | undefined => {
  try {
    const value = typeof u === "object" && u !== null ? (u as Record<string, unknown>)[key] : undefined
    return typeof value === "string" && value !== "" ? value : undefined
  } catch {
    return undefined
  }
}

/** Copies a value with the keys of all its objects sorted, because their order means nothing. */
export const withSortedKeys = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(withSortedKeys)
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, inner]) => [key, withSortedKeys(inner)])
  )
}

/**
 * Prepares a value for `Equal.equals`, which cannot see private fields. Like `JSON.stringify`, this calls `toJSON` and
 * drops `undefined` fields. But it keeps the content that JSON would lose, such as secrets, getters and maps.
 */
export const toComparable = (u: unknown, copies: WeakMap<object, unknown>): unknown => {
  if (typeof u !== "object" || u === null) return u
  if (copies.has(u)) return copies.get(u)
  const convert = (value: unknown) => toComparable(value, copies)
  // register a copy before filling it, because the value may contain itself
  const registerCopy = <A>(empty: A): A => copies.set(u, empty).get(u) as A
  if (Option.isOption(u)) return Option.map(u, convert)
  if (Equal.isEqual(u) || u instanceof Error || ArrayBuffer.isView(u)) return u
  const json: unknown = "toJSON" in u && typeof u.toJSON === "function" ? u.toJSON() : u
  if (Array.isArray(json)) return Object.assign(registerCopy([]), json.map(convert))
  if (json instanceof Map || json instanceof Set) {
    const entries = registerCopy(new Set())
    for (const entry of json) entries.add(convert(entry))
    return entries
  }
  if (!isRecord(json) || Object.keys(json).length === 0) return json
  const copy = registerCopy({})
  for (const key of [...Reflect.ownKeys(json), ...gettersOf(Object.getPrototypeOf(json))]) {
    const value = convert(Reflect.get(json, key))
    if (value !== undefined) defineField(copy, key, value)
  }
  return copy
}

const gettersOf = (prototype: unknown): ReadonlyArray<string> => {
  if (prototype === null || prototype === Object.prototype) return []
  const getters = Object.entries(Object.getOwnPropertyDescriptors(prototype)).filter(([, member]) => "get" in member)
  return [...getters.map(([key]) => key), ...gettersOf(Object.getPrototypeOf(prototype))]
}

/** Compares without recursion, in any order of keys. JSON stores `Infinity` as `null`, so those two match. */
export const isSameJson = (current: Json, stored: Json): boolean => {
  const pairs: Array<readonly [unknown, unknown]> = [[current, stored]]
  for (const [a, b] of pairs) {
    if (isRecord(a) && isRecord(b)) for (const key of Object.keys({ ...a, ...b })) pairs.push([a[key], b[key]])
    else if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) a.forEach((x, i) => pairs.push([x, b[i]]))
    else if (a !== b && !(a === Infinity && b === null)) return false
  }
  return true
}

/** Whether the value is JSON, apart from its dates and its `undefined` fields. Never throws. */
export const isPlainJson = (u: unknown): boolean => {
  try {
    return isPlainAt(u, 0)
  } catch {
    return false
  }
}

const isPlainAt = (u: unknown, depth: number): boolean => {
  // a cyclic value is deeper than any limit
  if (depth > 1_000) return false
  switch (typeof u) {
    case "string":
    case "boolean":
      return true
    case "number":
      return Number.isFinite(u)
    case "object": {
      if (u === null || u instanceof Date) return true
      if (Array.isArray(u)) return u.every((item) => isPlainAt(item, depth + 1))
      const prototype: unknown = Object.getPrototypeOf(u)
      if (prototype !== Object.prototype && prototype !== null) return false
      return Object.values(u).every((item) => item === undefined || isPlainAt(item, depth + 1))
    }
    default:
      return false
  }
}

/** One short line about any value. Never throws. */
export const describeValueBriefly = (u: unknown): string => {
  if (u === undefined) return "nothing"
  if (Array.isArray(u)) return "an array"
  if (typeof u === "object" && u !== null) return "an object"
  if (typeof u !== "string" && typeof u !== "number" && typeof u !== "boolean" && u !== null) return `a ${typeof u}`
  const text = typeof u === "string" ? JSON.stringify(u) : String(u)
  return text.length > 60 ? `${text.slice(0, 57)}…` : text
}

/** Returns the JSON Pointer (RFC 6901) of a path; `""` points to the whole document. */
export const toJsonPointer = (path: ReadonlyArray<PropertyKey>): string =>
  path.map((token) => `/${JsonPointer.escapeToken(String(token))}`).join("")

/** Omits the fields that are `undefined`. Our formats leave an absent field out. */
export const omitUndefined = <T extends object>(fields: T): { [K in keyof T]?: Exclude<T[K], undefined> } => {
  const present = {}
  for (const key of Object.keys(fields)) {
    const value = fields[key as keyof T]
    if (value !== undefined) defineField(present, key, value)
  }
  return present
}

/** Copies a record without one of its keys. */
export const omitKey = (record: { readonly [key: string]: unknown }, omitted: string): { [key: string]: unknown } => {
  const rest = {}
  for (const key of Object.keys(record)) if (key !== omitted) defineField(rest, key, record[key])
  return rest
}

export const isRecord: (u: unknown) => u is { readonly [key: string]: unknown } = Predicate.isObject
