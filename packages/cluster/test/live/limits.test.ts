/**
 * The limits of Effect Cluster and of its tables.
 */
import { assert, it } from "@effect/vitest"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { freePort } from "../chaos/proxy.ts"

const schemas = { input: Schema.String, success: Schema.String }
const Echo = Program.make("Echo", schemas)
const echo = Echo.layer((text) => Effect.succeed(text))

it.effect("finished sessions make room for new ones without waiting out the cluster's idle minute", () =>
  Effect.gen(function* () {
    const all = yield* Effect.forkChild(Effect.forEach(["a", "b", "c"], (id) => Echo.run(id, id)))
    for (let step = 0; step < 300 && all.pollUnsafe() === undefined; step++) yield* TestClock.adjust("100 millis")
    assert.isDefined(all.pollUnsafe())
    assert.deepStrictEqual(yield* Fiber.join(all), ["a", "b", "c"])
  }).pipe(
    Effect.provide(Layer.provideMerge(echo, Runner.sqlite(":memory:"))),
    Effect.provideService(
      ConfigProvider.ConfigProvider,
      ConfigProvider.fromEnv({ env: { MAX_RESIDENT_ENTITIES: "2" } })
    )
  )
)

it.live("a runner on PostgreSQL refuses the ids that it cannot store, and runs under any default settings", () =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireDisposable(Effect.promise(startPostgres))
    const url = server.newDatabase({ synchronous_commit: "off", default_transaction_isolation: "serializable" })
    const address = { host: "127.0.0.1", port: yield* Effect.promise(freePort) }
    const use = Effect.gen(function* () {
      for (const id of ["x".repeat(256), "a\0b", "a\ud800"]) {
        const requests = [Echo.run(id, ""), Echo.start(id, ""), Echo.stop(id), Stream.runDrain(Echo.events(id))]
        for (const request of requests) {
          const { message, reason } = yield* Effect.flip(request)
          assert.strictEqual(reason._tag, "InvalidId")
          assert.match(message, /^the session id ".+" cannot be stored: it has/)
        }
      }
      const { message } = yield* Effect.flip(Program.make("P".repeat(151), schemas).run("a", ""))
      assert.include(message, "it has 151 characters, and a cluster on PostgreSQL allows 150")
      assert.strictEqual(yield* Echo.run("😀".repeat(255), "fits"), "fits")
    })
    yield* Effect.provide(
      use,
      Layer.provideMerge(echo, Runner.postgres(url, { address, lease: "3 seconds", drain: 0 }))
    )
  })
)
