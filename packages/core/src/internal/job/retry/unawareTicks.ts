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
import { isPause } from "../../engine/job/state/places.ts"
import { isSessionWaitEndKey, placeOfKey } from "../../engine/job/state/replayOrder.ts"
import type { Part, Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { isAtOrInside } from "../../plan/node.ts"
import type { Event, Note } from "../../run/event.ts"
import { type Failures, isEnd, isFailedCommit, positionsIn } from "./failures.ts"

const showsFailure = (event: Event | Note): boolean =>
  (isEnd(event) && event.result !== "success") || event.type === "timeout" || isFailedCommit(event)

/** A pause fails whenever its timeout is no longer needed. */
const hasFailure = (part: Part): boolean => !isPause({ place: part.run }) && eventsOf(part).some(showsFailure)

/** Whether the job as a whole has done something, or has met what a retry handles in another way. */
const concernsWholeJob = (tick: Tick): boolean =>
  (tick.input ?? tick.end ?? tick.failedForNow ?? tick.rest ?? tick.isResumed) !== undefined ||
  positionsIn(tick).some(({ after }) => after.some(isSessionWaitEndKey)) ||
  tick.parts.some((part) => eventsOf(part).some(({ type }) => type === "deadline"))

/** Returns their sequence numbers. `from` is the tick of the failure. */
export const listUnawareTicks = ({ history, deliveredAt, ticks }: Failures, from: number): ReadonlyArray<number> => {
  const unaware: Array<number> = []
  if (ticks[from]?.parts.some(hasFailure) !== true) return unaware
  const affectedRuns = new Set<string>()
  const isInsideAffected = (place: string): boolean => [...affectedRuns].some((run) => isAtOrInside(place, run))
  const isAffected = (part: Part): boolean =>
    hasFailure(part) || isInsideAffected(part.run) || [...affectedRuns].some((run) => isAtOrInside(run, part.run))
  for (const tick of ticks.slice(from)) {
    const isLate = ({ run }: Part): boolean => !isPause({ place: run }) && (deliveredAt.get(run) ?? Infinity) < tick.seq
    if (concernsWholeJob(tick) || tick.parts.some(isLate)) break
    const positions = positionsIn(tick)
    const received = positions.flatMap(({ after }) => after.map(placeOfKey)).filter((run) => affectedRuns.has(run))
    if (received.length === 0 && !tick.parts.some(isAffected) && !positions.some(({ of }) => isInsideAffected(of))) {
      if (tick.parts.length + positions.length > 0) unaware.push(tick.seq)
      continue
    }
    for (const { run } of tick.parts) affectedRuns.add(run)
    // an opening holds a part of its owner's order, so the rest of that order cannot stay without it
    const opened = tick.parts.flatMap(({ opened, run }) => (opened === undefined ? [] : run))
    for (const run of [...received, ...opened]) {
      const { caller } = history.at(run)
      if (caller === undefined) return unaware
      affectedRuns.add(caller.storedRun.run.opening.place)
    }
  }
  return unaware
}
