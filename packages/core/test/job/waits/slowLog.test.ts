/** A log that takes longer for the claim of `once` than the call's timeout is an outage like any other. */
import { assert, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { makeBank, makeRunner, withQuickTries } from "./bank.ts"

const withSlowFirstPost = (log: Log.Log): Log.Log => {
  let posts = 0
  return {
    ...log,
    post: (id, mail) => Effect.suspend(() => Effect.delay(log.post(id, mail), posts++ === 0 ? 3_000 : 0))
  }
}

for (const [name, settings] of Object.entries({ "with quick tries": withQuickTries, "with replays alone": {} }))
  it.effect.each([{}, { hasGate: true }, { contract: { repeat: "keyed" } }] as const)(
    `pays once and needs no person, ${name}: %j`,
    (options) =>
      Effect.gen(function* () {
        const { bank, checkout } = makeBank([], { ...options, isOnce: true })
        const { entries, finish } = makeRunner(withSlowFirstPost(Log.memory()), undefined, settings)
        assert.deepStrictEqual([yield* finish(checkout), bank.charges.length, yield* entries], ["succeeded", 1, []])
      })
  )
