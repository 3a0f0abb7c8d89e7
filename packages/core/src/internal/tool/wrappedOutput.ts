/**
 * Finds the output of a failed command for a tool that wraps `Shell`, so that its model reads as much as from `Shell` itself.
 *
 * A wrapper that returns a value, or fails with an error of its own, has chosen what the model reads. Nothing is added then.
 */
import { isObjectOrArray } from "effect/Predicate"
import type { CallReport } from "../../Format.ts"
import { describeOutput, describeRawOutput, isFailureOfShellRun } from "../data/commandOutput.ts"
import { collapseProgressBars } from "../data/output.ts"
import { listLeafCalls } from "../data/wording/innerCalls.ts"
import { wordingOfCall } from "../data/wording/storedWords.ts"
import { readFailedExit } from "./processes.ts"

type Fields = Readonly<Record<string, unknown>>

/** The outputs of each `CommandFailed` in this JSON. */
const listOutputsIn = (json: unknown): ReadonlyArray<string> => {
  if (!isObjectOrArray(json)) return []
  const { _tag, exitCode, output, truncated } = json as Fields
  if (isFailureOfShellRun(json)) return [describeRawOutput(json)]
  const isFromShell = _tag === "CommandFailed" && typeof exitCode === "number" && typeof truncated === "boolean"
  if (!isFromShell || typeof output !== "string") return Object.values(json).flatMap(listOutputsIn)
  return [describeOutput(Object(json))]
}

/** The error of a command, and those of a plan, whose report may have one. */
const passedOnTags: ReadonlyArray<unknown> = ["CommandFailed", "FanoutError", "RunError"]

/** The outputs in the error with which a handler has failed, rejected or died. */
const listOutputsInError = ({ error }: CallReport): ReadonlyArray<string> => {
  const details = Object(error?.details) as Fields
  const thrown =
    error?._tag === "Rejected" || error?._tag === "Defect" ? (details["error"] ?? details["defect"]) : details
  // the error of a plan names a failed call twice: in its reason, and in its report
  return passedOnTags.includes(Object(thrown)._tag) ? [...new Set(listOutputsIn(thrown))] : []
}

/** The outputs of the calls inside a composite tool that has passed their failure on, or was stopped. */
const listInnerOutputs = (call: CallReport): ReadonlyArray<string> => {
  const wasStopped = call.outcome === "Unknown" || call.outcome === "Cancelled"
  const passesFailureOn = call.error?._tag === "InnerFailed"
  if (!wasStopped && !passesFailureOn) return []
  const leaves = listLeafCalls(call)
  return leaves.flatMap(({ call: inner, label }) => {
    if (inner.outcome === "Succeeded") return []
    const exit = passesFailureOn ? readFailedExit(inner) : undefined
    const output = exit?.output ?? collapseProgressBars(inner.output ?? "")
    if (output === "") return []
    return leaves.length === 1 ? output : `${label}:\n${output}`
  })
}

/**
 * Returns the output that this call would hide. `shownError` is the part of its error that the model reads anyway. Not
 * for a program of code mode, which decides for itself what it shows.
 */
export const readWrappedOutput = (call: CallReport, shownError?: unknown): string | undefined => {
  if (listOutputsIn(shownError).length > 0) return undefined
  const outputsInError = listOutputsInError(call)
  const output = (outputsInError.length > 0 ? outputsInError : listInnerOutputs(call)).join("\n")
  if (output === "") return undefined
  // 0.11 and earlier releases showed no such output, and their jobs may have quoted the result
  const showsOutput = wordingOfCall(call)(true, false, false)
  return showsOutput ? output : undefined
}
