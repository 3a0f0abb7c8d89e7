/**
 * A schema runs functions of the user. If one of them throws, the user must learn about it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Buggy = Schema.String.check(
  Schema.makeFilter(() => {
    throw new Error("a bug")
  })
)

describe("a failure schema", () => {
  const errorOf = (failure: Schema.Codec<unknown>) =>
    Effect.gen(function* () {
      const log = Log.memory()
      const handler = () => Effect.fail({ _tag: "SoldOut", message: "no rooms" })
      const book = Tool.make("book", { failure, contract: Contract.readOnly, handler })
      yield* Effect.exit(Session.run(Fanout.run(Plan.call(book)), { id: "s", log }))
      return (yield* Session.runs(log, "s"))[0]!.report.calls[0]!.error!
    })

  it.effect("that throws is reported together with the error of the tool", () =>
    Effect.gen(function* () {
      assert.deepInclude(yield* errorOf(Schema.TaggedStruct("SoldOut", { message: Buggy })), {
        _tag: "MalformedResult",
        message: "malformed result: the schema cannot be applied: a bug (the tool had failed with SoldOut: no rooms)"
      })
    })
  )

  it.effect("that only refuses the error leaves it as it is", () =>
    Effect.gen(function* () {
      assert.deepInclude(yield* errorOf(Schema.Number), { _tag: "SoldOut", message: "no rooms" })
    })
  )
})
