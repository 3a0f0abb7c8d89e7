/**
 * Checks the arguments that the application passes in. A mistake there is a `TypeError` that names the function
 * (`apiName`), the rule and the value.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"

export const usageError = (apiName: string, message: string): TypeError => new TypeError(`${apiName}: ${message}`)

export const mustBe = (apiName: string, name: string, rule: string, value: unknown): TypeError =>
  usageError(apiName, `${name} must be ${rule}, got ${describeValue(value)}`)

/** Refuses unknown keys, because a misspelt option would otherwise be ignored. */
export const checkOptions = (apiName: string, options: unknown, knownKeys: ReadonlyArray<string>): void => {
  if (!isObject(options)) throw mustBe(apiName, "options", "an object", options)
  const unknownKey = Object.keys(options).find((key) => !knownKeys.includes(key))
  if (unknownKey !== undefined) {
    throw usageError(apiName, `unknown option ${JSON.stringify(unknownKey)}; the options are ${knownKeys.join(", ")}`)
  }
}

export const isObject: (u: unknown) => u is Record<PropertyKey, unknown> = Predicate.isObject

export const isStringArray = (u: unknown): boolean => Array.isArray(u) && u.every((item) => typeof item === "string")

export const describeValue = (u: unknown): string => {
  if (typeof u === "string") return JSON.stringify(u)
  if (typeof u === "function") return "a function"
  if (typeof u === "object" && u !== null) return Array.isArray(u) ? "an array" : "an object"
  return String(u)
}

export const checkOptionalString = (apiName: string, name: string, text: unknown): void => {
  if (text !== undefined && (typeof text !== "string" || text === "")) {
    throw mustBe(apiName, name, "a non-empty string", text)
  }
}

export const checkDuration = (apiName: string, name: string, value: unknown): void => {
  if (value === undefined || (typeof value === "number" && value >= 0)) return
  const duration = typeof value === "string" ? Duration.fromInput(value as Duration.Input) : Option.none()
  if (Option.isNone(duration) || Duration.isNegative(duration.value))
    throw mustBe(apiName, name, 'a duration in milliseconds, or text such as "2 hours"', value)
}

export const checkFunction = (apiName: string, name: string, value: unknown): void => {
  if (value !== undefined && typeof value !== "function") throw mustBe(apiName, name, "a function", value)
}
