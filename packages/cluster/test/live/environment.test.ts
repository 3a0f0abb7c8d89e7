/** The variables of Effect Cluster belong to the application's own cluster. @isolated */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Program } from "../../src/index.ts"
import { runnerAt, startDatabases } from "./databases.ts"

const { databases, postgres } = await startDatabases()

// under the first two, no runner would own the shard of any job
Object.assign(process.env, { AVAILABLE_SHARD_GROUPS: "billing", SHARD_GROUPS: "billing", PORT: "a named pipe" })

const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String })

it.live.each(databases)("a runner on %s reads none of them", ([, newLocation]) =>
  Effect.map(Echo.run("job", "hello"), (result) => assert.strictEqual(result, "hello")).pipe(
    Effect.provide(Layer.provideMerge(Echo.layer(Effect.succeed), runnerAt(newLocation())))
  )
)

it.live("nor does a client", () =>
  Effect.map(Echo.start("job", "hello"), (hasBegun) => assert.isTrue(hasBegun)).pipe(
    Effect.provide(runnerAt(postgres.newDatabase(), { clientOnly: true }))
  )
)
