// A subscription is two writes side by side, and is announced after one of them. A greeting can miss the newcomer.
import { Effect } from "effect"
import assert from "node:assert/strict"

export const make = (fixed, io) => Effect.sync(() => {
  const inboxes = new Map()
  const members = new Set()
  return {
    inbox: (client) => inboxes.get(client),
    publish: (message) => Effect.map(io, () => members.forEach((client) => inboxes.get(client)?.push(message))),
    subscribe: Effect.fnUntraced(function* (client, onSubscribed) {
      const saveClient = Effect.gen(function* () {
        yield* io
        inboxes.set(client, [])
        if (!fixed) yield* onSubscribed // here
      })
      const saveMember = Effect.gen(function* () {
        yield* io // here
        members.add(client)
      })
      yield* Effect.all([saveClient, saveMember], { concurrency: 2 }) // here
      if (fixed) yield* onSubscribed
    })
  }
})

export const test = (channel) => {
  const join = (name) => channel.subscribe(name, channel.publish(`hello ${name}`))
  return {
    actors: { first: join("first"), second: join("second") },
    check: function* (done) {
      for (const name in done) assert.ok(channel.inbox(name).includes(`hello ${name}`), `${name} missed a message`)
    }
  }
}
