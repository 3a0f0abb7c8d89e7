/**
 * Measures the time that counts towards `maxWait`. A wait for permits does not count, or a long plan would fail where
 * a short one passes.
 */
import type { Parking } from "@toolscope/core/internal/shared/limits"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** Stands still while a group of attempts waits for permits. */
export class Stopwatch {
  readonly running: Latch.Latch = Latch.makeUnsafe(true)
  private readonly clock: Clock.Clock
  private stoppedAt: number | undefined
  private skipped = 0

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  get time(): number {
    return this.stoppedAt ?? this.clock.currentTimeMillisUnsafe() - this.skipped
  }

  stop(): void {
    this.stoppedAt = this.time
    this.running.closeUnsafe()
  }

  /** Does not count the time before `at`, which may lie ahead. */
  resume(at: number = this.clock.currentTimeMillisUnsafe()): void {
    if (this.stoppedAt === undefined) return
    this.skipped = at - this.stoppedAt
    this.stoppedAt = undefined
    this.running.openUnsafe()
  }
}

/** The time of one attempt. */
export class WaitTime {
  private readonly begun = Latch.makeUnsafe()
  private readonly watch: Stopwatch
  private since: number | undefined

  constructor(watch: Stopwatch) {
    this.watch = watch
  }

  get elapsed(): number {
    return this.since === undefined ? 0 : this.watch.time - this.since
  }

  begin(): void {
    this.since = this.watch.time
    this.begun.openUnsafe()
  }

  awaitElapsed(millis: number): Effect.Effect<void> {
    return this.begun.await.pipe(
      Effect.andThen(this.watch.running.await),
      Effect.flatMap(() => Effect.sleep(Math.ceil(millis - this.elapsed))),
      Effect.flatMap(() => (this.elapsed < millis ? this.awaitElapsed(millis) : Effect.void))
    )
  }
}

/** The attempts of a line that share a bottleneck. Time runs for as many of the oldest as fit through it. */
export class Rivals {
  private timed = 0
  private readonly behind = new Map<WaitTime, Parking>()

  add(time: WaitTime, parking: Parking): void {
    this.behind.set(time, parking)
    this.moveUp()
  }

  remove(time: WaitTime): void {
    if (!this.behind.delete(time)) this.timed--
    this.moveUp()
  }

  private moveUp(): void {
    for (const [time, { bottleneck }] of this.behind) {
      if (this.timed >= bottleneck.size) return
      this.behind.delete(time)
      this.timed++
      time.begin()
    }
  }
}
