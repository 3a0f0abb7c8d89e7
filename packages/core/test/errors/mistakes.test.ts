/**
 * Mistakes that end no run get one warning: exceptions of callbacks, and values that the log cannot restore.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"

const warningsOf = (effect: Effect.Effect<unknown, unknown, any>) =>
  Effect.gen(function* () {
    const warnings: Array<{ readonly text: string; readonly cause: Cause.Cause<unknown> }> = []
    const logger = Logger.make(({ cause, message }) => void warnings.push({ text: String(message), cause }))
    const once = Effect.exit(effect as Effect.Effect<unknown, unknown>)
    yield* Effect.provide(Effect.andThen(once, once), Logger.layer([logger]))
    return warnings
  })

const stored = (effect: Effect.Effect<unknown, unknown, any>) =>
  Effect.suspend(() => Session.run(effect, { id: "s", log: Log.memory() }))
const call = (handler: () => Effect.Effect<unknown, any, any>, more = {}) =>
  Plan.call(
    Tool.make("t", { contract: Contract.readOnly, handler: handler as () => Effect.Effect<unknown>, ...more }),
    {}
  )

class SoldOut extends Data.TaggedError("SoldOut") {}
class Row {
  readonly id = 7
}
class Declared extends Schema.TaggedError<Declared>()("Declared", {}) {}

describe("a value that comes back from the log as something else", () => {
  const marked = { contract: Contract.make({ effect: "additive", commit: "marked" }) }
  const part = Effect.flatMap(Session.make(), ({ once }) =>
    once(Effect.succeed(new Set([new Row()])), { success: Schema.Unknown })
  )
  for (const [expected, program] of [
    [
      'the result of "t" has an instance of Row at /rows/*/at',
      Fanout.run(call(() => Effect.succeed({ rows: [{ at: new Row() }] })))
    ],
    ['the error of "t" is an instance of SoldOut', Fanout.run(call(() => Effect.fail(new SoldOut())))],
    [
      'the result of "step" is an instance of Row',
      Session.step("step", Effect.succeed(new Row()), { success: Schema.Unknown })
    ],
    [
      'a commit of "t" is an instance of Row',
      Fanout.run(call(() => Effect.asVoid(Commit.run(Effect.succeed(new Row()))), marked))
    ],
    ["session.once has an instance of Row at /*", Effect.scoped(part)]
  ] as const)
    it.effect(expected, () =>
      Effect.map(warningsOf(stored(program)), (warnings) => {
        assert.lengthOf(warnings, 1)
        assert.include(warnings[0]!.text, expected)
      })
    )

  it.effect("is not one with a schema, nor bytes or a date, nor one that no log stores", () =>
    Effect.gen(function* () {
      const date = () => Effect.succeed(new Date(0))
      for (const program of [
        stored(Fanout.run(call(date, { success: Schema.Date }))),
        stored(Fanout.run(call(() => Effect.fail(new Declared()), { failure: Declared }))),
        stored(Fanout.run(call(() => Effect.succeed({ bytes: new Uint8Array(1), gone: undefined })))),
        stored(Fanout.run(call(date))),
        Fanout.run(call(() => Effect.succeed(new Row())))
      ])
        assert.isEmpty(yield* warningsOf(program))
    })
  )
})

describe("the exception of a callback is logged with its cause", () => {
  const bug = new TypeError("a bug")
  const throwing = (): never => {
    throw bug
  }
  const one = () => Effect.succeed(1)
  const failing = () => Effect.fail("no")
  const read = call(one)
  const stopped = Effect.suspend(() => {
    const log = Log.memory()
    const program = Effect.flatMap(Session.make(), ({ fanout }) => fanout(read, { stopFor: throwing }))
    return Effect.andThen(Session.send(log, "s", 1), Session.run(Effect.scoped(program), { id: "s", log }))
  })
  for (const [name, program] of Object.entries({
    approval: Fanout.run(read, { approval: throwing }),
    resource: Fanout.run(call(one, { contract: Contract.make({ effect: "none", resource: throwing }) })),
    agree: Fanout.run(Plan.quorum(2, [read, read], { agree: throwing })),
    retry: Fanout.run(call(failing, { retry: Schedule.map(Schedule.forever, throwing) })),
    probe: Fanout.run(call(failing, { contract: Contract.make({ effect: "additive", probe: throwing }) })),
    stopFor: stopped
  }))
    it.effect(name, () =>
      Effect.map(warningsOf(program), (warnings) => {
        assert.deepStrictEqual(
          warnings.map(({ cause }) => Cause.squash(cause)),
          [bug]
        )
        assert.include(warnings[0]!.text, name)
      })
    )
})
