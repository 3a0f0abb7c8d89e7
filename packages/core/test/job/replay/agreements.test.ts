/**
 * A replay takes the agreements of a quorum from the log, and compares nothing again (invariant I2).
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { read, runOnce } from "../replays.ts"

const votes = <A>(values: ReadonlyArray<A>, agree: true | ((a: A, b: A) => boolean)) =>
  Effect.match(
    Fanout.run(
      Plan.quorum(
        2,
        values.map((value) => read(Effect.succeed(value))),
        { agree }
      )
    ),
    { onSuccess: () => "agreed", onFailure: ({ message }) => message }
  )

const broken = (): boolean => {
  throw new TypeError("a bug")
}

const dates = votes([new Date(5), new Date(5)], (a, b) => a.getTime() === b.getTime())
const programs = {
  "values come back as text": [dates, dates],
  "different values have the same JSON": [votes([NaN, "NaN"], true), votes([NaN, "NaN"], true)],
  "the function has become stricter": [votes([1, 2], () => true), votes([1, 2], () => false)],
  "the function has become laxer": [votes([1, 2], () => false), votes([1, 2], () => true)],
  "the function no longer throws": [votes([1, 2], broken), votes([1, 2], () => true)],
  "the function threw for a later result": [
    votes([1, 2, 3, 1], (a, b) => (b === 3 ? broken() : a === b)),
    votes([1, 2, 3, 1], (a, b) => a === b)
  ]
} as const

for (const [name, [first, second]] of Object.entries(programs))
  it.effect(`a quorum keeps its decision although ${name}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const before = yield* runOnce(first, log)
      assert.strictEqual(yield* runOnce(second, log), before)
    })
  )

it.effect("a report that is read from the log has the error that agree threw", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* runOnce(votes([1, 2], broken), log)
    const [run] = yield* Session.runs(log, "s")
    assert.deepInclude(run?.report.nodes[0]?.error, { _tag: "TypeError", message: "a bug" })
  })
)

it.effect("the cause of a failed quorum is still an Error on replay", () =>
  Effect.gen(function* () {
    const plan = Plan.quorum(2, [read(Effect.succeed(1)), read(Effect.succeed(2))], { agree: broken })
    const [log, program] = [Log.memory(), Effect.map(Effect.flip(Fanout.run(plan)), ({ cause }) => String(cause))]
    assert.strictEqual(yield* runOnce(program, log), "TypeError: a bug")
    assert.strictEqual(yield* runOnce(program, log), "TypeError: a bug")
  })
)
