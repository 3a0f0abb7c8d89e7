/** A replay restores the values of `Temporal`. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Effect } from "effect"
import { readFormat } from "../../../src/internal/log/format.ts"
import { saveData } from "../../../src/internal/log/savedValues.ts"
import { storeOf } from "../../../src/internal/log/store.ts"

const Temporal = Reflect.get(globalThis, "Temporal")
const texts = {
  Instant: "2027-01-08T09:00:00.000000001Z",
  ZonedDateTime: "2027-01-08T10:00:00+01:00[Europe/Berlin]",
  PlainDate: "2027-01-08[u-ca=hebrew]",
  PlainTime: "10:00:00",
  PlainDateTime: "2027-01-08T10:00:00",
  PlainYearMonth: "2027-01",
  PlainMonthDay: "01-08",
  Duration: "P1DT2H"
}

it.effect.each(Object.entries(texts))("a %s keeps its type, and raises the format of its session", ([name, text]) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const Find = Tool.make("find", {
      contract: Contract.readOnly,
      handler: () => Effect.succeed({ due: [Temporal[name].from(text)] })
    })
    const job = Session.run(Fanout.call(Find), { id: "job", log })
    const [first, replayed] = [(yield* job).due[0], (yield* job).due[0]]
    assert.notStrictEqual(replayed, first)
    assert.instanceOf(replayed, Temporal[name])
    assert.strictEqual(String(replayed), text)
    assert.include((yield* storeOf(log).read("job")).map(readFormat), 6)
  })
)

it("the value of a commit keeps it too", () => {
  assert.deepStrictEqual(saveData(Temporal.PlainDate.from("2027-01-08")), {
    value: "2027-01-08",
    types: [{ at: [], as: "Temporal", name: "PlainDate" }]
  })
})

it.effect.each([{ milliseconds: 1_500 }, { seconds: -90, nanoseconds: -2_000_000 }])("a Duration keeps %j", (fields) =>
  Effect.gen(function* () {
    const Measure = Tool.make("measure", {
      contract: Contract.readOnly,
      handler: () => Effect.succeed(Temporal.Duration.from(fields))
    })
    const job = Session.run(Fanout.call(Measure), { id: "job", log: Log.memory() })
    yield* job
    const replayed = yield* job
    for (const [unit, amount] of Object.entries(fields)) assert.strictEqual(replayed[unit], amount)
  })
)
