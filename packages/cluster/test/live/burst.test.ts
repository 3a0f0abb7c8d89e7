/** A runner runs only as many jobs as it has places. The others wait in the database. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { Effect, Fiber, Latch, Layer, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, until } from "./checkout.ts"
import { runnerAt, startDatabases } from "./databases.ts"

const { databases, postgres } = await startDatabases()

const Job = Program.make("Job", { input: Schema.Void, success: Schema.String })
const Parent = Program.make("Parent", { input: Schema.Void, success: Schema.String })

const makeIds = (count: number) => Array.from({ length: count }, (_, i) => `job-${i}`)

/** Each job makes one write, which ends once the gate is open. */
const makeJobs = () => {
  const gate = Latch.makeUnsafe()
  const service = { begun: [] as Array<string>, open: 0, peak: 0 }
  const Work = Tool.make("work", {
    parameters: Schema.Struct({ id: Schema.String }),
    contract: Contract.request(),
    handler: Effect.fnUntraced(function* ({ id }) {
      service.begun.push(id)
      service.peak = Math.max(service.peak, ++service.open)
      yield* Effect.andThen(gate.await, Effect.sleep(5))
      service.open--
    })
  })
  return { gate, service, live: Job.layer((_, id) => Effect.as(Effect.orDie(Fanout.call(Work, { id })), id)) }
}

describe.each(databases)("a burst on %s", (_, newLog) => {
  const withPlaces = (maxRunningJobs: number, live: Layer.Layer<never, never, Runner.Runner>) =>
    Effect.provide(Layer.provideMerge(live, runnerAt(newLog(), { maxRunningJobs, drain: 0, lease: "3 seconds" })))

  it.live("is worked off within the limit, and each job runs once", () => {
    const { gate, live, service } = makeJobs()
    const ids = makeIds(60)
    return Effect.gen(function* () {
      const all = yield* Effect.forkChild(Effect.forEach(ids, (id) => Job.run(id, undefined), { concurrency: 60 }))
      yield* until(() => service.open === 5)
      yield* gate.open
      assert.deepStrictEqual(yield* Fiber.join(all), ids)
      assert.sameMembers(service.begun, ids)
      assert.strictEqual(service.peak, 5)
    }).pipe(withPlaces(5, live))
  })

  it.live("runs the oldest job first, and lets a waiting one count as running", () => {
    const { gate, live, service } = makeJobs()
    const ids = makeIds(12)
    return Effect.gen(function* () {
      for (const id of ids.slice(0, 8)) yield* Job.start(id, undefined)
      assert.strictEqual((yield* Job.status("job-7"))?._tag, "Running")
      yield* gate.open
      for (const id of ids.slice(8)) yield* Job.start(id, undefined)
      yield* awaitStatus(Job, "job-11", "Succeeded")
      assert.deepStrictEqual(service.begun, ids)
    }).pipe(withPlaces(1, live))
  })

  it.live("stops a job that waits for a place, at once and before any call", () => {
    const { live, service } = makeJobs()
    return Effect.gen(function* () {
      for (const id of makeIds(6)) yield* Job.start(id, undefined)
      yield* until(() => service.open === 1)
      assert.isTrue(yield* Job.stop("job-4"))
      yield* awaitStatus(Job, "job-4", "Failed")
      assert.deepStrictEqual(service.begun, ["job-0"])
    }).pipe(withPlaces(1, live))
  })

  it.live("finishes more parents than it has places", () => {
    const { gate, live } = makeJobs()
    const parents = Parent.layer((_, id) => Effect.orDie(Job.run(`${id}.child`, undefined)))
    const ids = makeIds(8)
    return Effect.gen(function* () {
      yield* gate.open
      const results = yield* Effect.forEach(ids, (id) => Parent.runToEnd(id, undefined), { concurrency: 8 })
      assert.deepStrictEqual(
        results,
        ids.map((id) => `${id}.child`)
      )
    }).pipe(withPlaces(2, Layer.merge(live, parents)))
  })

  it.live("lets a child run whose parent waits in a write, and so cannot be suspended", () => {
    const { gate, live } = makeJobs()
    const parents = Layer.unwrap(
      Runner.Runner.useSync((runner) => {
        const handler = () => Effect.orDie(Effect.provideService(Job.run("child", undefined), Runner.Runner, runner))
        const Delegate = Tool.make("delegate", { success: Schema.String, contract: Contract.request(), handler })
        return Parent.layer(() => Effect.orDie(Fanout.call(Delegate)))
      })
    )
    return Effect.gen(function* () {
      yield* gate.open
      assert.strictEqual(yield* Parent.run("parent", undefined), "child")
    }).pipe(withPlaces(1, Layer.merge(live, parents)))
  })

  it.live("lets a child run whose parent works in another branch until then", () => {
    const { gate, live } = makeJobs()
    const beat = Effect.forever(Effect.sleep("2 seconds"))
    const parents = Parent.layer(() => Effect.raceFirst(Effect.orDie(Job.run("child", undefined)), beat))
    return Effect.gen(function* () {
      yield* gate.open
      assert.strictEqual(yield* Parent.runToEnd("parent", undefined), "child")
    }).pipe(withPlaces(1, Layer.merge(live, parents)))
  })

  it.live("gives no place to a job that an operator holds", () => {
    const { gate, live } = makeJobs()
    return Effect.gen(function* () {
      yield* gate.open
      yield* storeOf((yield* Runner.Runner).log).holds!.hold("held")
      yield* Job.start("held", undefined)
      assert.strictEqual(yield* Job.run("free", undefined), "free")
      assert.strictEqual((yield* Job.status("held"))?._tag, "Running")
    }).pipe(withPlaces(1, live))
  })
})

it.live("does not send a request again while it waits for a place", () => {
  const { gate, live, service } = makeJobs()
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const all = yield* Effect.forkChild(Effect.forEach(makeIds(3), (id) => Job.run(id, undefined), { concurrency: 3 }))
    yield* until(() => service.open === 1)
    yield* Effect.sleep("7 seconds")
    yield* Effect.andThen(gate.open, Fiber.join(all))
    assert.strictEqual(postgres.query(url, "SELECT COUNT(*) FROM toolscope_cluster_messages"), "3")
  }).pipe(Effect.provide(Layer.provideMerge(live, Runner.postgres(url, { maxRunningJobs: 1, lease: "6 seconds" }))))
})

it.live("refuses a limit under which no job could run", () =>
  Effect.gen(function* () {
    for (const location of [":memory:", "postgres://nobody@/none"]) {
      const error = yield* Effect.flip(Layer.build(runnerAt(location, { maxRunningJobs: 0 })))
      assert.include(error.message, "maxRunningJobs must be a whole number of at least 1, but is 0")
    }
  })
)
