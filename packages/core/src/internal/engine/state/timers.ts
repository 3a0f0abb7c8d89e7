/**
 * `Timers` owns a heap of timers and the one fiber that sleeps for them. The engine runs their callbacks.
 *
 * - **In order.** Timers fire by due time, then in the order in which they were armed.
 * - **Never cancelled.** A callback must check that it still applies. Most timeouts become obsolete, and removing
 *   them in bulk, whenever the heap has doubled, is cheaper than removing each one.
 * - **Stalls do not count.** With `isAway`, time pauses while the process is frozen, its event loop is blocked or
 *   its log stalls. A freeze shows only afterwards, so we sleep in parts of at most a second, and discount a late part.
 */
import type { Clock } from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"

/**
 * A class, because V8 may allocate literals among its old objects. A timer there would keep its attempt in memory until the next full collection.
 */
class Entry {
  readonly due: number
  readonly order: number
  readonly then: () => void
  /** The timer is obsolete once this is over ("Never cancelled"). */
  readonly of: { readonly isOver: boolean } | undefined

  constructor(due: number, order: number, then: () => void, of: Entry["of"]) {
    this.due = due
    this.order = order
    this.then = then
    this.of = of
  }
}

export class Timers {
  private readonly heap: Array<Entry> = []
  private order = 0
  private sleeper: Fiber.Fiber<void> | undefined
  private sleepsUntil = Infinity
  /** Set when the sleeper wakes. Taking timers earlier could overtake an answer of the same instant. */
  hasElapsed = false
  /** The heap size at which obsolete timers are removed ("Never cancelled"). */
  private fullAt = smallest
  private sleepsSince = 0
  /** The discounted time ("Stalls do not count"), in whole microseconds, because the clock cannot sleep for less. */
  private lost = 0

  private readonly clock: Clock
  private readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  private readonly wake: () => void
  private readonly isAway: ((since: number) => boolean) | undefined

  /** `wake` signals that {@link takeDue} has work. `isAway` says whether the log has stalled since a given time. */
  constructor(
    clock: Clock,
    fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>,
    wake: () => void,
    isAway?: (since: number) => boolean
  ) {
    this.isAway = isAway
    this.clock = clock
    this.fork = fork
    this.wake = wake
  }

  /** Monotonic: a correction of the wall clock neither shortens nor lengthens a bound. */
  now(): number {
    const now = (Number(this.clock.monotonicTimeNanosUnsafe() / 1_000n) - this.lost) / 1_000
    return this.isAway === undefined || now - this.sleepsUntil <= longestPart ? now : this.lose(now)
  }

  /** `at` is a time as {@link now} counts it. */
  arm(at: number, then: () => void, of?: Entry["of"]): void {
    if (!Number.isFinite(at)) return
    const due = rounded(at)
    if (this.heap.length >= this.fullAt) this.removePointless()
    this.insert(new Entry(due, this.order++, then, of))
    this.sleep()
  }

  /** Returns the callbacks of the timers that have elapsed, in the order of their times ("In order"). */
  takeDue(): ReadonlyArray<() => void> {
    this.hasElapsed = false
    const now = this.now()
    const due: Array<() => void> = []
    while (this.heap.length > 0 && this.heap[0]!.due <= now) due.push(this.removeFirst())
    this.sleep()
    return due
  }

  clear(): void {
    const { sleeper } = this
    this.heap.length = 0
    this.sleeper = undefined
    this.sleepsUntil = Infinity
    this.hasElapsed = false
    sleeper?.interruptUnsafe()
  }

  private sleep(): void {
    const due = this.heap[0]?.due
    if (due === undefined || due >= this.sleepsUntil) return
    const previous = this.sleeper
    const now = this.endPart()
    const next = this.isAway === undefined ? due : Math.min(due, rounded(now + longestPart))
    this.sleepsSince = now
    this.sleepsUntil = next
    const millis = Math.max(0, next - now)
    let sleeper = this.fork(this.clock.sleep(Duration.millis(millis)))
    // the clock of a test may return at once without advancing, and we would then recurse without end
    if (sleeper.pollUnsafe() !== undefined && this.now() < next) sleeper = this.fork(Effect.yieldNow)
    // during the fork, an earlier timer was armed or all were cleared
    if (this.sleepsUntil !== next) {
      sleeper.interruptUnsafe()
      return
    }
    this.sleeper = sleeper
    previous?.interruptUnsafe()
    sleeper.addObserver(() => {
      if (this.sleeper !== sleeper) return
      const now = this.endPart()
      // a part has ended, or the clock has woken us a little early
      if (this.heap.length > 0 && this.heap[0]!.due > now) this.sleep()
      else {
        this.hasElapsed = true
        this.wake()
      }
    })
  }

  /** Ends the present sleep, and returns the time. */
  private endPart(): number {
    const now = this.now()
    const isAway =
      this.sleepsUntil !== Infinity && this.isAway?.(rounded(this.sleepsSince + this.lost / 1_000)) === true
    this.sleepsUntil = Infinity
    return isAway ? this.lose(now) : now
  }

  /** Discounts the current part, by turning the time back to its start ("Stalls do not count"). */
  private lose(now: number): number {
    this.lost += Math.round((now - this.sleepsSince) * 1_000)
    return this.sleepsSince
  }

  private removePointless(): void {
    const { heap } = this
    const left = heap.filter(({ of }) => of?.isOver !== true)
    // a sorted array is a heap
    left.sort((a, b) => (before(a, b) ? -1 : 1))
    heap.length = 0
    for (const entry of left) heap.push(entry)
    this.fullAt = Math.max(smallest, 2 * heap.length)
  }

  private insert(entry: Entry): void {
    const { heap } = this
    let i = heap.push(entry) - 1
    while (i > 0) {
      const up = (i - 1) >> 1
      if (before(heap[up]!, entry)) break
      heap[i] = heap[up]!
      i = up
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
        if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++
        if (before(last, heap[child]!)) break
        heap[i] = heap[child]!
        i = child
      }
      heap[i] = last
    }
    return first.then
  }
}

const smallest = 64

/** The longest sleep, and how late it may end and still count, in milliseconds. */
const longestPart = 1_000

const rounded = (millis: number): number => Math.round(millis * 1_000) / 1_000

const before = (a: Entry, b: Entry): boolean => a.due < b.due || (a.due === b.due && a.order < b.order)

/**
 * Returns the result if it comes in time. Otherwise interrupts the Effect, and does not wait for its end: it may be uninterruptible, or hang.
 */
export const timeoutDetached = <A, E>(self: Effect.Effect<A, E>, millis: number): Effect.Effect<Option.Option<A>, E> =>
  Effect.flatMap(Effect.forkDetach(self, { startImmediately: true }), (fiber) =>
    Effect.flatMap(Effect.timeoutOption(Fiber.await(fiber), millis), (exit) => {
      if (Option.isSome(exit)) return Effect.map(exit.value, Option.some)
      fiber.interruptUnsafe()
      return Effect.succeedNone
    })
  )
