/**
 * Tells a chat's model that the runtime will repeat a failed undo. Otherwise the model may undo the write itself, or
 * tell the user that it remains.
 */
import type { Report } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Predicate from "effect/Predicate"
import { type Result, textPart } from "../provider/ai.ts"
import type { Places } from "./places.ts"
import type { Turn } from "./readTurn.ts"

/** Whether a worker repeats the failed undos of this session. */
export const RepeatsUndos = Context.Reference<boolean>("@toolscope/agent/RepeatsUndos", { defaultValue: () => false })

const notice = "The failed undo will be tried again automatically. A later notice says how that has ended."

/** Only the undo of a contract outlives its handler. */
export const hasFailedUndo = ({ calls, contract, effects }: Report.CallReport): boolean =>
  calls?.some(hasFailedUndo) ??
  (contract.effect !== "none" &&
    typeof contract.compensate === "function" &&
    effects.some(({ state }) => state === "compensationFailed"))

export const withUndoNotice = (
  results: ReadonlyArray<Result>,
  { planned }: Turn,
  { byPath }: Places,
  { calls }: Pick<Report.Report, "calls">
): ReadonlyArray<Result> => {
  const ids = new Set(calls.filter(hasFailedUndo).map(({ id }) => planned[byPath.get(id) ?? -1]?.id))
  return results.map((one) => (ids.has(one.id) ? withNotice(one) : one))
}

export const withNotice = <R extends Pick<Result, "modelOutput" | "result">>(one: R): R => ({
  ...one,
  ...(Predicate.isObject(one.result) && { result: { ...one.result, undo: notice } }),
  ...(one.modelOutput && { modelOutput: [...one.modelOutput, textPart(notice)] })
})
