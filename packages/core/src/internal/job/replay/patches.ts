/**
 * `Patches` decides, for one execution of a job, whether changed code takes its new path (`Session.patched`).
 *
 * - **The log decides.** A patch is on if the log has its marker. Without one, it is off if earlier code has run past this
 *   point, which holds in every later replay too. Otherwise we store the marker.
 * - **One answer for each owner**: the job, a part or a handler. A loop must not change its path halfway.
 * - **A marker has no position** in the replay order. So it shifts no place, and later code may drop the question.
 * - **A marker needs no flush.** Whatever the new path stores comes after it.
 */
import * as Effect from "effect/Effect"
import { currentJobOf } from "../../engine/calls/runIdentity.ts"
import type { History } from "../../engine/job/state/jobHost.ts"
import type { Lifecycle } from "../../engine/job/state/lifecycle.ts"
import type { ReplayOrder } from "../../engine/job/state/replayOrder.ts"
import { callerOf, type Engine, placeOfAttempt } from "../../engine/state/liveRun.ts"
import { statusIn } from "../read/readLog.ts"
import type { TickStore } from "../tickStore.ts"
import type { LogSnapshot } from "./bookmarks.ts"

interface Host {
  readonly places: { readonly prefix: string }
  readonly snapshot: LogSnapshot
  readonly history: History
  readonly lifecycle: Lifecycle
  readonly store: TickStore
  readonly engine: Engine
}

const markerPlace = (ownerPlace: string, name: string): string => `${ownerPlace}~patch:${name}`

export class Patches {
  private readonly host: Host
  private readonly failAsDiverged: (place: string, why: string) => void
  private readonly answers = new Map<string, boolean>()

  constructor(host: Host, failAsDiverged: (place: string, why: string) => void) {
    this.host = host
    this.failAsDiverged = failAsDiverged
  }

  /** `order` is the replay order of the owner at `ownerPlace`. */
  isPatched(ownerPlace: string, name: string, order: ReplayOrder): boolean {
    const place = markerPlace(ownerPlace, name)
    const answer = this.answers.get(place) ?? this.decide(place, ownerPlace, order)
    this.answers.set(place, answer)
    return answer
  }

  /** Whether that patch is on. Unlike `isPatched`, this never stores a marker. */
  hasMarker(ownerPlace: string, name: string): boolean {
    const place = markerPlace(ownerPlace, name)
    return this.answers.get(place) ?? this.host.history.inputs.has(place)
  }

  private decide(place: string, ownerPlace: string, order: ReplayOrder): boolean {
    const { engine, history, lifecycle, snapshot, store } = this.host
    if (history.inputs.has(place)) return true
    // a job that has died may be corrected, and one that has ended continues if it takes a message
    const hasJobEnded = !store.hasAppended && !["open", "died"].includes(statusIn(snapshot.ticks))
    if (!order.hasCaughtUp || hasJobEnded) return false
    // The code that a bookmark has skipped may have asked already, and got `false`. So start again with a full replay.
    if (snapshot.bookmark !== undefined && ownerPlace === this.host.places.prefix) {
      this.failAsDiverged(place, "a replay from a bookmark cannot decide a new patch")
      return false
    }
    if (lifecycle.hasEnded) return true
    store.announceIfNew()
    store.append([], engine.instant(), { input: { kind: "patch", place, value: true } })
    return true
  }
}

export const patched = (name: string): Effect.Effect<boolean> =>
  Effect.withFiber((fiber) => {
    if (typeof name !== "string" || name === "")
      return Effect.die(new Error("Session.patched: the name must be a non-empty string"))
    const running = currentJobOf(fiber)
    const caller = running === undefined ? callerOf(fiber) : undefined
    const job = (running ?? caller?.live)?.engine.job
    if (job === undefined || !job.isReplayable) return Effect.succeed(true)
    const ownerPlace = running?.places.prefix ?? placeOfAttempt(caller)
    return Effect.succeed(job.replay.patches.isPatched(ownerPlace, name, job.replay.orderOf(caller)))
  })
