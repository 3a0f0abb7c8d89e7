/**
 * Tells the model what became of a call that did not succeed: what happened, as far as that is known, and what to do
 * next.
 */
import { CallError, type Outcome, type PlanError, type Report } from "@toolscope/core"
import type * as Schema from "effect/Schema"

/** The result that the model reads if there is no value. */
export interface Explanation {
  readonly outcome: "Failed" | "Cancelled" | "Unknown" | "Undone" | "Skipped" | "Denied" | "Suspended" | "Refused"
  readonly message: string
  /** The fields of the error that the message does not have. */
  readonly error?: Schema.Json
  /** The keys of effects that may have happened. */
  readonly idempotencyKeys?: ReadonlyArray<string>
}

type CallJson = Report.Json["calls"][number]

/** Explains a call that never became part of a plan. */
export const notRun = (why: string): Explanation => ({ outcome: "Refused", message: sentence(`Not run: ${why}`) })

/**
 * Explains faults of parameters, or of a plan that the model wrote. `root` is the part of their pointers that the model
 * does not know.
 */
export const faulty = (what: string, faults: ReadonlyArray<PlanError.Fault>, root = ""): Explanation =>
  notRun(
    `${what}. ${faults
      .map(({ message, pointer }) => {
        const place = pointer.startsWith(root) ? pointer.slice(root.length) : pointer
        return place === "" ? message : `${place}: ${message}`
      })
      .join("; ")}`
  )

type EffectState = CallJson["effects"][number]["state"]

const has = ({ effects }: CallJson, ...states: ReadonlyArray<EffectState>): boolean =>
  effects.some(({ state }) => states.includes(state))

const keysOf = ({ effects }: CallJson, ...states: ReadonlyArray<EffectState>): ReadonlyArray<string> =>
  effects.filter(({ state }) => states.includes(state)).map(({ key }) => key)

/**
 * Whether the call succeeded and its plan has not undone it. An undone effect alone proves nothing, because a handler
 * may undo changes in a fan-out of its own.
 */
export const isSuccess = (call: CallJson): boolean =>
  call.outcome === "Succeeded" &&
  (call.used || has(call, "committed") || !has(call, "compensated", "compensationFailed"))

/**
 * Ranks several runs of one call that did not succeed: the model reads about the one that may have changed the most.
 */
export const gravity = (call: CallJson): number => {
  if (call.outcome === "Unknown" || has(call, "unknown", "compensationFailed")) return 4
  if (has(call, "committed")) return 3
  if (call.leftBehind) return 2
  return call.outcome === "Skipped" ? 0 : 1
}

/**
 * Explains a call that did not succeed, or whose effects were undone. `readable` replaces paths by names that the model
 * knows.
 */
export const explain = (
  call: CallJson,
  outcome: Outcome.Outcome<unknown, unknown>,
  readable: (text: string) => string
): Explanation => {
  const keys = keysOf(call, "unknown", "compensationFailed")
  const message = messageOf(call, outcome, readable)
  const error = restOf(call.error?.details, message)
  return {
    outcome:
      call.outcome !== "Succeeded" ? call.outcome : has(call, "compensationFailed", "unknown") ? "Unknown" : "Undone",
    message,
    ...(error === undefined ? {} : { error }),
    ...(keys.length === 0 ? {} : { idempotencyKeys: keys })
  }
}

/** Warns the model if the call answered after a stop, or if its value may be wrong about which changes remain. */
export const caveatOf = (call: CallJson, readable: (text: string) => string): string | undefined => {
  const why = reasonOf(call)
  const failed = keysOf(call, "compensationFailed").join(", ")
  const caveats: Array<string> = []
  if (why !== undefined)
    caveats.push(`${sentence(`Stopped: ${readable(why)}`)} The call answered after that. Its value may be incomplete.`)
  if (failed !== "")
    caveats.push(`Undoing some of its changes failed, so they may still be in effect (key ${failed}). ${check}`)
  else if (!call.used && has(call, "compensated")) caveats.push("Some of its changes were undone, but not all.")
  return caveats.length === 0 ? undefined : caveats.join(" ")
}

/** The parts of an error that the message does not have, with its tag. */
const restOf = (details: Schema.Json | undefined, message: string): Schema.Json | undefined => {
  if (typeof details === "string") return message.includes(details) ? undefined : details
  if (typeof details !== "object" || details === null || Array.isArray(details)) return details
  const fields = Object.entries(details).flatMap(([key, value]) => {
    const rest = restOf(value, message)
    return rest === undefined ? [] : [[key, rest] as const]
  })
  const tag = "_tag" in details ? { _tag: details._tag } : {}
  return fields.length === 0 ? undefined : { ...tag, ...Object.fromEntries(fields) }
}

const check = "Check before you repeat it."

const messageOf = (
  call: CallJson,
  outcome: Outcome.Outcome<unknown, unknown>,
  readable: (text: string) => string
): string => {
  const { error, leftBehind } = call
  const why = reasonOf(call)
  const stop = why === undefined ? undefined : readable(why)
  const failure = error === undefined ? undefined : failureOf(error, outcome)
  const say = (what: string, why: string | undefined, ...more: ReadonlyArray<string>) =>
    [sentence(why === undefined ? what : `${what}: ${why}`), ...more].join(" ")
  const running = leftBehind ? ["It may still be running."] : []
  switch (call.outcome) {
    case "Skipped":
      return say("Not started", stop, "Nothing was changed.")
    case "Cancelled":
      return say("Stopped", stop, effectsOf(call), ...running)
    case "Unknown":
      return say("Outcome unknown", failure ?? stop, "It may have happened.", check, ...running)
    case "Failed":
      return say("Failed", failure, effectsOf(call), ...running)
    case "Denied": {
      const why = outcome._tag === "Denied" ? outcome.why : undefined
      return say("Not allowed", why ?? "a person refused", effectsOf(call), "Ask before you repeat it.")
    }
    case "Suspended":
      return "Waiting for a person to answer."
    case "Succeeded":
      return has(call, "compensationFailed", "unknown")
        ? `Succeeded, but should have been undone, and that failed. It may still be in effect. ${check}`
        : "Succeeded, but was undone, because the rest of its plan failed or did not need it."
  }
}

/** Why the call was stopped, with the call that caused it, unless that is the call itself. */
const reasonOf = ({ id, stoppedBy }: CallJson): string | undefined => {
  if (stoppedBy === undefined) return undefined
  const { call, reason, source } = stoppedBy
  if (source === "budget") return `budget exceeded (${reason})`
  return call === undefined || call === id ? reason : `${reason} (${call})`
}

/** The message of an error. The tag of a tool's own error belongs to it; those of Toolscope's errors add nothing. */
const failureOf = ({ _tag, message }: NonNullable<CallJson["error"]>, outcome: Outcome.Outcome<unknown, unknown>) => {
  const isOurs = "error" in outcome && CallError.isCallError(outcome.error)
  return [_tag === "Error" || isOurs ? "" : _tag, message].filter((part) => part !== "").join(": ") || _tag
}

/** Says what a call that did not succeed has changed. */
const effectsOf = (call: CallJson): string => {
  if (has(call, "unknown")) return `It may have happened anyway. ${check}`
  if (has(call, "compensationFailed")) return `Undoing it failed, so it may still be in effect. ${check}`
  if (has(call, "committed")) return "It had already changed something, and that remains."
  if (has(call, "compensated")) return "What it had changed was undone."
  return "Nothing was changed."
}

const sentence = (text: string): string => (/[.!?]$/.test(text) ? text : `${text}.`)
