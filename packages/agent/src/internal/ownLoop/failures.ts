/**
 * Turns the failure of a call into an error that a toolkit of `effect/ai` accepts.
 */
import { CallError, type FanoutError, type Judgement, type PlanError, Report } from "@toolscope/core"
import { errorsIn } from "@toolscope/core/internal/shared/agents"
import { isRefusal, withoutUrlSecrets } from "@toolscope/core/internal/shared/clients"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Ai from "../provider/ai.ts"
import { explain } from "../turn/explain.ts"
import { judgeWrite } from "../turn/judgeWrite.ts"

/** The log has failed during a call. */
export class CutOff extends Data.TaggedClass("CutOff")<{ readonly hasStarted: boolean }> {}

export type Failure = FanoutError.FanoutError<unknown> | PlanError.PlanError | CutOff

const judge = (failure: Failure): Judgement.Judgement["changes"] =>
  failure._tag === "FanoutError" ? judgeWrite(Report.toJson(failure.report).calls[0]!) : "none"

export const mayHaveHappened = (failure: Failure): boolean => judge(failure) === "inDoubt"

/** Whether the tool's own error would let a model believe that nothing has changed. */
export const leavesChanges = (failure: Failure): boolean => !["none", "undone"].includes(judge(failure))

export const findOwnError = (failure: Failure): unknown => {
  const error = failure._tag === "FanoutError" ? failure.reason.calls[0]?.error : undefined
  return CallError.isCallError(error) || isRefusal(error) ? undefined : error
}

/** The defect of the handler, or of a call inside it. */
export const findDefect = (failure: Failure): Cause.Cause<never> | undefined => {
  for (const error of errorsIn(failure))
    if (CallError.isCallError(error) && "defect" in error.reason) return Cause.die(error.reason.defect)
  return undefined
}

const doubt = "It may have happened. Check what happened, and tell the person."

const describe = (failure: Failure): string => {
  if (failure._tag === "CutOff")
    return failure.hasStarted ? `The log cannot be used. ${doubt}` : "Not run: the log cannot be used. Try again later."
  if (failure._tag === "PlanError") {
    if (failure.faults.some(({ _tag }) => _tag !== "BadParameters")) warnOnce(`a call cannot run: ${failure.message}`)
    return failure.message
  }
  const { reason, report } = failure
  if (reason._tag === "Suspended") {
    warnOnce(`"${report.calls[0]!.tool}" asks a person, but nobody can answer: provide Questions.answering`)
    return "Not finished: the call asks a person, but nobody can answer here."
  }
  const { error, message } = explain(Report.toJson(report).calls[0]!, report.calls[0]!.outcome, (text) => text)
  return error === undefined || findOwnError(failure) === undefined ? message : `${message} ${JSON.stringify(error)}`
}

/** Fails with an `AiError`. An MCP client may read it, so only the application's log gets the text of a defect. */
export const failInWords = (failure: Failure): Effect.Effect<never, unknown> => {
  const defect = findDefect(failure)
  if (defect === undefined) return Effect.fail(Ai.unknownError(withoutUrlSecrets(describe(failure))))
  const words = ["The tool failed with an internal error.", ...(leavesChanges(failure) ? [doubt] : [])].join(" ")
  warnOnce("the handler of a toolkit died", { cause: defect })
  return Effect.fail(Ai.unknownError(words))
}
