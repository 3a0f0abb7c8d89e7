/**
 * Makes a result of `effect/ai` from the report of a call. Each result has a type that its tool declares, and
 * `Tool.ExecutionFailure` is among those of every tool, whatever its `failureMode`.
 */
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import { withoutUrlSecrets } from "@toolscope/core/internal/shared/clients"
import { sharedResultNotice } from "@toolscope/core/internal/shared/repeats"
import * as Schema from "effect/Schema"
import { AiError, type AiTool, Response } from "../effectAi.ts"
import { type OutputRenderer, renderCallOutput } from "../tools/modelOutput.ts"
import { describeCaveats, explainCall, isSuccess } from "../turn/explain.ts"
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

/** One execution of a model's call, as its report has it. A plan may contain a call more than once. */
export interface CallRun extends Pick<Report.CallReport, "outcome"> {
  readonly call: Report.Json["calls"][number]
}

const isDeclaredError = ({ failureMode, failureSchema }: AiTool.Any, error: unknown): boolean =>
  (failureMode === "return" && AiError.isAiError(error)) || Schema.is(failureSchema as Schema.Codec<unknown>)(error)

const resultOfFailure = (
  tool: AiTool.Any,
  { call, outcome }: CallRun,
  makePathsReadable: (text: string) => string
): ResultFields => {
  if (outcome._tag === "Suspended") return failedResult(reportUnanswered(call.tool))
  const outcomeError = "error" in outcome ? outcome.error : undefined
  const mayLeaveChanges = !["none", "undone"].includes(judgeWrite(call))
  const defect = findDefect(outcomeError)
  if (defect !== undefined) return failedResult(reportDefect(defect, mayLeaveChanges))
  const handlerError = asHandlerError(outcomeError)
  if (handlerError !== undefined && !mayLeaveChanges && isDeclaredError(tool, handlerError))
    return { result: handlerError, encodedResult: Judgement.forModel(call).error?.details ?? null, isFailure: true }
  const { calls = [], error, message, output } = explainCall(call, outcome, makePathsReadable)
  const messageWithError =
    handlerError === undefined || error === undefined ? message : `${message} ${JSON.stringify(error)}`
  const partialOutput = output === undefined ? "" : `\nIts output:\n${output}`
  return failedResult(
    [messageWithError, ...calls].join("\n- ") + partialOutput,
    outcome._tag === "Denied" ? "execution-denied" : undefined
  )
}

/** `tool` declares the types of the result. `executedTool` is the tool that has run, which may have a `toModelOutput`. */
export const resultOfRun = (
  tool: AiTool.Any,
  executedTool: OutputRenderer,
  run: CallRun,
  makePathsReadable: (text: string) => string
): ResultFields => {
  const { call, outcome } = run
  if (!isSuccess(call) || outcome._tag !== "Succeeded") return resultOfFailure(tool, run, makePathsReadable)
  // A duplicate under `Contract.once` has not run, and has the result of the earlier call.
  const sharesEarlierResult = call.shared === true
  const notice = describeCaveats(call, makePathsReadable, sharesEarlierResult ? sharedResultNotice : undefined)
  const toolOutput = renderCallOutput(executedTool, outcome)
  const modelOutput = notice === undefined ? toolOutput : withNotice(notice, toolOutput, call.value)
  return { result: outcome.value, encodedResult: call.value ?? null, isFailure: false, modelOutput }
}
