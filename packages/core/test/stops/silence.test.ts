/**
 * The timeout of a call restarts whenever the call shows that it is alive.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Plan, Question, Questions, type Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { reading, reportOf } from "../support.ts"

const step = Effect.sleep("20 seconds")
const steps = (n: number, each: Effect.Effect<unknown>) => Effect.replicateEffect(each, n, { discard: true })
const outcomeOf = <E = never>(effect: Effect.Effect<unknown, E>, options?: Plan.CallOptions<E>) =>
  Effect.map(reportOf(Plan.effect(effect, reading, options)), ({ calls: [call] }) => call!)

describe("a call that takes longer than its timeout", () => {
  it.effect("continues while its handler reports progress, and is stopped when it falls silent", () =>
    Effect.gen(function* () {
      const progress = Effect.andThen(step, Attempt.progress({ done: 1 }))
      assert.strictEqual((yield* outcomeOf(steps(10, progress))).outcome._tag, "Succeeded")
      const silent = yield* outcomeOf(Effect.andThen(steps(2, progress), Effect.never))
      assert.strictEqual(silent.stoppedBy?.source, "timeout")
      assert.strictEqual(silent.settledAt - silent.startedAt!, 70_000)
    })
  )

  it.effect("continues while calls inside it end, at any depth", () =>
    Effect.gen(function* () {
      const inner = Effect.orDie(Fanout.run(Plan.effect(step, Contract.readOnly)))
      const middle = Effect.orDie(Fanout.run(Plan.effect(steps(5, inner), Contract.readOnly)))
      assert.strictEqual((yield* outcomeOf(steps(2, middle))).outcome._tag, "Succeeded")
    })
  )

  it.effect("is stopped when its totalTimeout elapses, whatever it reports", () =>
    Effect.gen(function* () {
      const progress = Effect.andThen(step, Attempt.progress({ done: 1 }))
      const call = yield* outcomeOf(steps(10, progress), { totalTimeout: "50 seconds" })
      assert.deepInclude(call.stoppedBy, { source: "timeout", reason: "no answer within 50000 ms" })
      assert.strictEqual(call.settledAt - call.startedAt!, 50_000)
    })
  )

  it.effect("gets a new totalTimeout for each attempt, and is told which limit it reached", () =>
    Effect.gen(function* () {
      const reached: Array<unknown> = []
      const progress = Effect.andThen(step, Attempt.progress({ done: 1 }))
      const slowThenSilent = Effect.flatMap(Attempt.current, ({ attempt, onStop }) => {
        onStop(({ reason }) => reached.push(reason))
        return attempt === 1 ? steps(10, progress) : Effect.never
      })
      const call = yield* outcomeOf(slowThenSilent, { totalTimeout: "50 seconds", retry: 1 })
      assert.deepStrictEqual(reached, ["no answer within 50000 ms", "no answer within 30000 ms"])
      assert.strictEqual(String("error" in call.outcome && call.outcome.error), "CallError: no answer within 30000 ms")
    })
  )

  it.effect("does not use up its totalTimeout while it waits for a person", () =>
    Effect.gen(function* () {
      const asking = Effect.andThen(Question.ask({ prompt: "Go on?", schema: Schema.Boolean }), step)
      const handle = yield* Fanout.start(Plan.effect(asking, reading, { totalTimeout: "30 seconds" }))
      yield* TestClock.adjust("1 hour")
      yield* handle.answer(handle.questions()[0]!.id, true)
      yield* TestClock.adjust("20 seconds")
      assert.strictEqual((yield* handle.report).calls[0]!.outcome._tag, "Succeeded")
    }).pipe(Effect.scoped, Effect.provide(Questions.deferred))
  )

  it.effect("is stopped by a deadline, whatever it reports", () =>
    Effect.gen(function* () {
      const progress = Effect.andThen(step, Attempt.progress({ done: 1 }))
      const report = yield* reportOf(Plan.deadline(Plan.effect(steps(10, progress), reading), "1 minute"))
      assert.strictEqual(report.calls[0]!.stoppedBy?.source, "deadline")
    })
  )
})

describe("a handler that is uninterruptible, and answers after its call was stopped", () => {
  const work = Effect.as(Effect.sleep("31 seconds"), "page 1")
  const whole = Effect.uninterruptible(work)
  const seen = ({ outcome, stoppedBy }: Report.CallReport) => [
    outcome._tag,
    "value" in outcome && outcome.value,
    stoppedBy?.source
  ]

  it.effect("keeps its value, as with interruption: never", () =>
    Effect.gen(function* () {
      const never = { ...Contract.idempotent, interruption: "never" } as const
      const declared = yield* reportOf(Plan.effect(work, never))
      assert.deepStrictEqual(seen(declared.calls[0]!), ["Succeeded", "page 1", "timeout"])
      const wrapped = {
        plain: whole,
        fn: Effect.fn("read")(function* () {
          return yield* work
        }, Effect.uninterruptible)(),
        span: Effect.withSpan(whole, "read"),
        finalizer: Effect.ensuring(whole, Effect.void),
        restored: Effect.uninterruptibleMask((restore) => restore(whole))
      }
      for (const [name, effect] of Object.entries(wrapped))
        assert.deepStrictEqual(seen(yield* outcomeOf(effect)), ["Succeeded", "page 1", "timeout"], name)
    })
  )

  it.effect("keeps its value after a deadline, and behind a guard", () =>
    Effect.gen(function* () {
      const late = yield* reportOf(Plan.deadline(Plan.effect(whole, reading, { timeout: "1 hour" }), "30 seconds"))
      assert.deepStrictEqual(seen(late.calls[0]!), ["Succeeded", "page 1", "deadline"])
      const Read = Tool.make("read", { contract: reading, success: Schema.String, handler: () => whole })
      const guarded = yield* reportOf(Plan.call(Tool.guarded(Read, (reach) => Effect.andThen(Effect.sleep(1), reach))))
      assert.deepStrictEqual(seen(guarded.calls[0]!), ["Succeeded", "page 1", "timeout"])
    })
  )

  it.effect("keeps its error", () =>
    Effect.gen(function* () {
      const call = yield* outcomeOf(Effect.uninterruptible(Effect.andThen(work, Effect.fail("no such page"))))
      assert.deepStrictEqual(
        [call.outcome._tag, call.stoppedBy?.source, call.afterStop],
        ["Failed", "timeout", "no such page"]
      )
    })
  )

  it.effect("is interrupted at the end of a region if more would follow, and wherever the region allows", () =>
    Effect.gen(function* () {
      const did: Array<string> = []
      const more = Effect.map(whole, () => did.push("more"))
      const waits = Effect.uninterruptibleMask((restore) =>
        Effect.map(restore(Effect.never), () => did.push("after the wait"))
      )
      const recovers = Effect.catchCause(waits, () => Effect.sync(() => did.push("recovered")))
      for (const effect of [more, waits, recovers])
        assert.deepStrictEqual(seen(yield* outcomeOf(effect)), ["Failed", false, "timeout"])
      assert.deepStrictEqual(did, [])
    })
  )
})
