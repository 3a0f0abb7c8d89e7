/**
 * Many timers on one sleeping fiber. A fan-out of 10,000 calls has 10,000 timeouts, but only the earliest needs a
 * sleep. When that ends, `Timers` wakes the engine, which takes the due callbacks and runs them in a tick.
 *
 * - **In order.** Timers fire by due time, then in the order in which they were armed.
 * - **Never cancelled.** A callback must check that it still applies. Most timeouts become obsolete, and removing them
 *   in bulk, whenever the heap has doubled, is cheaper than removing each one.
 * - **Stalls do not count.** A call must not time out because its process was frozen, its event loop blocked or its log
 *   stalled. So if `isStalledSince` is given, we sleep in slices of at most a second. If a slice ends more than a
 *   second late, or the log has stalled in it, we turn our time back to the start of that slice.
 */
import type { Clock } from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"

/**
 * One timer. It is a class, because V8 may allocate object literals directly in its old generation. A timer there would
 * keep its attempt in memory until the next full collection.
 */
class Timer {
  readonly dueAt: number
  /** Counts the timers as they are armed, to order those with one due time. */
  readonly order: number
  readonly onElapsed: () => void
  /** The timer is obsolete once this is over ("Never cancelled"). */
  readonly subject: { readonly isOver: boolean } | undefined

  constructor(dueAt: number, order: number, onElapsed: () => void, subject: Timer["subject"]) {
    this.dueAt = dueAt
    this.order = order
    this.onElapsed = onElapsed
    this.subject = subject
  }
}

export class Timers {
  /** A binary heap, with the next timer at index 0. */
  private readonly heap: Array<Timer> = []
  private order = 0
  private sleeper: Fiber.Fiber<void> | undefined
  /** When the sleeper will wake, or `Infinity` if none sleeps. */
  private sleepsUntil = Infinity
  /** Set when the sleeper wakes. Taking timers earlier could overtake an answer of the same instant. */
  hasElapsed = false
  /** The heap size at which obsolete timers are removed ("Never cancelled"). */
  private compactAtSize = minCompactSize
  private sleepsSince = 0
  /** By how much stalls have turned our time back. In whole microseconds, because the clock cannot sleep for less. */
  private discountedMicros = 0

  private readonly clock: Clock
  private readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  private readonly wake: () => void
  private readonly isStalledSince: ((since: number) => boolean) | undefined

  /**
   * `wake` signals that {@link takeDue} has work. `isStalledSince` says whether the log has stalled since a given time.
   */
  constructor(
    clock: Clock,
    fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>,
    wake: () => void,
    isStalledSince?: (since: number) => boolean
  ) {
    this.isStalledSince = isStalledSince
    this.clock = clock
    this.fork = fork
    this.wake = wake
  }

  /** The time in milliseconds, without stalls. A correction of the wall clock does not change it. */
  now(): number {
    const now = (Number(this.clock.monotonicTimeNanosUnsafe() / 1_000n) - this.discountedMicros) / 1_000
    const wasFrozen = this.isStalledSince !== undefined && now - this.sleepsUntil > maxSliceMillis
    return wasFrozen ? this.discountSlice(now) : now
  }

  /** `at` is a time as {@link now} counts it. */
  arm(at: number, onElapsed: () => void, subject?: Timer["subject"]): void {
    if (!Number.isFinite(at)) return
    const dueAt = roundToMicros(at)
    if (this.heap.length >= this.compactAtSize) this.removeObsolete()
    this.insert(new Timer(dueAt, this.order++, onElapsed, subject))
    this.sleep()
  }

  /** Returns the callbacks of the timers that have elapsed, in the order of their times ("In order"). */
  takeDue(): ReadonlyArray<() => void> {
    this.hasElapsed = false
    const now = this.now()
    const callbacks: Array<() => void> = []
    while (this.heap.length > 0 && this.heap[0]!.dueAt <= now) callbacks.push(this.removeFirst())
    this.sleep()
    return callbacks
  }

  clear(): void {
    const { sleeper } = this
    this.heap.length = 0
    this.sleeper = undefined
    this.sleepsUntil = Infinity
    this.hasElapsed = false
    sleeper?.interruptUnsafe()
  }

  /**
   * Makes sure that a fiber sleeps until the earliest timer, or for one slice. Replaces a sleeper that would wake too
   * late.
   */
  private sleep(): void {
    const dueAt = this.heap[0]?.dueAt
    if (dueAt === undefined || dueAt >= this.sleepsUntil) return
    const previousSleeper = this.sleeper
    const now = this.endSlice()
    const wakeAt = this.isStalledSince === undefined ? dueAt : Math.min(dueAt, roundToMicros(now + maxSliceMillis))
    this.sleepsSince = now
    this.sleepsUntil = wakeAt
    const millis = Math.max(0, wakeAt - now)
    let sleeper = this.fork(this.clock.sleep(Duration.millis(millis)))
    // the clock of a test may return at once without advancing, and we would then recurse without end
    if (sleeper.pollUnsafe() !== undefined && this.now() < wakeAt) sleeper = this.fork(Effect.yieldNow)
    // during the fork, an earlier timer was armed or all were cleared
    if (this.sleepsUntil !== wakeAt) {
      sleeper.interruptUnsafe()
      return
    }
    this.sleeper = sleeper
    previousSleeper?.interruptUnsafe()
    sleeper.addObserver(() => {
      if (this.sleeper !== sleeper) return
      const now = this.endSlice()
      // a slice has ended, or the clock has woken us a little early
      if (this.heap.length > 0 && this.heap[0]!.dueAt > now) this.sleep()
      else {
        this.hasElapsed = true
        this.wake()
      }
    })
  }

  /** Ends the current slice of sleep, discounts it if the log has stalled, and returns the time. */
  private endSlice(): number {
    const now = this.now()
    const hasStalled =
      this.sleepsUntil !== Infinity &&
      this.isStalledSince?.(roundToMicros(this.sleepsSince + this.discountedMicros / 1_000)) === true
    this.sleepsUntil = Infinity
    return hasStalled ? this.discountSlice(now) : now
  }

  /** Discounts the current slice, by turning the time back to its start ("Stalls do not count"). */
  private discountSlice(now: number): number {
    this.discountedMicros += Math.round((now - this.sleepsSince) * 1_000)
    return this.sleepsSince
  }

  private removeObsolete(): void {
    const { heap } = this
    const remaining = heap.filter(({ subject }) => subject?.isOver !== true)
    // a sorted array is a heap
    remaining.sort((a, b) => (firesBefore(a, b) ? -1 : 1))
    heap.length = 0
    for (const entry of remaining) heap.push(entry)
    this.compactAtSize = Math.max(minCompactSize, 2 * heap.length)
  }

  private insert(entry: Timer): void {
    const { heap } = this
    let i = heap.push(entry) - 1
    while (i > 0) {
      const parent = (i - 1) >> 1
      if (firesBefore(heap[parent]!, entry)) break
      heap[i] = heap[parent]!
      i = parent
    }
    heap[i] = entry
  }

  private removeFirst(): () => void {
    const { heap } = this
    const first = heap[0]!
    const last = heap.pop()!
    if (heap.length > 0) {
      let i = 0
      for (;;) {
        let child = 2 * i + 1
        if (child >= heap.length) break
        if (child + 1 < heap.length && firesBefore(heap[child + 1]!, heap[child]!)) child++
        if (firesBefore(last, heap[child]!)) break
        heap[i] = heap[child]!
        i = child
      }
      heap[i] = last
    }
    return first.onElapsed
  }
}

const minCompactSize = 64

/** The longest sleep, and how late it may end and still count, in milliseconds. */
const maxSliceMillis = 1_000

const roundToMicros = (millis: number): number => Math.round(millis * 1_000) / 1_000

const firesBefore = (a: Timer, b: Timer): boolean => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.order < b.order)

/**
 * Like `Effect.timeoutOption`, but after the timeout does not wait for the interrupted Effect, which may be
 * uninterruptible, or hang.
 */
export const timeoutDetached = <A, E>(self: Effect.Effect<A, E>, millis: number): Effect.Effect<Option.Option<A>, E> =>
  Effect.flatMap(Effect.forkDetach(self, { startImmediately: true }), (fiber) =>
    Effect.flatMap(Effect.timeoutOption(Fiber.await(fiber), millis), (exit) => {
      if (Option.isSome(exit)) return Effect.map(exit.value, Option.some)
      fiber.interruptUnsafe()
      return Effect.succeedNone
    })
  )
