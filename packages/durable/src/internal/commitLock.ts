/**
 * Lets one commit run at a time. Unlike a semaphore, the end of a commit wakes every writer, so one whose ticks it has
 * stored never waits behind the next commit.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

/** Runs `commit` when no other runs, unless it is no longer needed by then. */
export type CommitLock = <E>(commit: Effect.Effect<void, E>, isNeeded?: () => boolean) => Effect.Effect<void, E>

export const makeCommitLock = (): CommitLock => {
  let runningCommit: Deferred.Deferred<void> | undefined
  const releaseLock = Effect.suspend(() => {
    const ended = runningCommit!
    runningCommit = undefined
    return Deferred.succeed(ended, undefined)
  })
  const runExclusively: CommitLock = (commit, isNeeded) =>
    Effect.uninterruptibleMask((restore) => {
      if (isNeeded?.() === false) return Effect.void
      if (runningCommit !== undefined)
        return restore(Effect.andThen(Deferred.await(runningCommit), runExclusively(commit, isNeeded)))
      runningCommit = Deferred.makeUnsafe()
      return Effect.ensuring(commit, releaseLock)
    })
  return runExclusively
}
