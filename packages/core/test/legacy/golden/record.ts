/**
 * Wrote `7669f81.ndjson`. Copy this folder's parent into a built checkout of 7669f81, and run `node record.ts SEEDS` there.
 * Each line has the first snapshot of a plan, and how that release finished it.
 */
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { begin, finish } from "../world.ts"

for (let seed = 1; seed <= Number(process.argv[2]); seed++)
  await Effect.gen(function* () {
    const ledger: Array<string> = []
    const { snapshot } = yield* begin(seed, ledger)
    if (snapshot === undefined) return
    const before = [...ledger]
    const end = yield* finish(seed, ledger, snapshot)
    console.log(JSON.stringify({ seed, snapshot, before, after: ledger.slice(before.length), end }))
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
