/**
 * Lets sessions share a commit of SQLite. A statement blocks the thread there, so no ticks can pile up behind it as they
 * do behind one of PostgreSQL. Instead, a writer yields once, and every session that is ready adds its ticks meanwhile.
 *
 * - **No timer.** The writer yields to its own scheduler, which the engine needs as well.
 * - **No leader.** The first writer that resumes stores the ticks of all, so none depends on another's fiber.
 * - **Only if it pays.** A writer does not yield if the last commit was its own, or took no time on its clock. The
 *   second rule covers test clocks and fake timers, whose tests expect a write to end before they advance the time.
 */
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"

export interface Writer {
  readonly clock: Clock
}

export interface GroupCommit {
  /** Runs a commit of these rows, and notes whether the next one is worth sharing. */
  readonly measureCommit: <E>(
    rows: ReadonlyArray<{ readonly owner: Writer }>,
    commit: Effect.Effect<void, E>
  ) => Effect.Effect<void, E>
  /** Whether this writer should wait for others ("Only if it pays"). */
  readonly isWorthYielding: (writer: Writer) => boolean
}

export const makeGroupCommit = (): GroupCommit => {
  /** The writers of the last commit, if it took time. */
  let lastCommitWriters: ReadonlyArray<Writer> = []
  return {
    measureCommit: (rows, commit) =>
      Effect.suspend(() => {
        const { clock } = rows[0]!.owner
        const startedAtNanos = clock.monotonicTimeNanosUnsafe()
        return Effect.map(commit, () => {
          lastCommitWriters = clock.monotonicTimeNanosUnsafe() > startedAtNanos ? rows.map(({ owner }) => owner) : []
        })
      }),
    isWorthYielding: (writer) => lastCommitWriters.some((other) => other !== writer)
  }
}

/** Runs `flush` after the sessions that are ready, even if an interruption comes in between. */
export const flushAfterYield = <E>(flush: Effect.Effect<void, E>): Effect.Effect<void, E> =>
  Effect.uninterruptible(Effect.andThen(Effect.yieldNow, flush))
