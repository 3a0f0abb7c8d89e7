/**
 * Calls that succeeded and were undone, and calls that ran more than once, as the model reads about them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { calls, resultsOf } from "./support.ts"

class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", {}) {}
const rooms = (undo: Effect.Effect<void>) =>
  Tool.make("book", {
    contract: Contract.make({ effect: "additive", repeat: "keyed", compensate: () => undo }),
    handler: () => Effect.succeed("room 7")
  })
const Train = Tool.make("train", {
  failure: Schema.String,
  contract: Contract.readOnly,
  handler: () => Effect.delay(Effect.fail("no train"), "1 second")
})
const Quick = Tool.make("quick", { contract: Contract.readOnly, handler: () => Effect.sleep("1 second") })

const run = <T extends Agent.Tools>(turn: ScriptedModel.Turn, options: Omit<Agent.Options<T>, "prompt">) =>
  Effect.gen(function* () {
    const model = ScriptedModel.layer([turn, "done"])
    const fiber = yield* Effect.forkChild(
      Agent.run({ prompt: "go", session: { id: "s" }, ...options }).pipe(Effect.provide(model))
    )
    yield* TestClock.adjust("1 hour")
    return resultsOf(yield* Fiber.join(fiber))
  })

const atomic = (calls: ReadonlyArray<Agent.Call<never>>) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan)))
const both = calls(["b", "book"], ["t", "train"])

describe("a call that succeeded and was undone", () => {
  it.effect("is reported to the model as undone, not as a success", () =>
    Effect.gen(function* () {
      const { b, t } = yield* run(both, { tools: [rooms(Effect.void), Train], plan: atomic })
      assert.isTrue(b!.isFailure)
      assert.deepStrictEqual(b!.result, {
        outcome: "Undone",
        message: "Succeeded, but was undone, because the rest of its plan failed or did not need it."
      })
      assert.strictEqual(t!.result.outcome, "Failed")
    })
  )

  it.effect("is reported as undone in a plan that the model wrote, too", () =>
    Effect.gen(function* () {
      const plan = {
        atomic: {
          all: [
            { id: "b", call: "book", params: {} },
            { id: "t", call: "train", params: {} }
          ]
        }
      }
      const { f } = yield* run(calls(["f", "fanout", { toolscope: 1, plan }]), {
        tools: [rooms(Effect.void), Train],
        strict: false
      })
      assert.isTrue(f!.isFailure)
      assert.strictEqual(f!.result.calls[0].outcome, "Undone")
      assert.notProperty(f!.result.calls[0], "value")
    })
  )

  it.effect("is reported as unknown, with its key, if undoing it failed", () =>
    Effect.gen(function* () {
      const { b } = yield* run(both, { tools: [rooms(Effect.die("closed")), Train], plan: atomic })
      assert.isTrue(b!.isFailure)
      assert.strictEqual(b!.result.outcome, "Unknown")
      assert.match(
        b!.result.message,
        /^Succeeded, but should have been undone, and that failed\..* Check what happened, and tell the person\.$/
      )
      assert.match(String(b!.result.idempotencyKeys), /^s_\w+\.2\/0#0$/)
    })
  )

  it.effect("is reported as undone if a quorum did not need it", () =>
    Effect.gen(function* () {
      const { b, q } = yield* run(calls(["b", "book"], ["q", "book"]), {
        holdRepeats: false,
        tools: [rooms(Effect.void)],
        plan: (calls) =>
          Plan.quorum(
            1,
            calls.map(({ plan }) => plan),
            { surplus: "undo" }
          )
      })
      assert.deepStrictEqual([b!.isFailure, q!.isFailure], [false, true])
      assert.strictEqual(q!.result.outcome, "Undone")
    })
  )
})

describe("a call that the application runs twice", () => {
  it.effect("is reported by the run that may have changed something, not by the one that changed nothing", () =>
    Effect.gen(function* () {
      let runs = 0
      const Pay = Tool.make("pay", {
        failure: SoldOut,
        timeout: "1 second",
        contract: Contract.make({ effect: "mutating", failure: { SoldOut: "nothing" } }),
        handler: () => (++runs === 1 ? Effect.fail(new SoldOut({})) : Effect.never)
      })
      const { p } = yield* run(calls(["p", "pay"], ["q", "quick"]), {
        tools: [Pay, Quick],
        plan: ([pay, quick]) => Plan.all([Plan.settled(pay!.plan), Plan.settled(pay!.plan), quick!.plan])
      })
      assert.strictEqual(p!.result.outcome, "Unknown", JSON.stringify(p))
    })
  )
})

describe("a call that undid some of its own changes and succeeded", () => {
  const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.void })
  const tryToBook = calls(["b", "book"], ["t", "train"])
  /** An agent whose booking is undone. `then` lists its further calls. */
  const clerk = (undo: Effect.Effect<void>, ...then: ReadonlyArray<ScriptedModel.Turn>) =>
    Tool.make("clerk", {
      contract: Contract.make({ effect: "destructive", commit: "marked" }),
      handler: () =>
        Agent.run({
          prompt: "Book",
          tools: [rooms(undo), Train, Mail],
          plan: (calls) => (calls.length === 1 ? calls[0]!.plan : atomic(calls))
        }).pipe(Effect.provide(ScriptedModel.layer([tryToBook, ...then, "ok"])), Effect.orDie, Effect.as("no train"))
    })
  const mail = calls(["m", "mail"])

  it.effect("gives the model its value", () =>
    Effect.gen(function* () {
      for (const tool of [clerk(Effect.void, mail), clerk(Effect.void)]) {
        const { c } = yield* run(calls(["c", "clerk"]), { tools: [tool] })
        assert.deepStrictEqual([c!.isFailure, c!.result], [false, "no train"])
      }
    })
  )

  it.effect("is not reported as undone while a change remains, even if the turn fails", () =>
    Effect.gen(function* () {
      const Late = Tool.make("late", {
        contract: Contract.readOnly,
        handler: () => Effect.delay(Effect.die("no"), 9_000)
      })
      const turn = calls(["c", "clerk"], ["l", "late", { toolscope_policy: "essential" }])
      const { c } = yield* run(turn, { tools: [clerk(Effect.void, mail), Late] })
      const message = "Some of its changes were undone, but not all."
      assert.deepStrictEqual(c!.result, { outcome: "Succeeded", message, value: "no train" })
    })
  )

  it.effect("gives the model its value with a warning if an undo failed", () =>
    Effect.gen(function* () {
      const { c } = yield* run(calls(["c", "clerk"]), { tools: [clerk(Effect.die("closed"))] })
      assert.strictEqual(c!.result.value, "no train")
      assert.match(c!.result.message, /^Undoing some of its changes failed, so they may still be in effect/)
    })
  )
})
