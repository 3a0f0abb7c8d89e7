/**
 * The sentences that the model reads about calls that did not succeed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Commit, Contract, Questions, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { calls, resultsOf } from "./support.ts"

class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", { message: Schema.String }) {}

const reads = Contract.readOnly
const none = () => Effect.void
const tools = [
  Tool.make("search", {
    contract: reads,
    failure: SoldOut,
    handler: () => Effect.fail(new SoldOut({ message: "no seats on Friday" }))
  }),
  Tool.make("hang", { contract: reads, handler: () => Effect.never }),
  Tool.make("add", {
    parameters: Schema.Struct({ a: Schema.Number }),
    contract: reads,
    handler: ({ a }) => Effect.succeed(a + 1)
  }),
  Tool.make("mail", {
    contract: Contract.irreversible,
    failure: Schema.String,
    handler: () => Effect.fail("the server hung up")
  }),
  Tool.make("slow", { contract: Contract.irreversible, timeout: 50, handler: () => Effect.never }),
  Tool.make("post", {
    failure: Schema.String,
    contract: Contract.make({ effect: "additive", commit: "marked" }),
    handler: () => Effect.andThen(Commit.run(Effect.void), Effect.fail("posted, but the answer was lost"))
  }),
  Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: none }),
  Tool.make("once", { contract: reads, cost: { usd: 5 }, handler: none })
]
const essential = { toolscope_policy: "essential" }

/** The messages of one turn, by the ids of the calls. */
const messagesOf = (...turn: ReadonlyArray<readonly [id: string, call: string, params?: unknown]>) =>
  Effect.gen(function* () {
    const no = Questions.answering(({ id }, { deny }) => deny(id, { reason: "too expensive" }))
    const run = Agent.run({
      prompt: "go",
      tools,
      strict: false,
      model: { charge: () => ({ usd: 0 }) },
      session: { budget: { costs: { usd: 5, tokens: 1_000 } } },
      fanout: { drain: 10, concurrency: 2 }
    })
    const model = ScriptedModel.layer([calls(...turn), "done"])
    const fiber = yield* Effect.forkChild(run.pipe(Effect.provide(model), Effect.provide(no)))
    yield* TestClock.adjust("1 minute")
    const results = resultsOf(yield* Fiber.join(fiber))
    return Object.fromEntries(Object.entries(results).map(([id, { result }]) => [id, result?.message ?? result]))
  })

describe("the model reads", () => {
  it.effect("which call stopped the others, by the id that the model knows", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* messagesOf(["7", "hang"], ["8", "search", essential], ["9", "hang"]), {
        7: "Stopped: an essential call failed (8). Nothing was changed.",
        8: "Failed: SoldOut: no seats on Friday. Nothing was changed.",
        9: "Not started: an essential call failed (8). Nothing was changed."
      })
    })
  )

  it.effect("whether a call may have changed something, and what to do then", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* messagesOf(["a", "mail"], ["b", "slow"], ["c", "post"]), {
        a: "Failed: the server hung up. The error does not say whether anything was changed.",
        b: "Outcome unknown: no answer within 50 ms. It may have happened. A repeat needs the user's consent, so tell them.",
        c: "Failed: posted, but the answer was lost. It had already changed something, and that remains."
      })
    })
  )

  it.effect("that a person refused a call, and why", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* messagesOf(["a", "pay"]), {
        a: "Not allowed: too expensive. Nothing was changed. Ask before you repeat it."
      })
    })
  )

  it.effect("how much of the budget is used", () =>
    Effect.gen(function* () {
      const { b } = yield* messagesOf(
        ["a", "once", { toolscope_policy: "advisory" }],
        ["b", "once", { toolscope_policy: "advisory" }]
      )
      assert.strictEqual(b, "Not started: budget exceeded (5 of 5 usd used, 5 more needed). Nothing was changed.")
    })
  )

  it.effect("what is wrong with a call that did not run, and where", () =>
    Effect.gen(function* () {
      const plan = { quorum: 3, of: [{ id: "x", call: "hang" }] }
      assert.deepStrictEqual(
        yield* messagesOf(["a", "ad"], ["b", "add", { a: "one" }], ["c", "fanout", { toolscope: 1, plan }]),
        {
          a: 'Not run: there is no tool named "ad". Available tools: search, hang, add, mail, slow, post, pay, once, fanout.',
          b: 'Not run: invalid parameters. /a: "add": Expected a finite number.',
          c: "Not run: invalid plan. /plan/quorum: quorum must be 1, got 3."
        }
      )
    })
  )

  it.effect("paths as it wrote them in its own plan", () =>
    Effect.gen(function* () {
      const race = {
        id: "race",
        firstSuccess: [
          { id: "x", call: "hang" },
          { id: "y", call: "add", params: { a: 1 } }
        ]
      }
      const { a } = yield* messagesOf(["a", "fanout", { toolscope: 1, plan: { all: [race] } }])
      assert.deepStrictEqual(
        a.calls.map(({ id, message, value }: any) => [id, message ?? value]),
        [
          ["/race/x", "Stopped: not needed: race/y answered first. Nothing was changed."],
          ["/race/y", 2]
        ]
      )
    })
  )
})
