/**
 * Holds new replies back while the heap is nearly full, in a service without `concurrency`. `HeapLimit` owns the number
 * of replies that may start before its next check, and the timer of those checks, which runs only while it holds any back.
 *
 * - **Room in proportion.** The more replies run, the more of the heap must be free, but the reserve takes only a
 *   share of the *room*: the most free bytes seen since no reply ran. So an application whose own data fills most of the
 *   heap still runs as many as fit, and garbage that is not collected yet only lowers that number.
 * - **Somebody always starts.** A reply never waits while none runs, and one starts every two seconds however full the
 *   heap is, because those that run may be waiting for one that does not.
 * - **A few at a time.** A reply takes its memory only after its start, so neither the queue nor a large burst starts at once.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { currentHeap, type Heap } from "@toolscope/core/internal/shared/platform"
import { Harness } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { sleepInRealTime } from "./processes.ts"

/** The heap that a service watches. Tests provide another. */
export const WatchedHeap: Context.Reference<Heap> = Context.Reference("@toolscope/agent/WatchedHeap", {
  defaultValue: currentHeap
})

const checkEveryMillis = 50
const startsPerCheck = 5
const maxChecksWithoutStart = 2_000 / checkEveryMillis

/** Each running reply keeps this much free, for the results that it has yet to get. */
const growthBytesPerReply = 128 * 2 ** 10

/** Each also adds this much to a reserve for larger results and for the collector, up to a share of the heap and of the room. */
const reserveBytesPerReply = 2 * 2 ** 20
const maxReserveShareOfHeap = 0.15
const maxReserveShareOfRoom = 0.25

/**
 * A reply that was added since the last check may not have loaded its chat yet, so it counts as this much. The sum is
 * capped, so that a burst of small replies starts at once in a heap that is half free.
 */
const loadingBytesPerReply = 2 ** 20
const maxLoadingBytes = 32 * 2 ** 20

const fullHeapWarning =
  "new replies wait, because the heap is nearly full. Raise --max-old-space-size, or set concurrency to choose the limit yourself"

export class HeapLimit {
  private readonly heap: Heap
  private readonly onStall: () => void
  /** Open from the moment that a reply is held back until a check finds room to spare. */
  readonly isHolding: Latch.Latch = Latch.makeUnsafe()
  private allowedStarts = Infinity
  private checksWithoutStart = 0
  private addedSinceCheck = 0
  private roomBytes = 0

  constructor(heap: Heap, onStall: () => void = () => {}) {
    this.heap = heap
    this.onStall = onStall
  }

  /** "Room in proportion" */
  private hasRoomBeside(running: number): boolean {
    const freeBytes = this.heap.readFreeBytes()
    this.roomBytes = Math.max(this.roomBytes, freeBytes)
    const reserveBytes = Math.min(
      running * reserveBytesPerReply,
      this.heap.limitBytes * maxReserveShareOfHeap,
      this.roomBytes * maxReserveShareOfRoom
    )
    const loadingBytes = Math.min(this.addedSinceCheck * loadingBytesPerReply, maxLoadingBytes)
    return freeBytes >= reserveBytes + loadingBytes + running * growthBytesPerReply
  }

  /** Whether a reply may start beside those that run. If not, the checks begin. */
  admits(running: number): boolean {
    // The application's own data may have grown, so measure the room anew.
    if (running === 0) this.roomBytes = 0
    const mustStart = running === 0 || this.checksWithoutStart >= maxChecksWithoutStart
    if (mustStart || (this.allowedStarts > 0 && this.hasRoomBeside(running))) return true
    this.allowedStarts = 0
    this.isHolding.openUnsafe()
    return false
  }

  recordStart(): void {
    this.allowedStarts = Math.max(0, this.allowedStarts - 1)
    this.addedSinceCheck++
    this.checksWithoutStart = 0
  }

  /** Lets a reply take the place of one that has ended, without waiting for the next check. */
  recordEnd(): void {
    this.allowedStarts++
    this.addedSinceCheck = Math.max(0, this.addedSinceCheck - 1)
  }

  /**
   * Offers a few starts to the replies that wait. Stops holding if `startWaiting` leaves some unused. Calls `onStall`
   * if none has started for two seconds.
   */
  check(startWaiting: () => void): void {
    this.allowedStarts = startsPerCheck
    this.checksWithoutStart++
    if (this.checksWithoutStart === maxChecksWithoutStart) this.onStall()
    this.addedSinceCheck = 0
    startWaiting()
    if (this.allowedStarts === 0) return
    this.allowedStarts = Infinity
    this.checksWithoutStart = 0
    this.isHolding.closeUnsafe()
  }
}

/** Returns `undefined` if the heap's limit is unknown, and in a fault injection test, whose runs must be repeatable. */
export const makeHeapLimit = Effect.fnUntraced(function* (
  startWaiting: () => void
): Effect.fn.Return<HeapLimit | undefined, never, Scope.Scope> {
  const heap = yield* WatchedHeap
  if (heap.limitBytes === Infinity || (yield* Harness) !== undefined) return undefined
  // The application has set no limit that would explain a long wait, so tell it.
  const limit = new HeapLimit(heap, () => warnOnce(fullHeapWarning))
  yield* limit.isHolding.await.pipe(
    Effect.andThen(sleepInRealTime(checkEveryMillis)),
    Effect.map(() => limit.check(startWaiting)),
    Effect.forever,
    Effect.forkScoped
  )
  return limit
})
