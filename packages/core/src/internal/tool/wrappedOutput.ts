/**
 * Finds the output of a failed command for a tool that wraps `Shell`, so that its model reads as much as from `Shell` itself.
 *
 * A wrapper that returns a value, or fails with an error of its own, has chosen what the model reads. Nothing is added then.
 */
import type { CallReport } from "../../Format.ts"
import { listLeafCalls } from "../data/wording/innerCalls.ts"
import { wordingOfCall } from "../data/wording/storedWords.ts"
import { readFailedExit } from "./processes.ts"

/** The output in the `CommandFailed` with which a handler has failed, rejected or died. */
export const readOutputInError = ({ error }: CallReport): string | undefined => {
  const details = Object(error?.details) as Readonly<Record<string, unknown>>
  const thrown = error?._tag === "CommandFailed" ? details : (details["error"] ?? details["defect"])
  const { _tag, exitCode, output, truncated } = Object(thrown) as Readonly<Record<string, unknown>>
  const isFromShell = _tag === "CommandFailed" && typeof exitCode === "number" && typeof truncated === "boolean"
  return isFromShell && typeof output === "string" ? output : undefined
}

/**
 * The output of the calls inside a composite tool that have failed or were stopped. Returns `undefined` if the tool's
 * error has it. Not for a program of code mode, which decides for itself what it shows.
 */
export const readInnerOutput = (call: CallReport): string | undefined => {
  const wasStopped = call.outcome === "Unknown" || call.outcome === "Cancelled"
  const passesFailureOn = call.error?._tag === "InnerFailed"
  if (!(wasStopped || passesFailureOn) || readOutputInError(call) !== undefined) return undefined
  const leaves = listLeafCalls(call)
  const outputs = leaves.flatMap(({ call: inner, label }) => {
    if (inner.outcome === "Succeeded") return []
    const output = (passesFailureOn ? readFailedExit(inner)?.output : undefined) ?? inner.output
    if (output === undefined || output === "") return []
    return leaves.length === 1 ? output : `${label}:\n${output}`
  })
  // 0.11 and earlier releases showed no such output, and their jobs may have quoted the result
  return outputs.length === 0 ? undefined : wordingOfCall(call)(outputs.join("\n"), "", "") || undefined
}
