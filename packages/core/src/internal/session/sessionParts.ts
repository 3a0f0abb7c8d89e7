/**
 * Implements `session.once` and `session.bookmark`, and knows which code may use a session now.
 *
 * A chat wraps each reply in `session.once`. The job stores the result of such a *part*, so a replay returns it without
 * running the part's fan-outs again. With a bookmark, the replay does not even read them from the log.
 *
 * That has a price: only the job's own code may use its session, because a replay may skip any other code. And while a
 * part runs, only that part may use it, because a replay skips all fan-outs that ran during the part.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { currentJobOf } from "../engine/calls/runIdentity.ts"
import { TickEngine } from "../engine/engine.ts"
import { CurrentJob, Places, type RunningJob } from "../engine/job/state/places.ts"
import type { Engine } from "../engine/state/liveRun.ts"
import { enclosingAtomicScope } from "../engine/undo/atomic.ts"
import type { Job } from "../job/job.ts"
import { type InputPlace, once, type SessionStateForParts, type PartOptions } from "../job/replay/storedInputs.ts"
import { divergeIfBookmarkUnused, noBookmark, takeBookmark } from "./bookmark.ts"
import type { Bookmark } from "./types.ts"

/** What the parts need of their session. */
interface SessionOfParts {
  readonly id: string
  readonly engine: Engine
  /** Gives access to the session's counters and budget. A part stores them with its result, and a replay restores them. */
  readonly savedState: () => SessionStateForParts
  /**
   * Counts a part that begins, and returns the job and the place under which its result is stored. The log calls that
   * result an *input*, like every value that a replay reads and does not compute again.
   */
  readonly beginPart: () => InputPlace
  readonly hasRunningFanout: () => boolean
}

/**
 * Whether this is a `Job` of this copy of the core, and not a part inside one. Avoids `instanceof Job`, which would put
 * all the code of jobs into the bundle of each session.
 */
export const isWholeJob = (job: RunningJob | undefined): job is Job =>
  job?.engine instanceof TickEngine && Object.is(job, job.engine.job)

export class SessionParts {
  private readonly session: SessionOfParts
  /** Identifies the job or part that may use the session now, by the object that numbers its runs. Absent outside a job. */
  private placesOfAllowedCode: Places | undefined
  /** The job that has opened the session, until its first use. Only that use can skip to a bookmark. */
  private jobBeforeFirstUse: Job | undefined
  /** The place of the part that ended last. */
  private lastPartPlace: string | undefined

  constructor(session: SessionOfParts) {
    this.session = session
  }

  /** `fiber` has opened the session. */
  onOpened(fiber: Fiber.Fiber<unknown, unknown>): void {
    const job = currentJobOf(fiber)
    this.placesOfAllowedCode = job?.places
    if (isWholeJob(job)) this.jobBeforeFirstUse = job
  }

  /**
   * While the part runs, it takes the role of the job: it numbers its own places, and only it may use the session. A
   * replay returns its stored result without running it.
   */
  once<A, E, R>(part: Effect.Effect<A, E, R>, options: PartOptions<A>): Effect.Effect<A, E, R> {
    return Effect.withFiber((fiber) => {
      const { placesOfAllowedCode: outerPlaces, session } = this
      const job = currentJobOf(fiber)
      // Outside a job's own code, store nothing. A replay skips a handler that has ended, together with its parts.
      if (outerPlaces === undefined || job === undefined) return part
      // Inside an atomic scope, store nothing either. The scope can undo only the runs that a replay begins again.
      if (enclosingAtomicScope(fiber) !== undefined) return part
      this.assertMayUseSession(fiber)
      const inputPlace = session.beginPart()
      const partJob = {
        engine: session.engine,
        session: job.session,
        places: new Places(job.session, inputPlace.place)
      }
      // end the part before storing its result, or a detached fiber could take a place in between
      const markPartEnded = Effect.sync(() => (partJob.places.hasEnded = true))
      const runPart = Effect.ensuring(Effect.provideService(part, CurrentJob, partJob), markPartEnded)
      return Effect.acquireUseRelease(
        Effect.sync(() => (this.placesOfAllowedCode = partJob.places)),
        () => once(session.savedState(), inputPlace, runPart, options),
        () =>
          Effect.sync(() => {
            this.placesOfAllowedCode = outerPlaces
            this.lastPartPlace = inputPlace.place
          })
      )
    })
  }

  /**
   * Skips to the bookmark that an earlier replay in this process has left, if there is one. The result has the state of
   * type `A` that the job's code had there, and a function to move the bookmark on. `key` identifies that type.
   */
  bookmark<A>(key: symbol): Effect.Effect<Bookmark<A>> {
    return Effect.withFiber((fiber) => {
      const job = this.jobBeforeFirstUse
      const isFirstUseByJob = job !== undefined && currentJobOf(fiber) === job
      if (!isFirstUseByJob || enclosingAtomicScope(fiber) !== undefined) return Effect.succeed(noBookmark)
      this.jobBeforeFirstUse = undefined
      const isIdle = () => this.placesOfAllowedCode === job.places && !this.session.hasRunningFanout()
      return takeBookmark<A>(job, this.session.savedState(), key, () => (isIdle() ? this.lastPartPlace : undefined))
    })
  }

  /** Throws unless this fiber runs the job or part that may use the session now. */
  assertMayUseSession(fiber: Fiber.Fiber<unknown, unknown>): void {
    if (this.placesOfAllowedCode !== undefined && currentJobOf(fiber)?.places !== this.placesOfAllowedCode)
      throw new Error(
        `session ${this.session.id} cannot be used here, because a replay could not repeat this request: use the session only in the program or part that opened it; while its session.once runs, use it only inside that part`
      )
    this.markUsed()
  }

  /**
   * After any other use, the session can no longer skip to a bookmark. If it has one, the ticks before it were not even
   * read, so this replay must end, and the job replays in full.
   */
  markUsed(): void {
    if (this.jobBeforeFirstUse === undefined) return
    divergeIfBookmarkUnused(this.jobBeforeFirstUse, this.session.savedState().placePrefix)
    this.jobBeforeFirstUse = undefined
  }
}
