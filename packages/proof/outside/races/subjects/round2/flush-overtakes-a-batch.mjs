// A flush finds the buffer empty and returns, while a full batch is still on its way out.
import { Effect, Latch } from "effect"
import assert from "node:assert/strict"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const scope = yield* Effect.scope
  const buffer = []
  const exported = []
  const underWay = new Set()
  const send = Effect.uninterruptible(Effect.gen(function* () {
    if (buffer.length === 0) return // here
    const batch = buffer.splice(0)
    const sent = Latch.makeUnsafe()
    underWay.add(sent)
    yield* io // here
    exported.push(...batch)
    underWay.delete(sent)
    yield* sent.open
  }))
  return {
    exported,
    trace: Effect.fnUntraced(function* (name, work) {
      yield* work
      if (buffer.push(name) >= 2) yield* Effect.forkIn(send, scope)
    }),
    flush: Effect.gen(function* () {
      yield* send // here
      if (fixed) yield* Effect.forEach([...underWay], (sent) => sent.await)
    })
  }
})

export const test = (tracer, io) => {
  const request = Effect.fnUntraced(function* (name) {
    yield* tracer.trace(name, io)
    yield* tracer.flush
    return [...tracer.exported]
  })
  return {
    actors: { first: request("first"), second: request("second") },
    check: function* (done) {
      for (const name in done) assert.ok(done[name].includes(name), `${name} was not exported`)
    }
  }
}
