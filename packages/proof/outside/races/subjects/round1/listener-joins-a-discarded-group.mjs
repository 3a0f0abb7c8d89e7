// One listener comes and goes while another still subscribes. The other joins a group that was discarded.
import { Effect, Semaphore } from "effect"
import assert from "node:assert/strict"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const groups = new Map()
  const lock = yield* Semaphore.make(1)
  const inTurn = (effect) => (fixed ? lock.withPermit(effect) : effect)
  const subscribe = Effect.fnUntraced(function* (channel, listener) {
    if (!groups.has(channel)) groups.set(channel, new Set())
    const group = groups.get(channel) // here
    if (group.size === 0) yield* io // here
    group.add(listener)
  })
  const unsubscribe = (channel, listener) => Effect.sync(() => {
    const group = groups.get(channel)
    if (group?.delete(listener) && group.size === 0) groups.delete(channel) // here
  })
  return {
    listen: (channel, listener) => Effect.acquireRelease(inTurn(subscribe(channel, listener)), () => inTurn(unsubscribe(channel, listener))),
    publish: (channel, message) => Effect.map(io, () => groups.get(channel)?.forEach((listener) => listener(message))),
    channels: () => groups.size
  }
})

export const test = (bus) => {
  const chat = (name) => Effect.scoped(Effect.gen(function* () {
    const heard = []
    yield* bus.listen("room", (message) => heard.push(message))
    yield* bus.publish("room", name)
    return heard
  }))
  return {
    actors: { first: chat("first"), second: chat("second") },
    check: function* (done) {
      for (const name in done) assert.ok(done[name].includes(name), `${name} missed a message`)
      assert.equal(bus.channels(), 0)
    }
  }
}
