/** A job that has failed with an error of its own has ended. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Program } from "../../src/index.ts"
import { onRunner } from "./checkout.ts"
import { newFile } from "./files.ts"

const Order = Program.make("Order", { input: Schema.Int, failure: Schema.String })

it.live("neither a start nor a run revives it after a deploy", () =>
  Effect.gen(function* () {
    const [file, paid] = [yield* newFile, [] as Array<number>]
    const withLimit = (limit: number) =>
      onRunner(
        Order.layer((euros) => (euros > limit ? Effect.fail("too much") : Effect.sync(() => void paid.push(euros)))),
        file
      )
    assert.strictEqual(
      yield* withLimit(100)(Effect.tap(Effect.flip(Order.run("message-1", 150)), Effect.sleep(500))),
      "too much"
    )
    yield* Effect.gen(function* () {
      yield* Effect.andThen(Order.start("message-1", 150), Effect.sleep("1 second"))
      assert.deepStrictEqual([paid, (yield* Order.status("message-1"))?._tag], [[], "Failed"])
      assert.strictEqual(yield* Effect.flip(Order.run("message-1", 150)), "too much")
      assert.isEmpty(paid)
    }).pipe(withLimit(200))
  })
)

it.live("a result that breaks its schema is named as the job's result", () => {
  const Count = Program.make("Count", { input: Schema.Void, success: Schema.Int })
  return Effect.gen(function* () {
    assert.match(
      String(yield* Effect.exit(Count.run("count", undefined))),
      /its result does not fit the schema success.*integer/s
    )
  }).pipe(onRunner(Count.layer(() => Effect.succeed(0.5))))
})
