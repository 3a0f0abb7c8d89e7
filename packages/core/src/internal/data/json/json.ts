/**
 * Turns any value into JSON, and has the small functions on JSON and on errors that all layers use.
 *
 * A tool may return or throw anything: a value that is cyclic, huge, a function, or throws when it is read. A report, a
 * log and a model still need JSON. So `sanitize({ id: 1n, parent: itself })` is `{ id: "1", parent: "[circular]" }`.
 *
 * An error or a response of a library such as Axios, a *client's object*, may also lead to its request, and so to
 * credentials. We therefore keep only some of its fields, which the files in `clients/` choose.
 *
 * The `sanitize` functions differ only in who reads their result: see `Reader`.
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

// ---- any value as JSON

/**
 * The reader of the JSON decides what is left out:
 *
 * | reader | gets | a huge value | of a client's object | a `toJSON` is called |
 * | --- | --- | --- | --- | --- |
 * | `person` | a value to show, also to a model | is truncated | the readable fields | always |
 * | `errorReport` | an error, with credentials masked | is truncated | the readable fields | never |
 * | `errorReplay` | the same, for code that may inspect it | is truncated | all plain data | never |
 * | `valueLog` | a value to store | stays whole | the readable fields | if it has no other fields |
 * | `resultLog` | the result of a call, with its bytes | stays whole | all plain data | if it has no other fields |
 * | `errorLog` | an error to store | stays whole | all plain data | if it has no other fields |
 */
type Reader = "person" | "errorReport" | "errorReplay" | "valueLog" | "resultLog" | "errorLog"

const isLog = (reader: Reader): boolean => reader === "valueLog" || reader === "resultLog" || reader === "errorLog"

const isMaskedErrorReader = (reader: Reader): boolean => reader === "errorReport" || reader === "errorReplay"

const isErrorReader = (reader: Reader): boolean => isMaskedErrorReader(reader) || reader === "errorLog"

/** A replay gives these values to the application's code, which may read the data of a client's object. */
const getsClientData = (reader: Reader): boolean =>
  reader === "resultLog" || reader === "errorLog" || reader === "errorReplay"

/** Returns `u` as JSON for people or a model, and describes every part that is not JSON. Never throws. */
export const sanitize = (u: unknown): Json => toJsonValue(u, beginWalk("person"))

/** Returns {@link sanitize} of a value that holds a client's object or a `toJSON`, which may leave fields out, and `undefined` for any other. */
export const sanitizeIfHidingFields = (u: unknown): Json | undefined => {
  const walk = beginWalk("person")
  const json = toJsonValue(u, walk)
  return walk.mayHaveHiddenFields ? json : undefined
}

/** For a log: truncates nothing, and keeps the fields that a `toJSON` omits, because a replay needs the whole value. */
export const sanitizeWhole = (u: unknown): Json => toJsonValue(u, beginWalk("valueLog"))

/** Like {@link sanitizeWhole}, for the stored result of a call: also keeps bytes, and the data of a client's objects. */
export const sanitizeResult = (u: unknown, onBytes: Walk["onBytes"]): Json => {
  const walk = beginWalk("resultLog")
  walk.onBytes = onBytes
  return toJsonValue(u, walk)
}

/** For an error in a report. Pass `isEncoded` if a schema has encoded `u`: the fields that it declares then stay. */
export const sanitizeError = (u: unknown, isEncoded: boolean = false): Json =>
  errorToJsonFor("errorReport", u, isEncoded)

/** Like {@link sanitizeError}, but keeps the data of a client's objects, which a replay may read. */
export const sanitizeForReplay = (u: unknown): Json => errorToJsonFor("errorReplay", u, /* isEncoded */ false)

/** For an error in a log: keeps the data of a client's objects, and truncates nothing. */
export const sanitizeWholeError = (u: unknown, isEncoded: boolean = false): Json =>
  errorToJsonFor("errorLog", u, isEncoded)

const errorToJsonFor = (reader: Reader, u: unknown, isEncoded: boolean): Json => {
  const walk = beginWalk(reader)
  walk.isInUndeclaredError = !isEncoded
  return toJsonValue(u, walk)
}

/** The state of one conversion to JSON. */
interface Walk {
  readonly reader: Reader
  /** The objects that contain the current value, by which a cycle is detected. */
  readonly ancestors: Array<object>
  /** How many more values may be visited. */
  valuesLeft: number
  /** Whether the current value is inside an error whose fields no schema has declared. Any of them may hold a secret. */
  isInUndeclaredError: boolean
  /** Whether the walk has met a client's object or a `toJSON`. */
  mayHaveHiddenFields: boolean
  /** The failed fan-outs that this walk has written in full. */
  seenFanoutErrors: Set<Error> | undefined
  /** Returns the JSON for binary data. Default: a note about its size. */
  onBytes: ((bytes: ArrayBuffer | ArrayBufferView) => Json) | undefined
}

/** A walk that truncates stops after so many values. */
const maxValues = 1_000_000

/** Keeps the recursion within the call stack. */
const maxDepth = 1_000

/** Sets every field, so that all walks have one shape, which keeps the code that reads them fast. */
const beginWalk = (reader: Reader): Walk => ({
  reader,
  ancestors: [],
  valuesLeft: isLog(reader) ? Infinity : maxValues,
  isInUndeclaredError: false,
  mayHaveHiddenFields: false,
  seenFanoutErrors: undefined,
  onBytes: undefined
})

const toJsonValue = (u: unknown, walk: Walk): Json => {
  if (walk.valuesLeft-- <= 0) return "[truncated]"
  switch (typeof u) {
    case "string":
      // an error often quotes the URL of its request, which may hold a token
      return walk.isInUndeclaredError || isErrorReader(walk.reader) ? withoutUrlSecrets(u) : u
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
  const { ancestors, isInUndeclaredError } = walk
  if (ancestors.includes(object)) return "[circular]"
  if (ancestors.length > maxDepth) return "[too deep]"
  ancestors.push(object)
  try {
    return objectToJson(object, walk)
  } catch (defect) {
    return `[unreadable: ${describe(defect)}]`
  } finally {
    ancestors.pop()
    // `errorToJson` sets this for the fields of its error only
    walk.isInUndeclaredError = isInUndeclaredError
  }
}

const objectToJson = (object: object, walk: Walk): Json => {
  const toDeclaredForm = isErrorReader(walk.reader) ? declaredFormEncoders.get(object) : undefined
  if (toDeclaredForm !== undefined) return fieldsToJson(toDeclaredForm(object), walk)
  if (typeof object === "function") return `[function ${object.name}]`
  if (Array.isArray(object)) return object.map((item) => toJsonValue(item, walk))
  if (Redacted.isRedacted(object)) return (object as { readonly toString: () => string }).toString()
  if (object instanceof Date) return Number.isNaN(object.getTime()) ? "Invalid Date" : object.toISOString()
  // a client's error that comes from the log may be no `Error`, but has a key that marks it
  if (object instanceof Error || clientMarkKeys.error in object) return errorToJson(object as Error, walk)
  if (object instanceof Map || object instanceof Set) return [...object].map((item) => toJsonValue(item, walk))
  if (ArrayBuffer.isView(object) || object instanceof ArrayBuffer)
    return walk.onBytes?.(object) ?? `[${object.byteLength} bytes]`
  if (isResponse(object)) {
    walk.mayHaveHiddenFields = true
    if (getsClientData(walk.reader)) return fieldsToJson(storableResponse(object), walk)
    if (!walk.isInUndeclaredError) return fieldsToJson(statusAndBody(object), walk)
  }
  // inside an error, reduce every object of a client, such as its request or its response, to what a person needs
  const readable = walk.isInUndeclaredError ? readablePart(object) : object
  if (readable !== object) return fieldsToJson(readable, walk)
  return recordToJson(object, walk)
}

/** Converts a plain object, or an instance of a class that we do not know. */
const recordToJson = (object: object, walk: Walk): Json => {
  const { toJSON } = object as { readonly toJSON?: unknown }
  if (isMaskedErrorReader(walk.reader)) return withoutCredentials(fieldsToJson(object, walk))
  // an object such as a `URL` has no visible fields
  if (typeof toJSON === "function" && Object.keys(object).length === 0) return toJsonValue(toJSON.call(object), walk)
  if (walk.reader !== "person" || !hasCustomToJson(object)) return fieldsToJson(object, walk)
  walk.mayHaveHiddenFields = true
  const json = (toJSON as () => unknown).call(object)
  if (!isRecord(json) || json instanceof Date) return toJsonValue(json, walk)
  // as in `JSON.stringify`, the `toJSON` of the result is not called
  return fieldsToJson({ ...json, toJSON: undefined }, walk)
}

/**
 * Whether a `toJSON` decides which fields are shown. That of the data types of Effect (which have `pipe`) is only for
 * inspection, and hides nothing.
 */
const hasCustomToJson = (object: object): boolean =>
  "toJSON" in object && typeof object.toJSON === "function" && !("pipe" in object)

const errorToJson = (error: Error, walk: Walk): Json => {
  walk.isInUndeclaredError = true
  let fields: object = error
  if (isRepeatedFanoutError(error, walk)) fields = { _tag: "FanoutError" }
  else if (isLibraryError(error)) {
    walk.mayHaveHiddenFields = true
    fields = getsClientData(walk.reader) ? storableError(error) : readableFields(error)
  }
  const json = {
    name: toJsonValue(error.name, walk),
    message: toJsonValue(error.message, walk),
    ...fieldsToJson(fields, walk)
  }
  return isMaskedErrorReader(walk.reader) ? withoutCredentials(json) : json
}

/**
 * A tool may put the `headers` and the `auth` of a request into its own error. Masks the usual credentials among them,
 * and keeps all other headers.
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
  if (!isMaskedErrorReader(walk.reader) || readStringField(error, "_tag") !== "FanoutError") return false
  const written = (walk.seenFanoutErrors ??= new Set())
  if (written.has(error)) return true
  written.add(error)
  return false
}

const fieldsToJson = (object: object, walk: Walk): { [key: string]: Json } => {
  const json: { [key: string]: Json } = {}
  for (const key of Object.keys(object)) {
    const value = (object as Record<string, unknown>)[key]
    if (value !== undefined) defineField(json, key, toJsonValue(value, walk))
  }
  return json
}

/** Sets an own property, even if its name is `__proto__`. */
const defineField = (object: object, key: PropertyKey, value: unknown): void => {
  // assigning is several times faster, but would reach a member of the prototype
  if (key in object) Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })
  else (object as Record<PropertyKey, unknown>)[key] = value
}

// ---- values for frameworks that write JSON themselves

/** Replaces a client's response, or any error, by its readable fields. Does not search inside other values. Returns any other value as it is. */
export const withoutClient = (u: unknown): unknown => {
  if (isResponse(u)) return statusAndBody(u)
  // a client's error that comes from the log may be no `Error`, but has a key that marks it
  if (!(u instanceof Error) && !(isRecord(u) && clientMarkKeys.error in u)) return u
  const fields: object = readableFields(u)
  // if no field had to go, the error's own `toJSON` decides what is shown
  return sanitizeError(fields === u && "toJSON" in u ? (u.toJSON as () => unknown)() : { ...fields })
}

/**
 * Prepares a tool's value for a framework, which writes it as JSON for its model and its page. Replaces a client's
 * objects at any depth, and copies only the containers that hold one.
 */
export const withoutClients = (u: unknown, replacements: Map<object, unknown> = new Map()): unknown => {
  if (typeof u !== "object" || u === null || ArrayBuffer.isView(u)) return u
  if (replacements.has(u)) return replacements.get(u)
  // register the value before searching it, because it may contain itself
  replacements.set(u, u)
  try {
    replacements.set(u, replaceClients(u, replacements))
  } catch {
    // The value throws when it is read. Leave it as it is, because the framework cannot read it either.
  }
  // the framework may give the copy back to us, and then we need its original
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
  const belongsToLangGraph = "lc_serializable" in object || "lg_name" in object
  if (belongsToLangGraph) return object
  const json = (object as { readonly toJSON: () => unknown }).toJSON()
  const reduced = withoutClients(json, replacements)
  return Object.is(reduced, json) ? object : reduced
}

const holdsRequest = (u: unknown): boolean => isRecord(u) && Object.values(u).some(isHttpMessage)

// ---- errors

/**
 * An error may hold a report, as a `FanoutError` does. The parts of a report have a function attached, which encodes them
 * with the schemas of their tools. We show only that declared form, because the fields that a schema omits may hold
 * credentials.
 */
export const declaredFormEncoders = makeAttachment<object, (part: any) => object>()

/** Returns an `Error` with only the fields that `encode`, the schema of the tool's errors, declares, and its name and message. */
export const encodeErrorAsDeclared = (error: unknown, encode: (error: unknown) => unknown): unknown => {
  if (error === undefined || isCallError(error)) return error
  const encoded = encode(error)
  // Compare first, because `instanceof` throws for a revoked proxy. No schema encodes one, so it is returned unchanged.
  return encoded !== error && error instanceof Error && isRecord(encoded)
    ? Object.assign(new Error(error.message), { name: error.name }, encoded)
    : encoded
}

/** Returns an error as `{ _tag, message, details }`. `encode` encodes the errors that a tool declares. */
export const errorToFailureJson = (
  e: unknown,
  encode: (error: unknown) => unknown
): { readonly _tag: string; readonly message: string; readonly details?: Json } => {
  if (isCallError(e)) {
    const { _tag, ...fields } = e.reason
    // a model reads only the message of a `Refusal`
    if (_tag === "Rejected" && isRefusal(e.cause)) return { _tag, message: e.message }
    const details = sanitizeError(fields)
    return Object.keys(fields).length === 0 ? { _tag, message: e.message } : { _tag, message: e.message, details }
  }
  const tag = readStringField(e, "_tag") ?? readStringField(e, "name") ?? "Error"
  const message = readStringField(e, "message") ?? (typeof e === "string" ? e : "")
  const encoded = encode(e)
  const isDeclared = encoded !== e
  return { _tag: tag, message: withoutUrlSecrets(message), details: sanitizeError(encoded, isDeclared) }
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

// ---- comparing values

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
 * `copies` has the result for each object that was already converted.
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

/**
 * Compares in any order of keys, and without recursion, so that no depth overflows the stack. JSON stores `Infinity` as
 * `null`, so those two match.
 */
export const isSameJson = (current: Json, stored: Json): boolean => {
  const pairs: Array<readonly [unknown, unknown]> = [[current, stored]]
  // the loop also visits the pairs that it adds
  for (const [a, b] of pairs) {
    if (isRecord(a) && isRecord(b)) for (const key of Object.keys({ ...a, ...b })) pairs.push([a[key], b[key]])
    else if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) a.forEach((x, i) => pairs.push([x, b[i]]))
    else if (a !== b && !(a === Infinity && b === null)) return false
  }
  return true
}

// ---- small helpers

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
  if (depth > maxDepth) return false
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

const maxBriefLength = 60

/** How much stays of a text that is longer than that. */
const cutBriefLength = 57

/** One short line about any value. Never throws. */
export const describeValueBriefly = (u: unknown): string => {
  if (u === undefined) return "nothing"
  if (Array.isArray(u)) return "an array"
  if (typeof u === "object" && u !== null) return "an object"
  if (typeof u !== "string" && typeof u !== "number" && typeof u !== "boolean" && u !== null) return `a ${typeof u}`
  const text = typeof u === "string" ? JSON.stringify(u) : String(u)
  return text.length > maxBriefLength ? `${text.slice(0, cutBriefLength)}…` : text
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
