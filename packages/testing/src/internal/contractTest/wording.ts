/**
 * Describes moments, worlds and outcomes in words.
 *
 * The world is the user's state that the tool under test may change.
 */
import { CallError, type Report } from "@toolscope/core"
import { inspect } from "node:util"
import type { StopMoment, RunResult } from "./toolRunner.ts"
import type { Snapshot } from "./stage.ts"

export const formatMillis = (millis: number): string => `${Math.round(millis * 10) / 10} ms`

/** Says where a run was stopped, as the beginning of a sentence. */
export const describeStop = (moment: StopMoment | undefined): string => {
  if (moment === undefined) return "without a stop"
  const stoppedAt = `stopped ${formatMillis(moment.millis)} after its start`
  if (moment.where === "time") return stoppedAt
  return moment.where === "wait" ? `${stoppedAt}, while it waited` : `${stoppedAt}, before operation ${moment.step}`
}

const maxValueLength = 120

/** Formats a value as one line, and cuts it if it is long. */
export const formatValue = (value: unknown): string => {
  const text = inspect(value, { breakLength: Infinity, depth: 4, maxArrayLength: 20, maxStringLength: 60 })
  return text.length > maxValueLength ? `${text.slice(0, maxValueLength - 1)}…` : text
}

export const describeChange = (before: Snapshot, after: Snapshot): string =>
  `the world changed from ${formatValue(before)} to ${formatValue(after)}`

const stringField = (object: unknown, key: string): string | undefined => {
  const value: unknown = typeof object === "object" && object !== null ? (object as any)[key] : undefined
  return typeof value === "string" && value !== "" ? value : undefined
}

/** The tool's own error, also if a promise was rejected with it. */
export const unwrapToolError = (error: unknown): unknown =>
  CallError.isCallError(error) && error.reason._tag === "Rejected" ? error.reason.error : error

export const tagOf = (error: unknown): string => {
  const toolError = unwrapToolError(error)
  if (CallError.isCallError(toolError)) return toolError.reason._tag
  return stringField(toolError, "_tag") ?? stringField(toolError, "name") ?? String(toolError)
}

export const errorOf = ({ outcome }: Report.CallReport): unknown => ("error" in outcome ? outcome.error : undefined)

/** Says how a call ended, with its error and the state of its effects. */
export const describeOutcome = ({ call }: RunResult): string => {
  const error = errorOf(call)
  const effects = call.effects.map(({ state }) => state)
  const errorText = error === undefined ? "" : ` (${tagOf(error)}${messageOf(error)})`
  return `${call.outcome._tag}${errorText}${effects.length === 0 ? "" : `, effect ${effects.join(" and ")}`}`
}

const messageOf = (error: unknown): string => {
  const message = stringField(unwrapToolError(error), "message")
  return message === undefined ? "" : `: ${message}`
}
