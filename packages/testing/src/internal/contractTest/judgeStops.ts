/**
 * Checks that the tool ends in time after a stop, stays ended, and cleans up.
 *
 * A run's `before`, `after` and `later` are snapshots of the user's world: before the call, at its end, and after a
 * pause. `drives` says how the handler runs, for example as a promise.
 */
import { CallError } from "@toolscope/core"
import * as Equal from "effect/Equal"
import type { Evidence, ObservedRun } from "./evidence.ts"
import { undisturbedAndStoppedRuns } from "./judgeEffects.ts"
import { judgeEach, type Judgement, notTried } from "./judgement.ts"
import type { Subject } from "./stage.ts"
import { describeChange, formatMillis, tagOf, describeStop } from "./wording.ts"

export const interruption = ({ contract, drives, stopped, within: withinMillis }: Evidence): Judgement => {
  if (stopped.length === 0)
    return notTried("the tool ends before anybody can stop it: pass params with which it takes longer")
  const declared = contract.effect === "none" ? "anywhere" : contract.interruption
  return judgeEach(stopped, ({ result }) =>
    result.call.leftBehind
      ? {
          declared:
            contract.effect === "none"
              ? 'effect: "none", so the tool can be stopped anywhere'
              : `interruption: "${declared}"`,
          seen: `${describeStop(result.moment)}, it had not ended ${formatMillis(withinMillis)} after the signal`,
          todo:
            declared === "never"
              ? "make the tool faster, or allow more time: `within` in this test, `drain` in your program"
              : drives === "promise"
                ? "pass the signal to everything that the tool waits for, or run it in its own process"
                : "shorten uninterruptible regions and finalizers, or run the tool in its own process"
        }
      : undefined
  )
}

const allRuns = (evidence: Evidence): ReadonlyArray<ObservedRun> => [
  ...undisturbedAndStoppedRuns(evidence),
  ...evidence.provoked.map(({ run }) => run)
]

export const aftermath = (evidence: Evidence, { settle: settleMillis }: Subject): Judgement =>
  judgeEach(allRuns(evidence), ({ after, later, result }) =>
    Equal.equals(after, later)
      ? undefined
      : {
          declared: "the tool does nothing after its end",
          seen: `${describeStop(result.moment)}, within ${formatMillis(settleMillis)} after ${result.call.leftBehind ? "it was left behind" : "its end"}, ${describeChange(after, later)}`,
          todo: result.call.leftBehind
            ? "make the tool end in time (see the check interruption)"
            : "wait for everything that the tool starts: no contract covers detached work"
        }
  )

export const cleanup = (evidence: Evidence): Judgement =>
  judgeEach(allRuns(evidence), ({ result }) => {
    const { afterStop, cleanup } = result.call
    const defect = CallError.isCallError(afterStop) && afterStop.reason._tag === "Defect" ? afterStop : undefined
    const seen = cleanup?.split("\n")[0] ?? defect?.message
    return seen === undefined
      ? undefined
      : {
          declared: "the tool cleans up",
          seen: `${describeStop(result.moment)}, its cleanup failed: ${seen}`,
          todo: `handle errors inside the finalizers${defect === undefined ? "" : ` (${tagOf(defect)})`}, and make sure that they end`
        }
  })
