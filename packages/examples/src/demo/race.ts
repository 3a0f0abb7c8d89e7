/**
 * A story of the demo: two withdrawals that pass an ordinary test, and overdraw the account if the first is slow.
 */
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"

const withdraw = Effect.fn(function* (account: { euros: number }) {
  if (account.euros < 80) return
  yield* Effect.sleep(10) // asks the bank
  account.euros -= 80
})

/** Resolves with the report of the sweep. */
export const findRace = (): Promise<string> =>
  Sweep.everyRace({
    setup: Effect.sync(() => ({ euros: 100 })),
    actors: (account) => ({ ada: withdraw(account), bob: Effect.delay(withdraw(account), 50) }),
    invariant: (account) => account.euros >= 0
  }).pipe(
    Effect.flip,
    Effect.map(({ message }) => message),
    Effect.runPromise
  )
