/** `Diverged` names the tool in which a plan differs from its log, and none of its parameters. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const parameters = Schema.Struct({ call: Schema.String })
const read = (name: string, call = "secret") =>
  Plan.call(Tool.make(name, { parameters, contract: Contract.readOnly, handler: () => Effect.void }), { call })
const b = read("b")

it.effect.each([
  [[read("a"), read("b"), read("c")], 'it has a new call of "c"'],
  [[read("a"), b, b], 'it has a new call of "b"'],
  [[read("b")], 'it lacks a call of "a"'],
  [[read("a"), read("c")], 'it calls "c" in place of "b"'],
  [[read("a"), read("b", "other secret")], 'its call of "b" has other parameters or options']
] as const)("says how plan %# differs", ([calls, difference]) =>
  Effect.gen(function* () {
    const options = { id: "job", log: Log.memory() }
    yield* Session.run(Fanout.run(Plan.all([read("a"), read("b")])), options)
    const { message } = yield* Effect.flip(Session.run(Fanout.run(Plan.all([...calls])), options))
    assert.include(message, `this is another plan: ${difference}`)
    assert.notInclude(message, "secret")
  })
)
