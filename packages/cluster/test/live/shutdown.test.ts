import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Context, Effect, Latch, Layer, Logger, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { RunnerCallers } from "../../src/internal/requests/callers.ts"
import { poll } from "./checkout.ts"
import { startDatabases } from "./databases.ts"

const { databases } = await startDatabases()
const Job = Program.make("Job", { input: Schema.Void })

it.live.each(databases)("the last runner on %s lets its call end, and warns of nothing", ([, newLog]) => {
  const [location, hasBegun, logged] = [newLog(), Latch.makeUnsafe(), [] as Array<unknown>]
  const Slow = Tool.make("slow", {
    contract: Contract.request(),
    handler: () => hasBegun.open.pipe(Effect.andThen(Effect.sleep("4 seconds")), Effect.andThen(Effect.log("done")))
  })
  const live = Job.layer(() => Effect.orDie(Fanout.call(Slow))).pipe(
    Layer.provideMerge(location.startsWith("postgres") ? Runner.postgres(location) : Runner.sqlite(location)),
    Layer.provide(Logger.layer([Logger.make(({ message }) => logged.push(String(message)))]))
  )
  return Effect.andThen(Job.start("job", undefined), hasBegun.await).pipe(
    Effect.provide(live),
    Effect.map(() => assert.deepStrictEqual(logged, ["done"]))
  )
})

it.live.each(databases)("a parent on %s outlives the interruption of its request to a child", ([, newLog]) => {
  const [location, hasBegun] = [newLog(), Latch.makeUnsafe()]
  const Parent = Program.make("Parent", { input: Schema.Void })
  const Work = Tool.make("work", {
    contract: Contract.readOnly,
    handler: () => Effect.andThen(hasBegun.open, Effect.sleep("2 seconds"))
  })
  const live = Layer.merge(
    Job.layer(() => Effect.orDie(Fanout.call(Work))),
    Parent.layer(() => Effect.orDie(Job.run("child", undefined)))
  ).pipe(Layer.provideMerge(location.startsWith("postgres") ? Runner.postgres(location) : Runner.sqlite(location)))
  // whether a shutdown interrupts such a request depends on a race in the cluster
  const interruptRequests = Runner.Runner.useSync(({ cluster }) => Context.get(cluster, RunnerCallers).interruptAll())
  return Effect.gen(function* () {
    yield* Effect.all([Parent.start("parent", undefined), hasBegun.await, interruptRequests])
    const status = yield* poll(Parent.status("parent"), (status) => status?._tag !== "Running")
    assert.strictEqual(status?._tag, "Succeeded")
  }).pipe(Effect.provide(live))
})
