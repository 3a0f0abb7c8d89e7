/**
 * After a restart, the undo of a call in a finished child run gets the same arguments as it would have got before.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Getter from "effect/SchemaGetter"
import { ask } from "../replays.ts"

/** Books inside a handler, is suspended, and then fails. Returns what the undo received. */
const undoOf = Effect.fn(function* <A>(success: Schema.Codec<A, any>, value: A) {
  const undone: Array<Contract.Done> = []
  const Book = Tool.make("book", {
    parameters: Schema.Struct({ token: Schema.RedactedFromValue(Schema.String) }),
    success,
    contract: Contract.compensable({ compensate: (done) => Effect.sync(() => undone.push(done)) }),
    handler: () => Effect.succeed(value)
  })
  const booking = Effect.asVoid(Fanout.run(Plan.call(Book, { token: Redacted.make("sk-live") })))
  const agent = Plan.effect(booking, Contract.compensable({ compensate: "atCommit" }))
  const log = Log.memory()
  const program = Fanout.run(Plan.atomic(Plan.all({ agent, check: ask("Keep it?") })))
  const run = Effect.flip(Session.run(program, { id: "s", log, tools: [Book] }))
  yield* run
  const [question] = yield* Session.questions(log, "s")
  yield* Session.deny(log, "s", question!.id)
  yield* run
  assert.notInclude(JSON.stringify([yield* Session.runs(log, "s"), yield* Session.journal(log, "s")]), "sk-live")
  assert.lengthOf(undone, 1)
  return undone[0]!
})

it.effect("the undo gets the secrets of its parameters", () =>
  Effect.map(undoOf(Schema.String, "b1"), ({ params }) =>
    assert.strictEqual(Redacted.value((params as { token: Redacted.Redacted }).token), "sk-live")
  )
)

class Booking extends Schema.Class<Booking>("Booking")({ id: Schema.String }) {}
const Dollars = Schema.Int.pipe(
  Schema.decodeTo(Schema.Finite, {
    decode: Getter.transform((cents: number) => cents / 100),
    encode: Getter.transform((dollars: number) => dollars * 100)
  })
)

const values: Record<string, readonly [Schema.Codec<any, any>, unknown]> = {
  "an amount that is stored in cents": [Dollars, 50],
  "an instance of a class": [Booking, new Booking({ id: "b1" })],
  "a bigint": [Schema.BigInt, 7n],
  "a number that is stored as text": [Schema.FiniteFromString, 7]
}
for (const [name, [success, value]] of Object.entries(values))
  it.effect(`the undo gets ${name}`, () =>
    Effect.map(undoOf(success, value), (done) => assert.deepStrictEqual(done.value, Option.some(value)))
  )
