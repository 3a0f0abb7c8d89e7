/** The log alone says which jobs must continue. A backup of SQLite has none of the cluster's requests. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Effect, Layer, Schema } from "effect"
import { rmSync } from "node:fs"
import { Program } from "../../src/index.ts"
import { approve, awaitStatus, until } from "./checkout.ts"
import { runnerAt, startDatabases } from "./databases.ts"

const { databases, postgres } = await startDatabases()

const Order = Program.make("Order", { input: Schema.Literals(["works", "asks", "sleeps", "dies"]) })

const dropRequests = (location: string): void => {
  if (location.startsWith("postgres")) postgres.query(location, "DELETE FROM toolscope_cluster_messages")
  else for (const suffix of ["", "-wal", "-shm"]) rmSync(`${location}-runner${suffix}`, { force: true })
}

describe.concurrent.each(databases)("after a restore of %s", (_, newLog) => {
  it.live("the jobs that ran or were due continue, and those that wait are left alone", () =>
    Effect.gen(function* () {
      const location = newLog()
      const [payments, runs] = [[] as Array<string>, [] as Array<string>]
      const world = { hangs: true, isReading: false }
      const Pay = Tool.make("pay", {
        parameters: Schema.Struct({ id: Schema.String, asks: Schema.Boolean }),
        contract: Contract.request(),
        approval: ({ asks }) => asks,
        handler: ({ id }) => Effect.sync(() => void payments.push(id))
      })
      const Stock = Tool.make("stock", {
        contract: Contract.readOnly,
        handler: () => ((world.isReading = true), world.hangs ? Effect.never : Effect.void)
      })
      const live = Order.layer(
        Effect.fnUntraced(function* (kind, id) {
          runs.push(id)
          if (kind === "sleeps") yield* Effect.sleep("3 days")
          if (kind === "dies") return yield* Effect.die("a defect")
          yield* Effect.orDie(Effect.andThen(Fanout.call(Pay, { id, asks: kind === "asks" }), Fanout.call(Stock)))
        }),
        { inbox: { onPerson: () => Effect.void } }
      )
      const onRunner = Effect.provide(Layer.provideMerge(live, runnerAt(location, { drain: 0, maxRunningJobs: 1 })), {
        local: true
      })

      yield* Effect.gen(function* () {
        for (const id of ["unanswered", "answered"]) yield* Effect.exit(Order.run(id, "asks"))
        yield* Effect.exit(Order.run("dead", "dies"))
        yield* Order.start("asleep", "sleeps")
        yield* Order.start("running", "works")
        yield* until(() => world.isReading)
        yield* Order.start("unbegun", "works")
        // the worker wakes this job, whose request then waits for a place
        yield* Effect.andThen(approve("answered"), Effect.sleep("2500 millis"))
      }).pipe(onRunner)

      dropRequests(location)
      world.hangs = false
      runs.length = 0
      const due = ["running", "unbegun", "answered"]
      yield* onRunner(Effect.forEach(due, (id) => awaitStatus(Order, id, "Succeeded")))
      assert.sameMembers(payments, due)
      assert.sameMembers([...new Set(runs)], due)
    })
  )
})
