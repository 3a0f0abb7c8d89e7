/** During a deploy, a caller may know a secret of the input before any runner does. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Redacted, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { readProgramJob } from "../../src/internal/shared/programJob.ts"
import { startDatabases } from "./databases.ts"

const { databases } = await startDatabases()

const Older = Program.make("Order", { input: Schema.Struct({ order: Schema.Int, card: Schema.String }) })
const Newer = Program.make("Order", {
  input: Schema.Struct({ order: Schema.Int, card: Schema.RedactedFromValue(Schema.String) })
})

for (const [database, newLog] of databases)
  it.live.each(["start", "run", "adopt"] as const)(
    `the console masks the secret of a caller's %s on ${database}`,
    (method) => {
      const location = newLog()
      const runner = location.startsWith("postgres") ? Runner.postgres(location) : Runner.sqlite(location)
      return Effect.gen(function* () {
        yield* Newer[method]("order-7", { order: 7, card: Redacted.make("4242") })
        const job = yield* readProgramJob((yield* Runner.Runner).log, "order-7")
        assert.deepStrictEqual(job?.input, { order: 7, card: "<redacted>" })
      }).pipe(
        Effect.provide(
          Layer.provideMerge(
            Older.layer(() => Effect.void),
            runner
          )
        )
      )
    }
  )
