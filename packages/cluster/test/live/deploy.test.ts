/**
 * Deploys that add or remove a `Program`, and runners without an address.
 */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Inbox } from "@toolscope/core"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { watchOwner } from "../../src/internal/caller.ts"
import { entityOf } from "../../src/internal/protocol.ts"
import { freePort } from "../chaos/proxy.ts"
import { approve, awaitStatus, Checkout, makeAlerts, makeCheckout, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const Other = Program.make("Other", { input: Schema.String })
const other = (inbox: Inbox.Options = {}) => Other.layer(() => Effect.void, { inbox })

const Refund = Program.make("Refund", { input: Schema.String })

/** Each job of `Refund` waits for `mayEnd`. */
const makeRefunds = () => {
  const begun = new Set<string>()
  const mayEnd = Latch.makeUnsafe()
  const live = Refund.layer((_, id) =>
    Effect.andThen(
      Effect.sync(() => begun.add(id)),
      mayEnd.await
    )
  )
  return { begun, live, mayEnd }
}

/** By default, Effect Cluster gives up on a missing entity type a minute after its start. This makes a runner that old at once. */
const asOldRunner = Effect.provideService(
  ConfigProvider.ConfigProvider,
  ConfigProvider.fromEnv({ env: { ENTITY_REGISTRATION_TIMEOUT: "1 millis" } })
)

describe("a job whose runner lacks its Program", () => {
  it.live("reaches a person after waitFor, and continues when the code is back", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const { begun, live, mayEnd } = makeRefunds()
      const begin = Effect.andThen(
        Refund.start("refund", ""),
        until(() => begun.size > 0)
      )
      yield* begin.pipe(onRunner(live, file, { drain: 0 }))

      const { alerts, onPerson } = makeAlerts()
      yield* Effect.gen(function* () {
        yield* until(() => alerts.length > 0)
        assert.strictEqual((yield* Refund.status("refund"))?._tag, "AwaitsOperator")
      }).pipe(onRunner(other({ onPerson, waitFor: "1 second" }), file), asOldRunner)
      assert.deepStrictEqual(
        alerts.map(({ session }) => session),
        ["refund"]
      )
      assert.include(alerts[0]?.error, 'lacks the Program "Refund"')

      yield* mayEnd.open
      yield* Effect.gen(function* () {
        yield* awaitStatus(Refund, "refund", "Succeeded")
        yield* poll(Inbox.list((yield* Runner.Runner).log), ({ items }) => items.length === 0)
      }).pipe(onRunner(live, file))
    })
  )

  it.live("does the same if it was suspended, and is answered only then", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const { live, payers } = makeCheckout()
      yield* Effect.flip(Checkout.run("order", { user: "Ada", cents: 500 })).pipe(onRunner(live, file))
      const { alerts, onPerson } = makeAlerts()
      const alerted = Effect.andThen(
        approve("order"),
        until(() => alerts.length > 0)
      )
      yield* alerted.pipe(onRunner(other({ onPerson, waitFor: "1 second" }), file), asOldRunner)
      assert.include(alerts[0]?.error, 'lacks the Program "Checkout"')
      yield* awaitStatus(Checkout, "order", "Succeeded").pipe(onRunner(live, file))
      assert.deepStrictEqual(payers, ["Ada"])
    })
  )

  it.live("continues as soon as a slow layer is built", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const { live, mayEnd } = makeRefunds()
      yield* Refund.start("refund", "").pipe(onRunner(live, file, { drain: 0 }))
      yield* mayEnd.open
      const slow = Layer.provide(live, Layer.effectDiscard(Effect.sleep("1 second")))
      yield* awaitStatus(Refund, "refund", "Succeeded").pipe(onRunner(Layer.merge(other(), slow), file), asOldRunner)
    })
  )
})

const ids = Array.from({ length: 100 }, (_, i) => `job ${i}`)

const startRunner = Effect.fnUntraced(function* (
  url: string,
  programs: Layer.Layer<never, never, Runner.Runner>,
  hasAddress: boolean
) {
  const address = hasAddress && { address: { host: "127.0.0.1", port: yield* Effect.promise(freePort) } }
  const scope = yield* Scope.fork(yield* Scope.Scope)
  const runner = Runner.postgres(url, { ...address, lease: "6 seconds", drain: 0 })
  const services = yield* Layer.buildWithScope(Layer.fresh(Layer.provideMerge(programs, runner)), scope)
  const sharding = Context.get(Context.get(services, Runner.Runner).cluster, Sharding)
  const listOwn = () => ids.filter((id) => sharding.hasShardId(sharding.getShardId(EntityId.make(id), "default")))
  yield* until(() => listOwn().length > 10)
  return { listOwn, use: Effect.provideContext(services), end: Scope.close(scope, Exit.void) }
}, asOldRunner)

for (const hasAddress of [true, false])
  it.live(`a rolling deploy that adds a Program loses no job, ${hasAddress ? "with" : "without"} addresses`, () =>
    Effect.gen(function* () {
      const url = postgres.newDatabase()
      const { begun, live, mayEnd } = makeRefunds()
      const { alerts, onPerson } = makeAlerts()
      const both = Layer.merge(other({ onPerson }), live)
      const old = yield* startRunner(url, other({ onPerson }), hasAddress)
      const updated = yield* startRunner(url, both, hasAddress)
      const [stopped = "", ...ofOld] = old.listOwn().slice(0, 3)
      const jobs = [...ofOld, ...updated.listOwn().slice(0, 2)]
      yield* updated.use(Effect.forEach([stopped, ...jobs], (id) => Refund.start(id, ""), { concurrency: 5 }))
      yield* updated.use(Refund.stop(stopped))
      yield* until(() => begun.size === 2)

      // the updated runner restarts, and meanwhile the old one owns every job
      yield* updated.end
      yield* until(() => old.listOwn().length === ids.length)
      const restarted = yield* startRunner(url, both, hasAddress)
      yield* old.end
      yield* restarted.use(awaitStatus(Refund, stopped, "Failed"))
      yield* mayEnd.open
      for (const id of jobs) yield* restarted.use(awaitStatus(Refund, id, "Succeeded"))
      assert.isEmpty(alerts)
    })
  )

const watchCheckout = (id: string) => watchOwner({ name: "Checkout", entity: entityOf("Checkout") }, id)

describe("a runner without an address", () => {
  it.live("gets the result of another's job, and cannot watch that owner's journal", () =>
    Effect.gen(function* () {
      const url = postgres.newDatabase()
      const { live, payers } = makeCheckout()
      const here = yield* startRunner(url, live, false)
      const there = yield* startRunner(url, live, false)
      const [own = "", remote = ""] = [here.listOwn()[0], there.listOwn()[0]]
      assert.strictEqual(yield* here.use(Checkout.run(remote, { user: "Ada", cents: 50 })), "paid 50")
      assert.deepStrictEqual(payers, ["Ada"])
      const error = yield* here.use(Effect.flip(Stream.runDrain(watchCheckout(remote))))
      assert.include(error.message, "Give each runner an address")
      assert.deepStrictEqual(yield* here.use(Stream.runCollect(Stream.take(watchCheckout(own), 1))), [undefined])
    })
  )

  for (const hasAddress of [true, false])
    it.live(hasAddress ? "does not join a runner with one" : "is not joined by a runner with one", () =>
      Effect.gen(function* () {
        const url = postgres.newDatabase()
        const first = yield* startRunner(url, other(), hasAddress)
        const { message } = yield* Effect.flip(startRunner(url, other(), !hasAddress))
        assert.include(message, "Give all of them an address, or none")
        yield* first.end
        yield* startRunner(url, other(), !hasAddress)
      })
    )

  it.live("takes the jobs of one that has no connection, before its lease is over", () =>
    Effect.gen(function* () {
      const url = postgres.newDatabase()
      const runner = yield* startRunner(url, other(), false)
      // a copy of its row under another name, whose lease never ends
      postgres.query(
        url,
        `INSERT INTO toolscope_cluster_runners (address, runner, last_heartbeat, healthy)
          SELECT replace(address, '.invalid', 'x'), replace(runner, '.invalid', 'x'), NOW() + INTERVAL '1 day', true FROM toolscope_cluster_runners`
      )
      yield* until(() => postgres.query(url, "SELECT COUNT(*) FROM toolscope_cluster_runners") === "1")
      yield* until(() => runner.listOwn().length === ids.length)
    })
  )
})
