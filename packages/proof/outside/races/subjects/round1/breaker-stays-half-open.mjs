// A circuit breaker lets one trial call through. If that call is interrupted, it refuses all later ones.
import { Cause, Effect, Exit } from "effect"
import assert from "node:assert/strict"

export const make = (fixed) => Effect.sync(() => {
  let state = "rested"
  const admit = Effect.sync(() => {
    const found = state
    if (found === "rested") state = "trying"
    return found
  })
  const record = (found, exit) => Effect.sync(() => {
    if (found !== "rested") return
    if (Exit.isSuccess(exit)) state = "healthy"
    else if (fixed || !Cause.hasInterruptsOnly(exit.cause)) state = "rested" // here
  })
  return {
    call: (work) => Effect.acquireUseRelease(admit, Effect.fnUntraced(function* (found) { // here
      if (found === "trying") return "refused"
      yield* work // here
      return "served"
    }), record)
  }
})

export const test = (breaker, io) => ({
  actors: { first: breaker.call(io), second: breaker.call(io) },
  check: function* () {
    assert.equal(yield* breaker.call(io), "served")
  }
})
