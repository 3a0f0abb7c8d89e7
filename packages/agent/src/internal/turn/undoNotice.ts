/**
 * Tells a chat's model that the runtime will repeat a failed undo. Otherwise the model may undo the write itself, or
 * tell the user that it remains.
 */
import type { Report } from "@toolscope/core"
import type { TurnPlan } from "@toolscope/core/internal/shared/turnOptions"
import * as Context from "effect/Context"
import * as Predicate from "effect/Predicate"
import { type Result, textPart } from "../provider/ai.ts"
import type { Turn } from "./readTurn.ts"

/** Whether a worker repeats the failed undos of this session. */
export const RepeatsUndos = Context.Reference<boolean>("@toolscope/agent/RepeatsUndos", { defaultValue: () => false })

const undoRetryNotice = "The failed undo will be tried again automatically. A later notice says how that has ended."

/**
 * Whether the call, or one inside it, has a failed undo that can be repeated. Only a contract's `compensate` can,
 * because it outlives the handler.
 */
export const hasFailedUndo = ({ calls, contract, effects }: Report.CallReport): boolean =>
  calls?.some(hasFailedUndo) ??
  (contract.effect !== "none" &&
    typeof contract.compensate === "function" &&
    effects.some(({ state }) => state === "compensationFailed"))

export const withUndoNotice = (
  results: ReadonlyArray<Result>,
  { callByPath }: TurnPlan<Turn>,
  { calls }: Pick<Report.Report, "calls">
): ReadonlyArray<Result> => {
  const idsWithFailedUndo = new Set(calls.filter(hasFailedUndo).map(({ id }) => callByPath.get(id)?.id))
  return results.map((result) => (idsWithFailedUndo.has(result.id) ? addUndoRetryNotice(result) : result))
}

export const addUndoRetryNotice = <R extends Pick<Result, "modelOutput" | "result">>(result: R): R => ({
  ...result,
  ...(Predicate.isObject(result.result) && { result: { ...result.result, undo: undoRetryNotice } }),
  ...(result.modelOutput && { modelOutput: [...result.modelOutput, textPart(undoRetryNotice)] })
})
