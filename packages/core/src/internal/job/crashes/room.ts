/**
 * A `Room` admits the jobs with `maxCrashes` that share a log in this process, like a readers-writer lock. Each job has a `Seat`,
 * and runs only while it is seated. A *last try* is a run whose crash would reach the limit.
 *
 * - **A last try sits alone**, so that a crash can blame no neighbour.
 * - **First come, first seated.** Later jobs cannot starve a last try.
 * - **Only the innermost job counts.** A job with a nested job in the room waits for that one, so it disturbs nobody.
 * - **Patience ends.** We cannot see whether two jobs wait for each other. If nobody leaves for a while, the next job enters anyway.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Log } from "../../../Log.ts"

export interface Seat {
  readonly enclosing: Seat | undefined
  /** Present while the job wants to be alone: the milliseconds for which that may hold up the queue. */
  readonly exclusiveMillis: number | undefined
  /** Runs before the job gets company that it did not want, and ends its wish to be alone. */
  readonly giveUpRunningAlone: Effect.Effect<void>
}

export class Room {
  private readonly seated = new Set<Seat>()
  /** The latch of a waiting job opens when it should check again whether it may enter. */
  private readonly queue = new Map<Seat, Latch.Latch>()
  /** For each job, its nested jobs that sit or wait. */
  private readonly nested = new Map<Seat, Set<Seat>>()
  /** The seated jobs that wanted to be alone when they entered. */
  private readonly exclusiveSeats = new Set<Seat>()

  /** Call `leave` afterwards, even if this is interrupted. */
  enter(seat: Seat): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { enclosing } = seat
      if (enclosing !== undefined) this.nested.set(enclosing, (this.nested.get(enclosing) ?? new Set()).add(seat))
      const wakeUp = Latch.makeUnsafe()
      this.queue.set(seat, wakeUp)
      if (enclosing !== undefined) this.wakeFirstWaiter()
      return this.awaitAdmission(seat, wakeUp)
    })
  }

  leave(seat: Seat): void {
    for (const members of [this.seated, this.queue, this.exclusiveSeats]) members.delete(seat)
    const siblings = seat.enclosing && this.nested.get(seat.enclosing)
    if (siblings?.delete(seat) === true && siblings.size === 0) this.nested.delete(seat.enclosing!)
    this.wakeFirstWaiter()
  }

  /** Lets the first waiting job check again whether it may enter. */
  wakeFirstWaiter(): void {
    this.queue.values().next().value?.openUnsafe()
  }

  private awaitAdmission(seat: Seat, wakeUp: Latch.Latch): Effect.Effect<void> {
    return Effect.suspend(() => {
      wakeUp.closeUnsafe()
      if (this.queue.keys().next().value !== seat)
        return Effect.andThen(wakeUp.await, this.awaitAdmission(seat, wakeUp))
      const disturbed = this.listDisturbed(seat)
      if (disturbed.length === 0) return Effect.sync(() => this.admit(seat))
      const exclusiveMillis = Math.max(...disturbed.map(({ exclusiveMillis }) => exclusiveMillis!))
      const enterAnyway = Effect.map(
        Effect.forEach(disturbed, ({ giveUpRunningAlone }) => giveUpRunningAlone),
        () => this.admit(seat)
      )
      return Effect.flatMap(Effect.timeoutOption(wakeUp.await, exclusiveMillis), ({ _tag }) =>
        _tag === "Some" ? this.awaitAdmission(seat, wakeUp) : enterAnyway
      )
    })
  }

  /** The jobs that would not be alone if this one entered now. */
  private listDisturbed(seat: Seat): ReadonlyArray<Seat> {
    const isInnermost = (other: Seat): boolean => !this.nested.has(other)
    const others = [...this.exclusiveSeats].filter((other) => other.exclusiveMillis !== undefined && isInnermost(other))
    const wouldNotBeAlone = seat.exclusiveMillis !== undefined && [...this.seated].some(isInnermost)
    return wouldNotBeAlone ? [seat, ...others] : others
  }

  private admit(seat: Seat): void {
    this.queue.delete(seat)
    this.seated.add(seat)
    if (seat.exclusiveMillis !== undefined) this.exclusiveSeats.add(seat)
    this.wakeFirstWaiter()
  }
}

const rooms = new WeakMap<Log, Room>()

export const roomOf = (log: Log): Room => rooms.get(log) ?? rooms.set(log, new Room()).get(log)!
