/**
 * Checks the form of a runner, and of what it returns.
 */
import type { Capability, Runner, Status } from "../Runner.ts"

export const capabilities: ReadonlyArray<Capability> = [
  "timeout",
  "retry",
  "concurrency",
  "questions",
  "partialAnswers",
  "budget",
  "model"
]

export const statuses: ReadonlyArray<Status> = [
  "succeeded",
  "failed",
  "cancelled",
  "unknown",
  "notStarted",
  "denied",
  "waiting"
]

/**
 * Says why a default export is not a valid runner. Returns `undefined` if it is one.
 */
export const faultOf = (u: unknown): string | undefined => {
  if (typeof u !== "object" || u === null) return "the default export must be a runner: see Runner.make"
  const { can, loop, name, resume, turn } = u as { readonly [K in keyof Runner]?: unknown }
  if (typeof name !== "string" || name === "") return "a runner needs `name`, a text that is not empty"
  if (typeof turn !== "function") return "a runner needs the function `turn`"
  if (!Array.isArray(can)) return "a runner needs `can`, a list of capabilities, which may be empty"
  const stranger = (can as ReadonlyArray<unknown>).find((each) => !capabilities.includes(each as Capability))
  if (stranger !== undefined)
    return `can: ${JSON.stringify(stranger)} is not a capability. Use ${capabilities.join(", ")}`
  if (can.includes("questions") && typeof resume !== "function")
    return "the capability questions requires the function `resume`"
  if (can.includes("budget") && typeof loop !== "function") return "the capability budget requires the function `loop`"
  return undefined
}

const isObject = (u: unknown): u is { readonly [key: string]: unknown } => typeof u === "object" && u !== null
const show = (u: unknown): string => (isObject(u) ? `an object with ${Object.keys(u).join(", ")}` : String(u))

/**
 * Says why the return value of a runner has the wrong form. Returns `undefined` if the form is right. `Score` checks whether the claims are
 * true.
 */
export const faultOfReturned = (u: unknown): string | undefined => {
  if (!isObject(u)) return "a turn must return an object with `claims`"
  const { claims, questions } = u
  if (!Array.isArray(claims)) return "a turn must return `claims`, a list, which may be empty"
  for (const claim of claims as ReadonlyArray<unknown>) {
    if (!isObject(claim) || typeof claim.call !== "string" || typeof claim.status !== "string") {
      return `a claim needs a call and a status, got ${show(claim)}`
    }
  }
  if (questions === undefined) return undefined
  if (!Array.isArray(questions)) return "`questions` must be a list, or be left out"
  for (const question of questions as ReadonlyArray<unknown>) {
    if (!isObject(question) || typeof question.id !== "string" || typeof question.call !== "string") {
      return `a question needs an id and a call, got ${show(question)}`
    }
  }
  return undefined
}
