import { assert, describe, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { makeMailEntry } from "@toolscope/core/internal/shared/chats"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"

const ourLogs: Record<string, Effect.Effect<Log.Log, unknown, Scope>> = {
  "the memory log": Effect.sync(Log.memory),
  "an SQL log": SqliteLog.make(":memory:")
}

/** Keeps the sessions of one tenant apart, so any read that bypasses the wrapper finds nothing. */
const forTenant = (log: Log.Log): Required<Log.Log> => ({
  open: (id) => log.open(`ada/${id}`),
  read: (id) => log.read(`ada/${id}`),
  post: (id, mail) => log.post(`ada/${id}`, mail),
  mail: (id) => log.mail!(`ada/${id}`)
})

const asProxy = <Method extends object>(method: Method, wrapper: (...given: Array<any>) => unknown): Method =>
  new Proxy(method, { apply: (_, __, given) => wrapper(...given) })

const variants: Record<string, (log: Log.Log) => Log.Log> = {
  itself: (log) => log,
  "a copy": (log) => ({ ...log }),
  "a copy with wrapped methods": (log) => ({ ...log, ...forTenant(log) }),
  "a copy with proxies of its methods": (log) => {
    const { mail, open, post, read } = forTenant(log)
    const loads = { open: asProxy(log.open, open), read: asProxy(log.read, read) }
    return { ...log, ...loads, post: asProxy(log.post, post), mail: asProxy(log.mail!, mail) }
  },
  "methods that were replaced after its first use": (log) => (storeOf(log), Object.assign(log, forTenant({ ...log }))),
  "an application's log without `mail`": (log) => {
    const { open, post, read } = forTenant(log)
    return { open, post, read }
  }
}

for (const [name, makeLog] of Object.entries(ourLogs))
  describe(`the store of ${name}`, () => {
    for (const [variant, derive] of Object.entries(variants))
      it.effect(`reads what the public methods have stored, through ${variant}`, () =>
        Effect.gen(function* () {
          const log = derive(yield* makeLog)
          const ticks = [0, 1, 2, 3].map((seq) => ({ seq, time: 0, age: 0, parts: [] }))
          const opened = yield* log.open("job")
          for (const tick of ticks) opened.append(tick)
          yield* opened.flush
          const [first, second] = [makeMailEntry("first", 1), makeMailEntry("second", 2)]
          yield* log.post("box", first)
          yield* log.post("box", second)

          const store = storeOf(log)
          const gap = { from: 1, to: 3 }
          assert.deepStrictEqual(yield* store.read("job", gap), ticks.toSpliced(1, 2))
          assert.deepStrictEqual((yield* store.open("job", gap)).ticks, ticks.toSpliced(1, 2))
          assert.deepStrictEqual(yield* store.readMailboxes(["empty", "box"]), [[], [first, second]])
          assert.deepStrictEqual(yield* store.readEntries([["box", "second"]]), [second])
        })
      )
  })

it.effect("a wrapper loses only the members that would bypass it", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const listLost = (wrapped: Log.Log) =>
      Object.entries(storeOf(wrapped)).flatMap(([name, member]) =>
        member === undefined && Reflect.get(storeOf(log), name) !== undefined ? [name] : []
      )
    const lostByMethod = Object.entries(forTenant(log)).map(([name, method]) => [
      name,
      listLost({ ...log, [name]: method })
    ])
    assert.deepStrictEqual(Object.fromEntries(lostByMethod), {
      open: ["glance"],
      read: ["glance", "readVersion"],
      post: ["readVersion", "postAll"],
      mail: ["readVersion", "packPage"]
    })
  })
)
