/**
 * The messages that the model reads instead of a value. They are short, and never claim that nothing happened if something may have.
 */
import type { CallReport } from "@toolscope/promise"

/** True if the call succeeded, and either its plan or a fan-out of its handler has tried to undo one of its changes. */
export const hasUndo = (call: CallReport): boolean =>
  call.outcome === "Succeeded" && keysOf(call, "compensated", "compensationFailed").length > 0

/** True if the call succeeded and its plan has not undone it. Its value is then the result. */
export const stands = (call: CallReport): boolean =>
  call.outcome === "Succeeded" && (call.used || !hasUndo(call) || (hasLastingChange(call) && !planMayUndo(call)))

const hasLastingChange = (call: CallReport): boolean => keysOf(call, "committed").length > 0

/** A plan undoes only calls whose contract has a `compensate`. */
const planMayUndo = ({ contract }: CallReport): boolean => "compensate" in contract

/** Warns about a value if its call answered after a stop, or if the value may not say which changes remain. */
export const caveatOf = (call: CallReport): string | undefined => {
  const caveats: Array<string> = []
  if (call.stoppedBy !== undefined)
    caveats.push(`stopped: ${call.stoppedBy.reason}; it answered after that, and its value may be incomplete`)
  if (keysOf(call, "compensationFailed").length > 0)
    caveats.push(`some of its changes could not be undone${look(call, "compensationFailed")}`)
  else if (!call.used && hasUndo(call)) caveats.push("some of its changes were undone, but not all")
  return caveats.length === 0 ? undefined : caveats.join("; ")
}

/** The message for a call whose result is not its value. */
export const wordingOf = (call: CallReport): string =>
  `${ending(call)}${call.leftBehind ? "; it is still running" : ""}`

const ending = (call: CallReport): string => {
  const why = reasonOf(call)
  switch (call.outcome) {
    case "Succeeded":
      if (hasLastingChange(call) && keysOf(call, "compensated").length > 0)
        return `succeeded, but some of its changes were undone, and others remain${look(call, "committed", "compensationFailed", "unknown")}`
      return keysOf(call, "compensationFailed").length > 0
        ? `succeeded, but its effect was no longer wanted and could not be undone${look(call, "compensationFailed")}`
        : "succeeded, but was undone because the plan that it belongs to failed"
    case "Failed":
      return `${failureOf(call)}${remains(call)}`
    case "Cancelled":
      if (call.effects.length > 0) return `stopped, and its effects were undone: ${why}`
      return call.contract.effect === "none" ? `stopped before it answered: ${why}` : `stopped before it acted: ${why}`
    case "Unknown":
      return `outcome unknown (${call.error === undefined ? why : failureOf(call)}): it may have acted${look(call, "unknown", "committed", "compensationFailed")}`
    case "Skipped":
      return `not started: ${why}`
    case "Denied":
    case "Suspended":
      return `${refusalOf(call)}${remains(call)}`
  }
}

/** The reason with which we deny every question if the application has no `onQuestion`. */
export const nobody = "it asks a person, but nobody can answer here"

const refusalOf = ({ error }: CallReport): string =>
  error === undefined || error.message.endsWith(nobody)
    ? `not finished: ${nobody}`
    : `not allowed: a person refused (${error.message})`

const reasonOf = ({ budget, stoppedBy }: CallReport): string =>
  budget !== undefined
    ? `budget exceeded (${budget.name}: ${budget.used} of ${budget.limit} used)`
    : (stoppedBy?.reason ?? "it was no longer needed")

/** The message of the original error, as the AI SDK itself would report it. */
const failureOf = ({ error }: CallReport): string => {
  if (error === undefined) return "failed"
  const { cause } = error
  if (cause instanceof Error && cause.message !== "") return cause.message
  const { error: thrown } = Object(error.details) as { readonly error?: unknown }
  const isData = error._tag === "Rejected" && typeof cause === "object" && cause !== null && !(cause instanceof Error)
  return isData && thrown !== undefined ? JSON.stringify(thrown) : error.message
}

/** Says what a failed call has changed in the world. */
const remains = (call: CallReport): string => {
  const states = new Set(call.effects.map(({ state }) => state))
  if (states.has("unknown")) return `; it may still have acted${look(call, "unknown")}`
  if (states.has("committed") || states.has("compensationFailed")) {
    return `; it had already acted${look(call, "committed", "compensationFailed")}`
  }
  return states.has("compensated") ? "; its effects were undone" : ""
}

type State = CallReport["effects"][number]["state"]

const keysOf = ({ effects }: CallReport, ...states: ReadonlyArray<State>): ReadonlyArray<string> =>
  effects.flatMap(({ key, state }) => (states.includes(state) ? [key] : []))

const look = (call: CallReport, ...states: ReadonlyArray<State>): string => {
  const keys = keysOf(call, ...states)
  return `; check before you repeat it${keys.length === 0 ? "" : ` (key ${keys.join(", ")})`}`
}
