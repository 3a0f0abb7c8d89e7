/**
 * Lets one commit run at a time. Unlike a semaphore, the end of a commit wakes every writer, so one whose ticks it has
 * stored never waits behind the next commit.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

/** Runs `commit` when no other runs, unless it is no longer needed by then. */
export type InTurn = <E>(commit: Effect.Effect<void, E>, isNeeded?: () => boolean) => Effect.Effect<void, E>

export const makeTurns = (): InTurn => {
  let running: Deferred.Deferred<void> | undefined
  const end = Effect.suspend(() => {
    const ended = running!
    running = undefined
    return Deferred.succeed(ended, undefined)
  })
  const inTurn: InTurn = (commit, isNeeded) =>
    Effect.uninterruptibleMask((restore) => {
      if (isNeeded?.() === false) return Effect.void
      if (running !== undefined) return restore(Effect.andThen(Deferred.await(running), inTurn(commit, isNeeded)))
      running = Deferred.makeUnsafe()
      return Effect.ensuring(commit, end)
    })
  return inTurn
}
