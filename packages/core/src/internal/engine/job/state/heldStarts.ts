/**
 * `HeldStarts` owns the unfinished nested jobs that a replay has reached, and not yet begun. A stored result may be about to
 * interrupt such a job, as it did before, and the job must not write in that moment.
 *
 * - **Stored results first.** The jobs begin once the replay has delivered every result that it can.
 * - **No timer, as a rule.** We count turns of the event loop, so a replay under `TestClock` needs no adjustment.
 * - **Siblings may wait for each other.** The finished job whose result comes next may need a value from a held one. So the held jobs also
 *   begin once that job has its log, and stands still. One that the log shows as interrupted waits longer, because it could write late.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"

/** What `HeldStarts` needs of its `ReplayOrder`. */
export interface HeldStartsHost {
  readonly later: (task: () => void) => void
  /** Changes with each request and each result. */
  readonly progress: () => number
  /** Whether a result is about to be delivered, or a fiber is ready to continue. */
  readonly isMoving: () => boolean
  /** The turn that must come next, if a wait that has begun will take it. */
  readonly awaitedWait: () => string | undefined
  /** Whether the log has this turn. */
  readonly isStored: (turn: string) => boolean
  readonly sleep: (millis: number) => Effect.Effect<void>
}

/** A stored run needs some turns between its request and its result. */
const stillTurns = 4

/** A branch that polls never lets the replay rest. */
const maxTurns = 1_000

const lookEveryMillis = 500

/** See "Siblings may wait for each other". */
const stillMillis = { unfinished: 2_000, interrupted: 30_000 } as const

export class HeldStarts {
  /** How to begin each job, by its turn. */
  private readonly held = new Map<string, () => void>()
  /** The turns of the jobs that run or are held, and that an interruption would abandon. */
  readonly mayBeAbandoned: Set<string> = new Set()
  /** The progress of each nested job that runs, by its turn. It has none while it reads its log. */
  readonly running: Map<string, () => number | undefined> = new Map()
  private isLooking = false
  private watch: Fiber.Fiber<void> | undefined
  private readonly replay: HeldStartsHost

  constructor(replay: HeldStartsHost) {
    this.replay = replay
  }

  hold(turn: string): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.held.set(turn, () => resume(Effect.void))
      this.check()
      return Effect.sync(() => this.forget(turn))
    })
  }

  /** Call this whenever the replay may wait for another turn than before. */
  check(): void {
    if (this.held.size === 0 || this.isLooking) return
    this.isLooking = true
    this.look(0, 0)
  }

  private look(turns: number, still: number): void {
    const { awaitedWait, isMoving, later, progress } = this.replay
    const before = progress()
    later(() => {
      if (progress() !== before) return this.look(0, 0)
      if (isMoving() && turns < maxTurns) return this.look(turns + 1, 0)
      if (still < stillTurns) return this.look(turns, still + 1)
      this.isLooking = false
      const awaited = awaitedWait()
      // a finished job is reading its log, and may have won a race against the held ones
      if (awaited === undefined || this.held.has(awaited)) this.begin(() => true)
      else if (this.held.size > 0) this.watch ??= Effect.runFork(this.beginIfStill(0))
    })
  }

  private beginIfStill(millis: number): Effect.Effect<void> {
    const { isStored, sleep } = this.replay
    const before = this.measureProgress()
    return Effect.flatMap(sleep(lookEveryMillis), () => {
      const isStill = before !== undefined && before === this.measureProgress()
      const still = isStill ? millis + lookEveryMillis : 0
      this.begin((turn) => still >= (isStored(turn) ? stillMillis.interrupted : stillMillis.unfinished))
      return this.beginIfStill(still)
    })
  }

  /** The progress of the replay and of the job that it waits for, or `undefined` while that job reads its log. */
  private measureProgress(): string | undefined {
    const ofJob = this.running.get(this.replay.awaitedWait() ?? "")
    const inside = ofJob === undefined ? 0 : ofJob()
    return inside === undefined ? undefined : `${this.replay.progress()} ${inside}`
  }

  private begin(isDue: (turn: string) => boolean): void {
    for (const [turn, begin] of [...this.held]) if (isDue(turn) && this.forget(turn)) begin()
  }

  private forget(turn: string): boolean {
    const wasHeld = this.held.delete(turn)
    if (this.held.size > 0) return wasHeld
    const { watch } = this
    this.watch = undefined
    watch?.interruptUnsafe()
    return wasHeld
  }
}
