/**
 * Decides whether a call of a report may still change something. Models and exit codes rely on the same answer.
 */
import type { CallReport } from "./formats/formats.ts"

/** The ids of the calls that were left behind and may still act. A composite tool may end while a call inside it is left behind. */
export const listCallsThatMayStillAct = (call: CallReport): ReadonlyArray<string> =>
  call.leftBehind && canStillHaveEffects(call) ? [call.id] : (call.calls ?? []).flatMap(listCallsThatMayStillAct)

/**
 * A tool with `commit: "marked"` writes only inside `Commit.run`. So it can still act only if it was in there, which
 * makes its effect `unknown`, or if its undo was left behind.
 */
const canStillHaveEffects = ({ contract, effects }: CallReport): boolean =>
  contract.effect !== "none" &&
  (contract.commit !== "marked" || effects.some(({ state }) => state === "unknown" || state === "compensationFailed"))
