/**
 * Policies that answer questions: how long a fan-out waits for them, and which questions they receive.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, FanoutError, Plan, Question, Questions, Tool } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { resume, resumeAndPause, suspend } from "./stored.ts"
import { knownIds } from "../support.ts"

const [r] = knownIds("r")

const room = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)

/** A policy that sees every question. The run is suspended if some stay open. */
const asking = (asked: NonNullable<Questions.Policy["asked"]>) =>
  Layer.succeed(Questions.Current, { whenOnlyQuestionsRemain: "suspend", asked })

const suspended = (error: unknown): FanoutError.Suspended<unknown> => {
  assert(error instanceof FanoutError.FanoutError, String(error))
  assert(error.reason._tag === "Suspended", String(error))
  return error.reason
}

describe("whoever answers questions for a fan-out", () => {
  it.effect("is awaited; the questions that are still open afterwards are suspended", () =>
    Effect.gen(function* () {
      const layer = asking((question, { answer }) =>
        Effect.andThen(Effect.sleep(100), question.call === "/a" ? answer(question.id, 1) : Effect.void)
      )
      const fiber = yield* Effect.forkChild(
        Effect.flip(Fanout.run(Plan.all({ a: room, b: room }), { runId: "r" })).pipe(Effect.provide(layer)),
        { startImmediately: true }
      )
      yield* TestClock.adjust(99)
      assert.isUndefined(fiber.pollUnsafe())
      yield* TestClock.adjust(1)
      const { questions } = suspended(yield* Fiber.join(fiber))
      assert.deepStrictEqual(
        questions.map(({ id }) => id),
        [`${r}/b?0`]
      )
    })
  )

  it.effect("is asked again after a restart about every question that has no valid answer", () =>
    Effect.gen(function* () {
      const plan = Plan.all({ a: room, b: room, c: room })
      const paused = yield* suspend(plan)
      const heard: Array<string> = []
      const layer = Questions.answering(({ id }, { answer }) => {
        heard.push(id)
        return answer(id, 7)
      })
      const value = yield* resume(plan, paused, { answers: { "r/a?0": 1, "r/c?0": "seven" } }).pipe(
        Effect.provide(layer)
      )
      assert.deepStrictEqual(value, { a: 1, b: 7, c: 7 })
      assert.deepStrictEqual([...heard].sort(), ["r/b?0", "r/c?0"])
    })
  )

  it.effect(
    "is interrupted when somebody else answers or the question is withdrawn, but not by giving an answer itself",
    () =>
      Effect.gen(function* () {
        const interrupted: Array<string> = []
        const finished: Array<string> = []
        const layer = asking(({ call, id }, { answer }) =>
          (call === "/own" ? Effect.andThen(answer(id, 3), Effect.sleep(10)) : Effect.never).pipe(
            Effect.onInterrupt(() => Effect.sync(() => interrupted.push(call))),
            Effect.andThen(Effect.sync(() => finished.push(call)))
          )
        )
        const go = yield* Deferred.make<void>()
        const plan = Plan.all({
          own: room,
          other: room,
          hurried: Plan.advisory(room, { grace: 50 }),
          rest: Plan.effect(Deferred.await(go), Contract.readOnly)
        })
        yield* Effect.gen(function* () {
          const handle = yield* Fanout.start(plan, { runId: "r" })
          yield* TestClock.adjust(10)
          assert.deepStrictEqual([interrupted, finished], [[], ["/own"]])
          yield* handle.answer(`${r}/other?0`, 4)
          yield* TestClock.adjust(0)
          assert.deepStrictEqual(interrupted, ["/other"])
          yield* Deferred.succeed(go, undefined)
          yield* TestClock.adjust(50)
          assert.deepStrictEqual(interrupted, ["/other", "/hurried"])
          assert.strictEqual((yield* handle.report).status, "succeeded")
        }).pipe(Effect.scoped, Effect.provide(layer))
      })
  )
})

it.effect("a fan-out that needs approval before every start still needs it after a restart", () =>
  Effect.gen(function* () {
    const note = Tool.make("note", { contract: Contract.readOnly, handler: () => Effect.succeed("noted") })
    const fails = Tool.make("fails", {
      contract: Contract.readOnly,
      failure: Schema.String,
      handler: () => Effect.fail("no")
    })
    const plan = Plan.firstSuccess({ a: Plan.call(fails), b: Plan.call(note) }, { stagger: "infinity" })
    const paused = yield* suspend(plan, { approval: "always" })
    const next = yield* resumeAndPause(plan, paused, { answers: { "r/a?approval": true } }, { approval: "always" })
    assert.deepStrictEqual(
      next.questions.map(({ id }) => id),
      ["r/b?approval"]
    )
  })
)

it.effect("a policy that keeps working after its answer is interrupted when the fan-out ends", () =>
  Effect.gen(function* () {
    const interrupted = yield* Deferred.make<void>()
    const lingers = Effect.onInterrupt(Effect.never, () => Deferred.succeed(interrupted, undefined))
    yield* Effect.provide(
      Fanout.run(room),
      asking(({ id }, { answer }) => Effect.andThen(answer(id, 1), lingers))
    )
    assert.isTrue(yield* Deferred.isDone(interrupted))
  })
)
