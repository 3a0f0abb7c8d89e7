/**
 * Carries an error from one process to another: encodes a thrown value as data, and decodes it as an error.
 */
import * as Predicate from "effect/Predicate"
import type { Json } from "effect/Schema"
import type { RemoteError } from "./messages.ts"
import { stringify } from "./strictJson.ts"
import { redact } from "./tail.ts"

/** Encodes anything that can be thrown. Never throws. */
export const encode = (thrown: unknown, causesLeft: number = 5): RemoteError => {
  const json = toJson(thrown)
  if (typeof thrown !== "object" || thrown === null) {
    return {
      name: "Error",
      message: typeof thrown === "string" ? thrown : describe(thrown),
      json: json ?? describe(thrown)
    }
  }
  const tag = textOf(thrown, "_tag")
  const name = textOf(thrown, "name") ?? tag ?? "Error"
  const message = textOf(thrown, "message") ?? (thrown instanceof Error ? "" : describe(thrown))
  const stack = textOf(thrown, "stack")
  const cause = read(thrown, "cause")
  return {
    name,
    message,
    ...(stack === undefined ? {} : { stack }),
    // reads the brand by its name, because importing the core would slow the start of every process
    ...(read(thrown, "~@toolscope/core/Refusal") === "own" && { isRefusal: true }),
    ...(thrown instanceof Error && read(thrown, "constructor") !== Error && { hasClass: true }),
    ...(cause !== undefined && causesLeft > 0 && { cause: encode(cause, causesLeft - 1) }),
    json: Array.isArray(thrown)
      ? (json ?? [])
      : { name, message, ...fieldsOf(thrown), ...(tag === undefined ? {} : { _tag: tag }) }
  }
}

/** Stands for a class of the other process, so that the core still recognises a library's error, and hides its request. */
class IsolatedThrow extends Error {}

/** Decodes an error with its fields, including `_tag`, and its original stack. Redacts the secrets. */
export const decode = (remote: RemoteError, secrets: ReadonlyArray<string>): Error => {
  const { json, message, name, stack } = redacted(remote, secrets)
  const options = remote.cause && { cause: decode(remote.cause, secrets) }
  const error = remote.hasClass ? new IsolatedThrow(message, options) : new Error(message, options)
  Object.defineProperty(error, "stack", { value: stack ?? `${name}: ${message}`, configurable: true, writable: true })
  const fields = Predicate.isObject(json) ? json : { value: json }
  for (const [key, value] of Object.entries(fields)) {
    if (key === "message" || key === "stack") continue
    Object.defineProperty(error, key, { value, enumerable: key !== "name", configurable: true, writable: true })
  }
  if (!Object.hasOwn(error, "name")) Object.defineProperty(error, "name", { value: name, configurable: true })
  return error
}

/** Keeps the name and the tag, because the contract matches them. */
const redacted = ({ json, message, name, stack }: RemoteError, secrets: ReadonlyArray<string>): RemoteError => {
  const clean = (u: Json, kept: ReadonlyArray<string> = []): Json => {
    if (typeof u === "string") return redact(u, secrets)
    if (typeof u !== "object" || u === null) return u
    if (Array.isArray(u)) return u.map((item: Json) => clean(item))
    const fields = Object.entries(u).map(([key, one]) => (kept.includes(key) ? [key, one] : [clean(key), clean(one)]))
    return Object.fromEntries(fields) as Json
  }
  const shown = { name, message: redact(message, secrets), json: clean(json, ["_tag", "name"]) }
  return stack === undefined ? shown : { ...shown, stack: redact(stack, secrets) }
}

/** The own fields that are JSON. */
const fieldsOf = (thrown: object): { readonly [key: string]: Json } => {
  const fields: { [key: string]: Json } = {}
  for (const key of keysOf(thrown)) {
    const value = toJson(read(thrown, key))
    if (value !== undefined && key !== "stack" && key !== "__proto__") fields[key] = value
  }
  return fields
}

const keysOf = (object: object): ReadonlyArray<string> => {
  try {
    return Object.keys(object)
  } catch {
    return []
  }
}

const read = (object: object, key: string): unknown => {
  try {
    return (object as Record<string, unknown>)[key]
  } catch {
    return undefined
  }
}

const textOf = (object: object, key: string): string | undefined => {
  const value = read(object, key)
  return typeof value === "string" && value !== "" ? value : undefined
}

const toJson = (value: unknown): Json | undefined => {
  try {
    return JSON.parse(stringify(value)) as Json
  } catch {
    return undefined
  }
}

const describe = (value: unknown): string => {
  try {
    return String(value)
  } catch {
    return "something that cannot be shown"
  }
}
