/**
 * Leaves an unfinished job to the next process that opens its log.
 *
 * Say a deploy shuts this process down while a job pays. The payment gets `drain` to end, and its result is stored.
 * The job's next call does not start here. The next process replays the job up to that call, and makes it.
 *
 * - **A handover starts nothing.** Running work gets time to end, and the rest is left to the next process. The code
 *   waits at its next fan-out until we interrupt it.
 *
 * The job's phase moves from `handingOver` to `ended` when its code is interrupted, and to `halted` once nothing more
 * will be stored. Between those two, undos may still store their ends.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { timeoutDetached } from "../engine/state/timers.ts"
import { interruptUndosForHandover } from "../engine/undo/undo.ts"
import { defaultLimits } from "../plan/limits.ts"
import { awaitFinalizers } from "./finalizers.ts"
import { type Job, suspendBusyRun } from "./job.ts"

type CodeFiber = Fiber.Fiber<unknown, unknown>

/**
 * Waits for the running calls, suspends the runs, interrupts the code, waits for the undos, flushes and halts.
 *
 * Attempts that take longer than `millis` to end become orphans: the next process must find out whether they have acted.
 */
export const handOverJob = (job: Job, codeFiber: CodeFiber, millis: number): Effect.Effect<void> => {
  const handover = job.lifecycle.beginHandover()
  const runningUndos: Array<Fiber.Fiber<unknown, unknown>> = []
  const awaitRunningCalls = handover.waitUntil(() => !job.runs.isBusy())
  const suspendRuns = Effect.suspend(() => {
    storeElapsedTime(job)
    for (const live of job.runs.open) {
      runningUndos.push(...interruptUndosForHandover(live))
      suspendBusyRun(live)
    }
    return handover.waitUntil(() => job.runs.open.size === 0)
  })
  const endCode = Effect.suspend(() => {
    job.lifecycle.advanceTo("ended")
    // no result waits for its position in the replay any more
    job.replay.jobOrder.end()
    // interrupt the fan-outs and nested jobs that the code has asked for since the handover began
    handover.endPostponed()
    return interruptAndAwaitFinalizers(job, codeFiber, millis)
  })
  const flushAndHalt = Effect.onExit(job.store.flush, () => Effect.sync(() => job.lifecycle.advanceTo("halted")))
  // A call that has asked for a longer drain than the default gets it. Otherwise its answer would arrive while we wait
  // for its finalizers, and be dropped.
  const drains = [...job.runs.open].map(({ drainMillis }) => (drainMillis > defaultLimits.drain ? drainMillis : 0))
  return timeoutDetached(awaitRunningCalls, Math.max(millis, ...drains)).pipe(
    Effect.andThen(suspendRuns),
    Effect.andThen(endCode),
    Effect.andThen(timeoutDetached(Fiber.awaitAll(runningUndos), millis)),
    Effect.andThen(Effect.ignore(flushAndHalt)),
    Effect.andThen(() => {
      // A write that we have cut off may reach its service only after the next process has undone it. Only we learn when
      // that is. So tell `overtaken` that the job is no longer ours, and it repeats the undo of each such write.
      job.overtaken.markReplaced()
      return Effect.asVoid(job.overtaken.awaitRepeatedUndos)
    })
  )
}

/**
 * Call this before the job leaves the process. If it has slept for ten minutes of an hour, the next process must not
 * start that hour again. So a job with open runs stores an empty tick, by which its sleeps and deadlines keep that time.
 */
export const storeElapsedTime = (job: Job): void => {
  if (job.runs.isAsleep) {
    // also store when it wakes, here and in the jobs around it, so that the time without a process counts too
    job.time.storeRest()
    job.time.shareRestWithParents()
  }
  if (job.store.hasAppended && job.runs.open.size > 0) job.store.append([], job.engine.instant())
}

/**
 * A rehearsal starts nothing either, so it counts as a handover from its start. This interrupts its code, and halts
 * only afterwards, so that its finalizers still get their stored results.
 */
export const endRehearsal = (job: Job, codeFiber: CodeFiber): Effect.Effect<void> => {
  job.lifecycle.advanceTo("ended")
  // This delivers all results that still wait for their position in the replay. It calls the function just before that, or
  // the code would continue with those results.
  job.replay.jobOrder.end(() => codeFiber.interruptUnsafe())
  job.lifecycle.endPostponed()
  return Effect.map(interruptAndAwaitFinalizers(job, codeFiber, 0), () => job.lifecycle.advanceTo("halted"))
}

/** Waits for the code's finalizers, but not for ever. `home` is where the job is stored: its log, and its id. */
const interruptAndAwaitFinalizers = (job: Job, codeFiber: CodeFiber, millis: number): Effect.Effect<void> =>
  Effect.map(awaitFinalizers(codeFiber, job.home.id, millis), (hasExited) => {
    // `finishJob` comes only after the exit, so until then we would keep watching for a replay that stands still
    if (!hasExited) job.replay.stalls.stopWatching()
  })
