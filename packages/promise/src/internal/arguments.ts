/**
 * Checks of what a program passes in. A mistake there is a `TypeError` that names the function, the rule and the value.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"

export const wrong = (where: string, message: string): TypeError => new TypeError(`${where}: ${message}`)

export const mustBe = (where: string, name: string, rule: string, value: unknown): TypeError =>
  wrong(where, `${name} must be ${rule}, got ${show(value)}`)

/** Refuses unknown keys, because a misspelt option would otherwise be ignored. */
export const checkOptions = (where: string, options: unknown, known: ReadonlyArray<string>): void => {
  if (!isObject(options)) throw mustBe(where, "options", "an object", options)
  const strange = Object.keys(options).find((key) => !known.includes(key))
  if (strange !== undefined) {
    throw wrong(where, `unknown option ${JSON.stringify(strange)}; the options are ${known.join(", ")}`)
  }
}

export const isObject: (u: unknown) => u is Record<PropertyKey, unknown> = Predicate.isObject

export const isTextList = (u: unknown): boolean => Array.isArray(u) && u.every((item) => typeof item === "string")

export const show = (u: unknown): string => {
  if (typeof u === "string") return JSON.stringify(u)
  if (typeof u === "function") return "a function"
  if (typeof u === "object" && u !== null) return Array.isArray(u) ? "an array" : "an object"
  return String(u)
}

export const checkText = (where: string, name: string, text: unknown): void => {
  if (text !== undefined && (typeof text !== "string" || text === "")) {
    throw mustBe(where, name, "a non-empty string", text)
  }
}

export const checkDuration = (where: string, name: string, given: unknown): void => {
  if (given === undefined || (typeof given === "number" && given >= 0)) return
  const duration = typeof given === "string" ? Duration.fromInput(given as Duration.Input) : Option.none()
  if (Option.isNone(duration) || Duration.isNegative(duration.value))
    throw mustBe(where, name, 'a duration in milliseconds, or text such as "2 hours"', given)
}

export const checkFunction = (where: string, name: string, given: unknown): void => {
  if (given !== undefined && typeof given !== "function") throw mustBe(where, name, "a function", given)
}
