/**
 * `HeldStarts` owns the unfinished nested jobs that a replay has reached, and not yet begun. A stored result may be about to
 * interrupt such a job, as it did before, and the job must not write in that moment.
 *
 * - **Stored results first.** The jobs begin once the replay has delivered every result that it can.
 * - **No timer.** We count turns of the event loop, so a replay under `TestClock` needs no adjustment.
 */
import * as Effect from "effect/Effect"

export interface Replay {
  readonly later: (task: () => void) => void
  /** Changes with each request and each result. */
  readonly progress: () => number
  /** Whether a result is about to be delivered, or a fiber is ready to continue. */
  readonly isMoving: () => boolean
  /** The turn that must come next, if a wait that has begun will take it. */
  readonly awaitedWait: () => string | undefined
}

/** A stored run needs some turns between its request and its result. */
const stillTurns = 4

/** A branch that polls never lets the replay rest. */
const maxTurns = 1_000

export class HeldStarts {
  /** How to begin each job, by its turn. */
  private readonly held = new Map<string, () => void>()
  /** The turns of the jobs that run or are held, and that an interruption would abandon. */
  readonly mayBeAbandoned: Set<string> = new Set()
  private isLooking = false
  private readonly replay: Replay

  constructor(replay: Replay) {
    this.replay = replay
  }

  hold(turn: string): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.held.set(turn, () => resume(Effect.void))
      this.check()
      return Effect.sync(() => this.held.delete(turn))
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
      if (awaited !== undefined && !this.held.has(awaited)) return
      for (const [turn, begin] of [...this.held]) if (this.held.delete(turn)) begin()
    })
  }
}
