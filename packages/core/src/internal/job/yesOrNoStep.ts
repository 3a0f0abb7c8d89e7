/**
 * A step that answers yes or no, although its stored result is always empty. `start` of a Program is such a step: release
 * 0.14 diverges at any other result, and its runners may replay the same job during a rolling deploy.
 *
 * So a "no" is stored beside the result, as the marker of a patch (`replay/patches.ts`). A replay may ignore any marker.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Contract from "../../Contract.ts"
import * as Tool from "../../Tool.ts"
import { callerOf, type LiveRun } from "../engine/state/liveRun.ts"
import type { Job } from "./job.ts"
import { dieAsStopped, runAsStep } from "./steps.ts"

/** This name is stored. */
const markerName = "toolscope/no"

/** Call this only in the code of `job`. Like those of `orderedStep`, steps with one name may overlap. */
export const yesOrNoStep = <E, R>(
  job: Job,
  name: string,
  code: Effect.Effect<boolean, E, R>,
  failure: Schema.ConstraintCodec<E, any>
): Effect.Effect<boolean, E, R> => {
  const { replay } = job
  // this happens inside the step, so no crash can keep the result and lose the marker
  const storeNo = Effect.map(Effect.fiber, (fiber) => {
    const caller = callerOf(fiber)!
    replay.patches.isPatched(caller.live.run.opening.place, markerName, replay.orderOf(caller))
  })
  const runAndStore = Effect.flatMap(code, (isYes) => (isYes ? Effect.void : storeNo))
  const tool = Tool.make(name, {
    success: Schema.Void,
    failure,
    contract: Contract.readOnly,
    handler: () => runAndStore as Effect.Effect<void, never, R>
  })
  const readAnswer = ({ run }: LiveRun): boolean => !replay.patches.hasMarker(run.opening.place, markerName)
  const step = runAsStep(tool, (_, error) => dieAsStopped(`its step "${name}"`, error), { code, toResult: readAnswer })
  return step as Effect.Effect<boolean, E, R>
}
