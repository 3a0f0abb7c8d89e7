/**
 * Replays the sleeps that a job has stored from inside a call of another `Program`, before such calls were steps. Those
 * were the timers of the request, which a replay no longer sets. The log does not say whose a stored sleep is, so we know them
 * by their lengths and their sequence.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { RunningJob } from "../../engine/job/state/places.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import type { Job } from "../job.ts"

/** A timer that a call may have set, and how it has ended. */
export interface Timer {
  readonly millis: number
  /** Absent if it may have ended in either way. */
  readonly hasElapsed?: boolean
  /** The call may then have set one of these. */
  readonly next: () => ReadonlyArray<Timer>
}

/** For each call, the timers that may come next. Parallel calls number their stored sleeps in turns, so they share this set. */
const expectedTimersOf = memoize((_: RunningJob) => new Set<ReadonlyArray<Timer>>())

/** Replays the next stored requests, for as long as they are expected timers. */
const replayExpectedTimers = Effect.fnUntraced(function* (running: RunningJob, { history, replay }: Job) {
  const expected = expectedTimersOf(running)
  for (let place = running.places.nextSleepPlace; place === replay.jobOrder.nextUnreplayedRun;) {
    const millis = history.openingOf(place)?.opening.pause
    const events = history.recordsOf(place)?.flatMap(eventsOf) ?? []
    const hasElapsed = events.some((event) => event.type === "ended" && event.result === "success")
    const fits = (timer: Timer): boolean => timer.millis === millis && (timer.hasElapsed ?? hasElapsed) === hasElapsed
    const choices = [...expected].findLast((timers) => timers.some(fits))
    const timer = choices?.find(fits)
    if (choices === undefined || timer === undefined) return
    expected.delete(choices)
    expected.add([...timer.next()])
    const sleep = yield* Effect.forkDetach(Effect.sleep(timer.millis), { startImmediately: true })
    if (!hasElapsed) sleep.interruptUnsafe()
    place = running.places.nextSleepPlace
  }
})

/** The call has set at most one of the `first` timers. */
export const replaySleepsOfCall = Effect.fnUntraced(function* (
  running: RunningJob,
  job: Job,
  first: ReadonlyArray<Timer>
) {
  const choices = [...first]
  expectedTimersOf(running).add(choices)
  yield* replayExpectedTimers(running, job)
  // a timeout around the call may have begun its own stored sleep in between
  yield* Effect.yieldNow
  yield* replayExpectedTimers(running, job)
  expectedTimersOf(running).delete(choices)
})

const storedToolsOf = memoize(
  ({ snapshot }: Job) =>
    new Set(snapshot.ticks.flatMap(({ parts }) => parts.map(({ opened }): unknown => Object(Object(opened).plan).call)))
)

export const hasStoredStep = (job: Job, name: string): boolean => storedToolsOf(job).has(name)
