/**
 * Two runners on one PostgreSQL. Each test uses several sessions, so that some belong to the other runner.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Client, Program, Runner, Server } from "../../src/index.ts"
import { watchOwner } from "../../src/internal/caller.ts"
import { entityOf } from "../../src/internal/protocol.ts"
import { freePort } from "../chaos/proxy.ts"

const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String })
const secret = "alice-0123456789"
const tools = [Tool.make("never", { contract: Contract.readOnly, handler: () => Effect.never })]

let charges = 0
const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^[\w .:/-]+$/)) }),
  success: Schema.Number,
  contract: Contract.once(["order"]),
  handler: () =>
    Effect.delay(
      Effect.sync(() => ++charges),
      200
    )
})
const Checkout = Program.make("Checkout", { input: Schema.String, success: Schema.Number })

const runnerAt = (url: string, port: number) =>
  Layer.mergeAll(
    Checkout.layer((order) => Effect.orDie(Fanout.call(Pay, { order }))),
    Echo.layer((text) => Effect.succeed(text)),
    Server.layer({ tools, tokens: Server.readTokens(`alice=${secret}`).tokens, port: 0 })
  ).pipe(
    Layer.provideMerge(Runner.postgres(url, { address: { host: "127.0.0.1", port }, lease: "6 seconds", drain: 0 })),
    Layer.fresh
  )

it.live("a runner serves the sessions of another one", () =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (server) =>
      Effect.promise(() => server[Symbol.asyncDispose]())
    )
    const url = server.newDatabase()
    const life = yield* Scope.fork(yield* Scope.Scope)
    const here = yield* Layer.build(runnerAt(url, yield* Effect.promise(freePort)))
    const there = yield* Layer.buildWithScope(runnerAt(url, yield* Effect.promise(freePort)), life)
    const sharding = Context.get(Context.get(there, Runner.Runner).cluster, Sharding)
    const own = Context.get(Context.get(here, Runner.Runner).cluster, Sharding)
    const idsOf = (runner: Sharding["Service"], prefix: string) =>
      Array.from({ length: 100 }, (_, i) => `s${i}`).filter((id) =>
        runner.hasShardId(runner.getShardId(EntityId.make(prefix + id), "default"))
      )
    yield* Effect.repeat(Effect.sleep(100), { until: () => [own, sharding].every((one) => idsOf(one, "").length > 20) })

    // inputs and results may exceed the usual limits of 16 MiB
    const [large, watched] = idsOf(sharding, "") as [string, string]
    const text = "x".repeat(17 * 2 ** 20)
    assert.strictEqual((yield* Effect.provide(Echo.run(large, text), here)).length, text.length)

    // sessions on both runners pay one order once, and all get its receipt
    const clicks = [own, sharding].flatMap((runner) => idsOf(runner, "").slice(-3))
    const receipts = Effect.forEach(clicks, (id) => Checkout.run(id, "2077"), { concurrency: "unbounded" })
    assert.deepStrictEqual([yield* Effect.provide(receipts, here), charges], [[1, 1, 1, 1, 1, 1], 1])

    // a stop that follows the response's headers never overtakes the request
    const { port } = Context.get(here, HttpServer).address as { readonly port: number }
    const client = yield* Layer.build(Client.layer(`http://127.0.0.1:${port}`, secret))
    const { sessions } = Context.get(client, Client.Client)
    for (const id of idsOf(sharding, "alice.").slice(0, 8)) {
      const payload = { document: { toolscope: 1, plan: { call: "never", timeout: "5 seconds" } } }
      const lines = yield* sessions.run({ params: { id }, payload })
      yield* sessions.stop({ params: { id } })
      const { end } = (yield* Stream.runCollect(lines)).at(-1)!
      assert.strictEqual(end !== undefined && "report" in end && end.report.status, "interrupted")
    }

    // a stream of events fails when its owner leaves, so that the reader can ask again
    const isReady = Deferred.makeUnsafe<void>()
    const events = Stream.runForEach(watchOwner({ name: "Echo", entity: entityOf("Echo") }, watched), () =>
      Deferred.succeed(isReady, undefined)
    )
    const failed = yield* Effect.forkChild(Effect.flip(Effect.provide(events, here)))
    yield* Deferred.await(isReady)
    yield* Scope.close(life, Exit.void)
    assert.strictEqual((yield* Fiber.join(failed)).reason._tag, "Unreachable")
  })
)
