/**
 * A run that is suspended in one process and resumed in another repeats no finished call, and loses no question and no answer.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Paused, reply, resume, resumeAndPause, suspend } from "./stored.ts"

const marked = Contract.make({ effect: "additive", commit: "marked" })
const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })

describe("a suspended run", () => {
  it.effect("continues with the answers, and does not run finished siblings again", () =>
    Effect.gen(function* () {
      let runs = 0
      const plan = Plan.all({
        a: Plan.effect(room, Contract.readOnly),
        b: Plan.effect(
          Effect.sync(() => ++runs),
          Contract.readOnly
        ),
        c: Plan.effect(
          Effect.map(room, (n) => n + 1),
          Contract.readOnly
        )
      })
      const paused = yield* suspend(plan)
      const value = yield* resume(plan, paused, { answers: { "r/a?0": 1, "r/c?0": 2 }, by: "Ada" })
      assert.deepStrictEqual(value, { a: 1, b: 1, c: 3 })
      assert.strictEqual(runs, 1)
    })
  )

  it.effect("can be answered step by step, and is suspended again each time", () =>
    Effect.gen(function* () {
      const ask = (n: number) =>
        Plan.effect(
          Effect.map(room, (m) => n * m),
          Contract.readOnly
        )
      const plan = Plan.all({ a: ask(1), b: ask(10), c: ask(100) })
      let paused = yield* suspend(plan)
      for (const [id, answer] of [
        ["r/c?0", 3],
        ["r/a?0", 1]
      ] as const)
        paused = yield* resumeAndPause(plan, paused, { answers: { [id]: answer } })
      assert.deepStrictEqual(
        paused.questions.map(({ id }) => id),
        ["r/b?0"]
      )
      assert.deepStrictEqual(yield* resume(plan, paused, { answers: { "r/b?0": 2 } }), { a: 1, b: 20, c: 300 })
    })
  )

  it.effect("runs an asking handler from the top, and replays its earlier answers and commits", () =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const handler = Effect.gen(function* () {
        log.push("begins")
        const first = yield* Question.ask({ prompt: "First?", schema: Schema.String })
        const id = yield* Commit.run((key) => Effect.sync(() => log.push(`commit ${key} ${first}`)))
        const second = yield* Question.ask({ prompt: "Second?", schema: Schema.String })
        yield* Commit.run((key) => Effect.sync(() => log.push(`commit ${key} ${second}`)))
        return [first, id, second]
      })
      const plan = Plan.effect(handler, marked)
      const one = yield* suspend(plan)
      const two = yield* resumeAndPause(plan, one, { answers: { "r/?0": "x" } })
      const value = yield* resume(plan, two, { answers: { "r/?1": "y" } })
      assert.deepStrictEqual(value, ["x", 3, "y"])
      assert.deepStrictEqual(log, ["begins", "begins", "commit r/#0 x", "begins", "commit r/#1 y"])
    })
  )

  it.effect("returns its stored result if it is run again after its end, and refuses a second answer", () =>
    Effect.gen(function* () {
      let runs = 0
      const plan = Plan.effect(
        Effect.tap(room, () => Effect.sync(() => ++runs)),
        Contract.readOnly
      )
      const paused = yield* suspend(plan)
      yield* resume(plan, paused, { answers: { "r/?0": 1 } })
      assert.strictEqual(yield* resume(plan, paused), 1)
      const error = yield* Effect.flip(reply(paused.log, { answers: { "r/?0": 2 } }))
      assert(error._tag === "QuestionError" && error.reason._tag === "AlreadyAnswered")
      assert.strictEqual(runs, 1)
    })
  )

  it.effect("refuses an answer to an unknown question", () =>
    Effect.gen(function* () {
      const plan = Plan.effect(room, Contract.readOnly)
      const paused = yield* suspend(plan)
      const error = yield* Effect.flip(reply(paused.log, { answers: { "r/?1": 1 } }))
      assert(error._tag === "QuestionError")
      assert.deepInclude(error.reason, { _tag: "UnknownQuestion", open: ["r/?0"] })
      assert.strictEqual(yield* resume(plan, paused, { answers: { "r/?0": 1 } }), 1)
    })
  )

  it.effect("asks a question again if the answer does not match its schema", () =>
    Effect.gen(function* () {
      const plan = Plan.all({ a: Plan.effect(room, Contract.readOnly), b: Plan.effect(room, Contract.readOnly) })
      const paused = yield* suspend(plan)
      const next = yield* resumeAndPause(plan, paused, { answers: { "r/a?0": "one", "r/b?0": 2 } })
      assert.deepStrictEqual(
        next.questions.map(({ id }) => id),
        ["r/a?0"]
      )
      assert.deepStrictEqual(yield* resume(plan, next, { answers: { "r/a?0": 1 } }), { a: 1, b: 2 })
    })
  )

  it.effect("does not continue with another plan: nothing starts, and the error says so", () =>
    Effect.gen(function* () {
      const paused = yield* suspend(Plan.all({ a: Plan.effect(room, Contract.readOnly) }))
      const error = yield* Effect.flip(resume(Plan.all({ b: Plan.effect(room, Contract.readOnly) }), paused))
      assert.deepInclude(error, { _tag: "Diverged", run: "r" })
    })
  )

  it.effect("asks for each approval once: approved calls start, denied ones do not", () =>
    Effect.gen(function* () {
      const sent: Array<number> = []
      const Send = Tool.make("send", {
        parameters: Schema.Struct({ n: Schema.Number }),
        success: Schema.Number,
        contract: Contract.irreversible,
        approval: "always",
        handler: ({ n }) => Effect.sync(() => sent.push(n))
      })
      const plan = Plan.all([1, 2, 3].map((n) => Plan.settled(Plan.call(Send, { n }))))
      const paused = yield* suspend(plan)
      const next = yield* resumeAndPause(plan, paused, { answers: { "r/0?approval": true, "r/1?approval": false } })
      const outcomes = yield* resume(plan, next, { answers: { "r/2?approval": true } })
      assert.deepStrictEqual(
        outcomes.map(({ _tag }) => _tag),
        ["Succeeded", "Denied", "Succeeded"]
      )
      assert.deepStrictEqual(sent, [1, 3])
    })
  )

  it.effect("continues with its child runs", () =>
    Effect.gen(function* () {
      let runs = 0
      const counts = Plan.effect(
        Effect.sync(() => ++runs),
        Contract.readOnly
      )
      const inner = Effect.gen(function* () {
        const before = yield* Fanout.run(Plan.all({ one: counts }))
        const during = yield* Fanout.run(Plan.all({ x: Plan.effect(room, Contract.readOnly), two: counts }))
        return { before, during }
      })
      const plan = Plan.all({ a: Plan.effect(inner, Contract.readOnly), b: counts })
      const paused = yield* suspend(plan)
      assert.deepStrictEqual(
        paused.questions.map(({ call, id }) => [call, id]),
        [["/a/x", "r~2/a/x?0"]]
      )
      const value = yield* resume(plan, paused, { answers: { "r~2/a/x?0": 7 } })
      assert.deepStrictEqual(value.a.during.x, 7)
      assert.strictEqual(runs, 3)
    })
  )
})

it.effect("a question is asked again if its stored answer no longer fits its schema, and the new answer is used", () =>
  Effect.gen(function* () {
    const planOf = (schema: Schema.Codec<unknown>) =>
      Plan.effect(Effect.all([Question.ask({ prompt: "Who?", schema }), room]), Contract.readOnly)
    const [before, after] = [planOf(Schema.Number), planOf(Schema.String)]
    const next = (plan: typeof before, paused: Paused, answer: unknown) =>
      resumeAndPause(plan, paused, { answers: { [paused.questions[0]!.id]: answer } })
    const again = yield* next(after, yield* next(before, yield* suspend(before), 7), 204)
    assert.deepStrictEqual(
      again.questions.map(({ prompt }) => prompt),
      ["Who?"]
    )
    // the old answer is gone, even for a program that would accept it
    const back = yield* resumeAndPause(before, again, { answers: { [again.questions[0]!.id]: "ada" } })
    assert.deepStrictEqual(
      back.questions.map(({ prompt }) => prompt),
      ["Who?"]
    )
    assert.deepStrictEqual(yield* resume(after, back, { answers: { [back.questions[0]!.id]: "ada" } }), ["ada", 204])
  })
)
