/** Finds the past rounds of a job for a reader of its events, who may be many rounds behind. */
import { pastRoundOf, roundIn } from "@toolscope/core/internal/shared/rounds"
import type { Tick } from "@toolscope/core/internal/shared/runners"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { Gap, LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"
import type { StoredJob } from "./storedJob.ts"

/** How many ticks the job has stored before the round of these. */
export const countTicksBefore = (ticks: ReadonlyArray<Tick>): number => ticks[0]?.round?.ticksBefore ?? 0

export const allButFirstTick: Gap = { from: 1, to: 2 ** 31 - 1 }

/** A round that was deleted has no ticks. */
export const readPastRound = (
  { id, ticks }: StoredJob,
  number: number,
  gap?: Gap
): Effect.Effect<ReadonlyArray<Tick>, LogError, Runner> =>
  Effect.flatMap(Runner, ({ log }) => storeOf(log).read(pastRoundOf(id, number, ticks[0]!.salt!), gap))

/**
 * The number of the round that has this tick, counted over all rounds. If that round was deleted, returns an earlier
 * one, from which the reader finds the next that exists.
 */
export const findRoundOfTick = Effect.fnUntraced(function* (
  job: StoredJob,
  tick: number
): Effect.fn.Return<number, LogError, Runner> {
  if (tick >= countTicksBefore(job.ticks)) return roundIn(job.ticks)
  // a binary search: `earliest` begins at the tick or before it, and `tooLate` may not
  let earliest = 0
  let tooLate = roundIn(job.ticks)
  while (tooLate - earliest > 1) {
    const middle = Math.floor((earliest + tooLate) / 2)
    const first = yield* readPastRound(job, middle, allButFirstTick)
    if (first.length > 0 && countTicksBefore(first) <= tick) earliest = middle
    else tooLate = middle
  }
  return earliest
})
