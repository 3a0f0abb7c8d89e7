import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Effect, Latch, Layer, Logger, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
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
