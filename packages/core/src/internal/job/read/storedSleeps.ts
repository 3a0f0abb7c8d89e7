/** Reads from the ticks of a job what has become of its sleeps. A timeout is a sleep too. */
import { isStoredSleep } from "../../engine/job/state/places.ts"
import { decodeOpening, type Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { endsSleep } from "../retry/failures.ts"

/** The earliest time of day at which a sleep may end that has neither ended nor been interrupted, or `Infinity`. */
export const findFirstSleepEnd = (ticks: ReadonlyArray<Tick>): number => {
  const endsByPlace = new Map<string, number>()
  for (const { parts, time } of ticks)
    for (const runEvents of parts) {
      const { opened, run: place } = runEvents
      if (!isStoredSleep({ place })) continue
      if (opened !== undefined) endsByPlace.set(place, time + (decodeOpening(opened).opening.pause ?? Infinity))
      if (endsSleep(runEvents) || eventsOf(runEvents).some(({ type }) => type === "abandoned"))
        endsByPlace.delete(place)
    }
  return [...endsByPlace.values()].reduce((first, end) => Math.min(first, end), Infinity)
}

/** Whether a sleep has ended in these ticks, and whether the job has begun anything after the last such end. */
export const readLastSleepEnd = (ticks: ReadonlyArray<Tick>): { hasEnded: boolean; hasWorkAfterIt: boolean } => {
  const allRunEvents = ticks.flatMap((tick) => tick.parts)
  const index = allRunEvents.findLastIndex(endsSleep)
  return {
    hasEnded: index !== -1,
    hasWorkAfterIt: allRunEvents.slice(index + 1).some(({ opened }) => opened !== undefined)
  }
}
