/**
 * Seeds Effect's `Random` inside a job, so that a replay draws the numbers of the first run.
 *
 * - **One sequence for each place.** A replay skips finished parts, steps, handlers and commits. So each has its own
 *   sequence, and so does each retry.
 * - **Only the log has the seed**, which `crypto` has drawn. Services see the salt in every idempotency key, so the salt
 *   stands in only for a job without a seed, as in a sweep.
 * - **Ids stay apart.** Run ids and idempotency keys never come from `Random` (`data/randomIds.ts`).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import { sha256 } from "../../data/digest.ts"
import { hasBehaviour } from "../../data/formats/rulesVersion.ts"
import { findApplicationRandom, type SeededByJob } from "../../data/randomIds.ts"
import { currentJobOf } from "../../engine/calls/runIdentity.ts"
import type { JobHost } from "../../engine/job/state/jobHost.ts"
import { callerOf, type LiveRun, placeOfAttempt } from "../../engine/state/liveRun.ts"
import type { TickStore } from "../tickStore.ts"

type Host = JobHost<LiveRun> & { readonly store: TickStore; readonly seed: string | undefined }

class JobRandom implements SeededByJob {
  readonly isSeededByJob = true
  private readonly job: Host
  /** For code that no replay repeats, such as an undo. */
  private readonly outerRandom: Random.Random
  /** By the places of the job or of a part, or by a handler. Weak, because a job may run millions of handlers. */
  private sequences: WeakMap<object, Random.Random> | undefined

  constructor(job: Host, outerRandom: Random.Random) {
    this.job = job
    this.outerRandom = outerRandom
  }

  nextIntUnsafe(): number {
    return this.findSequence().nextIntUnsafe()
  }

  nextDoubleUnsafe(): number {
    return this.findSequence().nextDoubleUnsafe()
  }

  private findSequence(): Random.Random {
    const fiber = Fiber.getCurrent()
    if (fiber === undefined) return this.outerRandom
    const running = currentJobOf(fiber)
    if (running?.engine.job === this.job) return this.sequenceOf(running.places, () => running.places.prefix)
    const caller = callerOf(fiber)
    if (caller?.live.engine.job === this.job) return this.sequenceOf(caller, () => placeOfAttempt(caller))
    return this.outerRandom
  }

  private sequenceOf(owner: object, place: () => string): Random.Random {
    this.storeSeed()
    const sequences = (this.sequences ??= new WeakMap())
    const sequence =
      sequences.get(owner) ??
      Effect.runSync(
        Random.withSeed(Random.Random, sha256(JSON.stringify(["random", this.job.seed ?? this.job.salt, place()])))
      )
    sequences.set(owner, sequence)
    return sequence
  }

  /** The first tick holds the seed, and a job that only runs nested jobs would store none. */
  private storeSeed(): void {
    const { store } = this.job
    if (store.length > 0) return
    store.announceIfNew()
    store.refreshAge(0)
  }
}

/** Leaves a `Random` alone that the application has provided, as a test does with `Random.withSeed`. */
export const withJobRandom =
  (job: Host) =>
  <R>(services: Context.Context<R>): Context.Context<R> => {
    // an imported session has no salt
    const isSeeded = hasBehaviour(job.replay.rules, "seedsRandom") && job.isReplayable && job.salt !== ""
    if (!isSeeded || findApplicationRandom(services) !== undefined) return services
    return Context.add(services, Random.Random, new JobRandom(job, Context.get(services, Random.Random)))
  }
