/**
 * Runs a command that reads or changes a log, and prints its result or its refusal.
 */
import { refusedReport } from "@toolscope/core/internal/shared/reports"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { exitCodes } from "../exitCodes.ts"
import type { Refusal } from "../refusal.ts"
import { newRunId } from "../run/runId.ts"
import type { Output } from "../terminal/output.ts"
import { printable } from "../terminal/text.ts"

/** The output of a command: JSON for machines, or text for people. */
export interface Printed {
  readonly json: object
  readonly text: string
  /** Goes to standard error, with either. */
  readonly warning?: string | undefined
}

export const print = async (
  command: Effect.Effect<Printed, Refusal, Scope.Scope>,
  isJson: boolean,
  output: Output
): Promise<number> => {
  const result = await Effect.runPromise(Effect.result(Effect.scoped(command)))
  if (Result.isSuccess(result)) {
    const { json, text, warning } = result.success
    if (warning !== undefined) output.error(`toolscope: ${warning}`)
    await output.write(isJson ? `${JSON.stringify({ toolscope: 1, ...json })}\n` : text)
    return exitCodes.succeeded
  }
  const { faults } = result.failure
  if (isJson) await output.write(`${JSON.stringify(refusedReport(newRunId(), faults))}\n`)
  else for (const { message } of faults) output.error(`toolscope: ${printable(message)}`)
  return exitCodes.refused
}
