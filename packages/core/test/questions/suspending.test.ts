/**
 * The instant of a suspension, and what survives it: replies, expiries, effects and errors.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Question, Questions, Tool } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { inSession, pause, resume, resumeAndPause, suspend } from "./stored.ts"

const ask = Question.ask({ prompt: "Which?", schema: Schema.Number })
const reads = <A, E>(effect: Effect.Effect<A, E>) => Plan.effect(effect, Contract.readOnly)
const inside = <A, E>(plan: Plan.Plan<A, E>) => reads(Effect.orDie(Fanout.run(plan)))

const within = <A, E>(millis: number, effect: Effect.Effect<A, E>) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
    for (let i = 0; i < millis; i += 10) yield* TestClock.adjust(10)
    assert.isDefined(fiber.pollUnsafe(), "it hangs")
    return yield* Fiber.join(fiber)
  })

const journaled = <A, E, R>(effect: Effect.Effect<A, E, R>) => {
  const journal = Journal.memory()
  return Effect.map(Effect.provideService(effect, Journal.Current, journal), (value) => ({
    value,
    events: journal.events
  }))
}

const Send = Tool.make("send", {
  parameters: Schema.Struct({}),
  success: Schema.Number,
  contract: Contract.readOnly,
  approval: "always",
  handler: () => Effect.succeed(1)
})

describe("a suspension", () => {
  it.effect("is not undone by a question that expires while a handler cleans up", () =>
    Effect.gen(function* () {
      const brief = Question.askResult({ prompt: "Now?", schema: Schema.Number, expires: 5 })
      const plan = Plan.all({
        a: reads(
          Effect.ensuring(
            Effect.map(brief, ({ _tag }) => _tag),
            Effect.sleep(20)
          )
        )
      })
      const paused = yield* within(500, suspend(plan))
      assert.deepStrictEqual(
        paused.questions.map(({ id }) => id),
        ["r/a?0"]
      )
      assert.deepStrictEqual(yield* within(500, resume(plan, paused)), { a: "Failure" })
    })
  )

  it.effect("keeps the error of a handler that fails to clean up", () =>
    Effect.gen(function* () {
      const fails = Effect.addFinalizer(() => Effect.die(new Error("no room to clean up")))
      const plan = Plan.all({ a: Plan.effect(Effect.andThen(fails, ask), Contract.readOnly) })
      const paused = yield* within(500, Effect.scoped(suspend(plan)))
      const resumed = Effect.scoped(resume(plan, paused, { answers: { "r/a?0": 1 } }))
      const { events } = yield* journaled(within(500, resumed))
      const closed = events.find((event) => event.type === "fanout.closed")
      assert.strictEqual(closed?.report.calls[0]!.cleanup?.match(/no room to clean up/g)?.length, 2)
    })
  )

  it.effect("lets a handler that ignores it start nothing more", () =>
    Effect.gen(function* () {
      let started = 0
      const counts = Fanout.run(reads(Effect.sync(() => started++)))
      const late = Effect.uninterruptible(Effect.delay(Effect.exit(counts), 10))
      const plan = Plan.all({ a: reads(Effect.all([ask, late], { concurrency: 2 })) })
      yield* within(500, suspend(plan))
      assert.strictEqual(started, 0)
    })
  )

  it.effect("refuses an answer that comes while a handler cleans up, and keeps the question", () =>
    Effect.gen(function* () {
      let refusal: unknown
      const started = yield* Deferred.make<Pick<Questions.Answers, "answer">>()
      const answer = Effect.flatMap(Deferred.await(started), ({ answer }) => Effect.flip(answer("r/a?0", 1)))
      const cleanup = Effect.map(Effect.orDie(answer), ({ reason }) => (refusal ??= reason._tag))
      const plan = Plan.all({ a: reads(Effect.onInterrupt(ask, () => cleanup)) })
      const answers = Effect.gen(function* () {
        const handle = yield* Fanout.start(plan, { runId: "r" })
        yield* Deferred.succeed(started, handle)
        return yield* handle.result
      }).pipe(Effect.scoped, Effect.provide(Questions.suspend))
      const paused = yield* within(500, pause(answers))
      assert.strictEqual(refusal, "Withdrawn")
      assert.deepStrictEqual(yield* within(500, resume(plan, paused, { answers: { "r/a?0": 2 } })), { a: 2 })
    })
  )

  it.effect("does not happen if a question inside a handler is answered while the session looks for replies", () =>
    Effect.gen(function* () {
      const looks = yield* Deferred.make<void>()
      const looked = yield* Deferred.make<void>()
      const memory = Log.memory()
      let times = 0
      const slow: Log.Log = {
        ...memory,
        open: (id) =>
          Effect.map(memory.open(id), (opened) => ({
            ...opened,
            mail: Effect.suspend(() =>
              // the mailbox is also read once before the program begins
              times++ === 0
                ? opened.mail
                : Effect.andThen(
                    Deferred.succeed(looks, undefined),
                    Effect.andThen(Deferred.await(looked), opened.mail)
                  )
            )
          }))
      }
      const answers = Effect.gen(function* () {
        const handle = yield* Fanout.start(Plan.all({ a: inside(Plan.all({ b: reads(ask) })) }), { runId: "r" })
        yield* Deferred.await(looks)
        yield* handle.answer(handle.questions()[0]!.id, 1)
        yield* Deferred.succeed(looked, undefined)
        return yield* handle.result
      }).pipe(Effect.scoped, Effect.provide(Questions.suspend))
      assert.deepStrictEqual(yield* within(500, inSession(slow, answers)), { a: { b: 1 } })
    })
  )
})

describe("a restart", () => {
  it.effect("journals `fanout.resumed` before approvals and everything else, at every depth", () =>
    Effect.gen(function* () {
      for (const plan of [Plan.all({ x: Plan.call(Send, {}) }), Plan.all({ x: inside(Plan.call(Send, {})) })]) {
        const paused = yield* within(500, suspend(plan))
        const answers = Object.fromEntries(paused.questions.map(({ id }) => [id, true]))
        const { events, value } = yield* journaled(resume(plan, paused, { answers }))
        assert.deepStrictEqual(value, { x: 1 })
        const ofRuns = events.filter(({ type }) => !type.startsWith("session."))
        const firsts = new Map([...ofRuns].reverse().map((event) => [event.run, event.type]))
        assert.deepStrictEqual(new Set(firsts.values()), new Set(["fanout.resumed"]))
      }
    })
  )

  it.effect("keeps the approval of a call that runs several fan-outs deep", () =>
    Effect.gen(function* () {
      const deep = Plan.all({ x: inside(inside(Plan.call(Send, {}))), y: reads(ask) })
      const paused = yield* within(500, suspend(deep))
      const ids = paused.questions.map(({ id }) => id)
      assert.strictEqual(ids.length, 2)
      const approval = ids.find((id) => id.endsWith("?approval"))!
      const next = yield* within(500, resumeAndPause(deep, paused, { answers: { [approval]: true } }))
      assert.deepStrictEqual(
        next.questions.map(({ id }) => id),
        ["r/y?0"]
      )
      assert.deepStrictEqual(yield* resume(deep, next, { answers: { "r/y?0": 2 } }), { x: 1, y: 2 })
    })
  )

  it.effect("keeps an effect in doubt, and journals it before its undo", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ effect: "mutating", compensate: () => Effect.void })
      const acts = Plan.settled(Plan.effect(Effect.die("who knows"), contract))
      const plan = Plan.atomic(Plan.all({ a: reads(Effect.andThen(ask, Effect.fail("no"))), acts }))
      const resumed = Effect.flatMap(within(500, suspend(plan)), (paused) =>
        Effect.exit(resume(plan, paused, { answers: { "r/a?0": 1 } }))
      )
      const { events } = yield* journaled(resumed)
      assert.deepStrictEqual(
        events.flatMap(({ type }) => (type.startsWith("effect.") ? [type] : [])),
        ["effect.unknown", "effect.compensating", "effect.compensated"]
      )
    })
  )

  it.effect("refuses an answer to a question that has expired", () =>
    Effect.gen(function* () {
      const brief = Question.askResult({ prompt: "Now?", schema: Schema.Number, expires: "1 minute" })
      const plan = Plan.all({ a: reads(Effect.map(brief, ({ _tag }) => _tag)) })
      const paused = yield* within(500, suspend(plan))
      yield* TestClock.adjust("2 minutes")
      const refusal = yield* Effect.flip(resume(plan, paused, { answers: { "r/a?0": 1 } }))
      assert.include(refusal.message, "it expired")
      assert.deepStrictEqual(yield* within(100, resume(plan, paused, {})), { a: "Failure" })
    })
  )

  it.effect("keeps errors with the same message", () =>
    Effect.gen(function* () {
      const bad = Plan.settled(reads(Effect.die(new TypeError("no such room"))))
      const plan = Plan.all({ a: reads(ask), bad })
      const value = yield* resume(plan, yield* within(500, suspend(plan)), { answers: { "r/a?0": 1 } })
      assert.include("error" in value.bad && String(value.bad.error), "TypeError: no such room")
    })
  )
})
