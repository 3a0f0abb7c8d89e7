/**
 * Makes a result of `effect/ai` from the core's result of a call. Each result has a type that its tool declares, and
 * `Tool.ExecutionFailure` is among those of every tool, whatever its `failureMode`.
 */
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import { withoutUrlSecrets } from "@toolscope/core/internal/shared/clients"
import { sharedResultNotice } from "@toolscope/core/internal/shared/repeats"
import type { CallResult } from "@toolscope/core/internal/shared/turnOptions"
import * as Schema from "effect/Schema"
import { AiError, type AiTool, Response } from "../effectAi.ts"
import { renderCallOutput } from "../tools/modelOutput.ts"
import { describeCaveats } from "../turn/explain.ts"
import { judgeWrite } from "../turn/judgeWrite.ts"
import { asHandlerError, findDefect, reportDefect, reportUnanswered } from "./failures.ts"
import type { CollectedCall } from "./decodeTurn.ts"
import { withNotice } from "./runWithReport.ts"

export type ResultPart = Response.ToolResultPart<string, unknown, unknown>

export type ResultFields = Pick<ResultPart, "result" | "encodedResult" | "isFailure" | "modelOutput">

export const makeResultPart = (
  { id, name }: CollectedCall,
  resultFields: ResultFields,
  preliminary = false
): ResultPart => {
  const { encodedResult, isFailure, modelOutput, result } = resultFields
  const fields = { id, name, result, encodedResult, isFailure, preliminary, providerExecuted: false }
  return Response.makePart("tool-result", { ...fields, ...(modelOutput && { modelOutput }) } as never) as ResultPart
}

export const failedResult = (reason: string, type = "execution-interrupted"): ResultFields => {
  const result = { type, reason: withoutUrlSecrets(reason) }
  return { result, encodedResult: result, isFailure: true }
}

const isDeclaredError = ({ failureMode, failureSchema }: AiTool.Any, error: unknown): boolean =>
  (failureMode === "return" && AiError.isAiError(error)) || Schema.is(failureSchema as Schema.Codec<unknown>)(error)

const resultOfFailure = (
  tool: AiTool.Any,
  { explanation, run: { call, outcome } }: Extract<CallResult, { _tag: "Failed" }>
): ResultFields => {
  if (outcome._tag === "Suspended") return failedResult(reportUnanswered(call.tool))
  const outcomeError = "error" in outcome ? outcome.error : undefined
  const mayLeaveChanges = !["none", "undone"].includes(judgeWrite(call))
  const defect = findDefect(outcomeError)
  if (defect !== undefined) return failedResult(reportDefect(defect, mayLeaveChanges))
  const handlerError = asHandlerError(outcomeError)
  if (handlerError !== undefined && !mayLeaveChanges && isDeclaredError(tool, handlerError))
    return { result: handlerError, encodedResult: Judgement.forModel(call).error?.details ?? null, isFailure: true }
  const { calls = [], error, message, output } = explanation
  const messageWithError =
    handlerError === undefined || error === undefined ? message : `${message} ${JSON.stringify(error)}`
  const partialOutput = output === undefined ? "" : `\nIts output:\n${output}`
  return failedResult(
    [messageWithError, ...calls].join("\n- ") + partialOutput,
    outcome._tag === "Denied" ? "execution-denied" : undefined
  )
}

/** `tool` declares the types of the result. */
export const translateResult = (tool: AiTool.Any, result: Exclude<CallResult, { _tag: "Plan" }>): ResultFields => {
  if (result._tag === "Refused") return failedResult(result.explanation.message)
  if (result._tag === "Failed") return resultOfFailure(tool, result)
  const { call, outcome } = result.run
  // A duplicate under `Contract.once` has not run, and has the result of the earlier call.
  const notice = call.shared === true ? describeCaveats(call, result.replacePaths, sharedResultNotice) : result.caveat
  const toolOutput = renderCallOutput(result.tool, outcome)
  const modelOutput = notice === undefined ? toolOutput : withNotice(notice, toolOutput, call.value)
  const value = outcome._tag === "Succeeded" ? outcome.value : undefined
  return { result: value, encodedResult: call.value ?? null, isFailure: false, modelOutput }
}
