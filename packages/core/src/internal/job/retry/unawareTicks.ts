/**
 * Finds the ticks after a failure that would be the same had the failed call merely been slow. A retry keeps those.
 *
 * A failure is stored before the code receives it. Meanwhile a parallel branch may begin a write, which is no reaction to it.
 *
 * - **A failure spreads by deliveries.** It affects its run and the runs inside it. Once a handler has received it, it
 *   affects the run of that handler too. Once the job has, every later tick is affected.
 * - **An open run proves the order.** While a run has not delivered its result, every delivery to its owner is stored at
 *   once (`replayOrder.ts`). Events of a delivered run, such as an undo, may follow a delivery that the log lacks.
 */
import { isStoredSleep } from "../../engine/job/state/places.ts"
import { isSessionWaitEndKey, placeOfKey } from "../../engine/job/state/deliveryKeys.ts"
import type { KeptTick, RunEvents, Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { isAtOrInside } from "../../plan/node.ts"
import type { Event, Note } from "../../run/event.ts"
import { type Failures, isEnd, isFailedCommit, positionsIn } from "./failures.ts"

const showsFailure = (event: Event | Note): boolean =>
  (isEnd(event) && event.result !== "success") || event.type === "timeout" || isFailedCommit(event)

/** A stored sleep fails whenever its timeout is no longer needed. */
const hasFailure = (runEvents: RunEvents): boolean =>
  !isStoredSleep({ place: runEvents.run }) && eventsOf(runEvents).some(showsFailure)

/** Whether the job as a whole has done something, or has met what a retry handles in another way. */
const concernsWholeJob = (tick: Tick): boolean =>
  (tick.input ?? tick.end ?? tick.failedForNow ?? tick.rest ?? tick.isResumed) !== undefined ||
  positionsIn(tick).some(({ after }) => after.some(isSessionWaitEndKey)) ||
  tick.parts.some((runEvents) => eventsOf(runEvents).some(({ type }) => type === "deadline"))

/** `from` is the tick of the failure. */
export const listUnawareTicks = ({ history, deliveredAt, ticks }: Failures, from: number): ReadonlyArray<KeptTick> => {
  const unaware: Array<KeptTick> = []
  if (ticks[from]?.parts.some(hasFailure) !== true) return unaware
  const affectedRuns = new Set<string>()
  const isInsideAffected = (place: string): boolean => [...affectedRuns].some((run) => isAtOrInside(place, run))
  const isAffected = (runEvents: RunEvents): boolean =>
    hasFailure(runEvents) ||
    isInsideAffected(runEvents.run) ||
    [...affectedRuns].some((run) => isAtOrInside(run, runEvents.run))
  for (const tick of ticks.slice(from)) {
    const { parts, seq } = tick
    const isLate = ({ run }: RunEvents): boolean =>
      !isStoredSleep({ place: run }) && (deliveredAt.get(run) ?? Infinity) < seq
    if (concernsWholeJob(tick) || parts.some(isLate)) break
    const positions = positionsIn(tick)
    const received = positions.flatMap(({ after }) => after.map(placeOfKey)).filter((run) => affectedRuns.has(run))
    // an opening holds a part of its owner's order, so the rest of that order cannot stay without it
    const opened = parts.flatMap((runEvents) =>
      runEvents.opened !== undefined && isAffected(runEvents) ? runEvents.run : []
    )
    for (const run of [...received, ...opened]) {
      const { caller } = history.at(run)
      if (caller === undefined) return unaware
      affectedRuns.add(caller.storedRun.run.opening.place)
    }
    // within one tick, a failure spreads to the runs around it, and from those to the runs inside them
    for (let count = -1; count < affectedRuns.size;) {
      count = affectedRuns.size
      for (const { run } of parts.filter(isAffected)) affectedRuns.add(run)
    }
    const without = parts.flatMap(({ run }) => (affectedRuns.has(run) ? run : []))
    const keepsOrder = tick.turn !== undefined && !isInsideAffected(tick.turn.of)
    if (keepsOrder || without.length < parts.length) unaware.push({ seq, ...(without.length > 0 && { without }) })
  }
  return unaware
}
