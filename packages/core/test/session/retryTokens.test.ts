import { assert, it } from "@effect/vitest"
import { Contract, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { ask, finish, read } from "../job/replays.ts"

/** Counts the attempts of a tool that always fails, in five fan-outs with `between` after each. */
const attemptsOf = Effect.fn(function* (retryRatio: number, between: Plan.Plan<unknown, unknown>) {
  let attempts = 0
  const down = Tool.make("down", {
    parameters: Schema.Struct({ n: Schema.Number }),
    failure: Schema.String,
    contract: Contract.readOnly,
    retry: 6,
    handler: () => Effect.suspend(() => Effect.fail(`attempt ${++attempts}`))
  })
  const program = Effect.flatMap(Session.make({ retryRatio }), (session) =>
    Effect.forEach([1, 2, 3, 4, 5], (n) =>
      Effect.andThen(session.fanout(Plan.settled(Plan.call(down, { n }))), session.fanout(between))
    )
  )
  assert.isArray(yield* finish(Effect.scoped(program)))
  return attempts
})

for (const [ratio, attempts] of [
  [0, 15],
  [1, 20]
] as const)
  it.effect(`retryRatio ${ratio} allows as many retries with suspensions as without`, () =>
    Effect.gen(function* () {
      const counts = [yield* attemptsOf(ratio, read(Effect.void)), yield* attemptsOf(ratio, ask("more?"))]
      assert.deepStrictEqual(counts, [attempts, attempts])
    })
  )

it.effect("a call that is planned again and refused still earns its share of a retry after a suspension", () =>
  Effect.gen(function* () {
    const attemptsWith = Effect.fn(function* (between: Plan.Plan<unknown, unknown>) {
      let attempts = 0
      const handler = () => Effect.suspend(() => Effect.fail(`attempt ${++attempts}`))
      const down = Plan.settled(
        Plan.call(Tool.make("down", { failure: Schema.String, contract: Contract.readOnly, handler }))
      )
      const program = Effect.flatMap(Session.make({ retryRatio: 0.25 }), (session) =>
        Effect.replicateEffect(
          Effect.andThen(Effect.replicateEffect(session.fanout(down), 3), session.fanout(between)),
          9
        )
      )
      assert.isArray(yield* finish(Effect.scoped(program)))
      return attempts
    })
    assert.strictEqual(yield* attemptsWith(ask("more?")), yield* attemptsWith(read(Effect.void)))
  })
)

it.effect("a call reports that retryRatio refused its retry, even if its schedule took time to answer", () =>
  Effect.gen(function* () {
    const retry = Schedule.tap(Schedule.forever, () => Effect.sleep(1))
    const down = Tool.make("down", {
      failure: Schema.String,
      contract: Contract.readOnly,
      retry,
      handler: () => Effect.fail("503")
    })
    const program = Effect.flatMap(Session.make({ retryRatio: 0 }), (session) =>
      Effect.map(session.fanout(Plan.settled(Plan.call(down))), () => session.reports()[0]!.calls[0]!.budget?.name)
    )
    assert.strictEqual(yield* finish(Effect.scoped(program)), "further attempts of down")
  })
)
