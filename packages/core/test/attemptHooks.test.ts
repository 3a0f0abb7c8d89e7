import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Plan } from "@toolscope/core"
import type { PlanError, Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"

const guarded = Contract.make({ effect: "additive", interruption: "never" })
const options = { drain: "1 second" } as const

const reportOf = <A, E>(plan: Plan.Plan<A, E>): Effect.Effect<Report.Report, PlanError.PlanError> =>
  Effect.gen(function* () {
    const handle = yield* Fanout.start(plan, options)
    return yield* handle.report
  }).pipe(Effect.scoped)

describe("the hooks of an attempt", () => {
  it.effect("stopped waits for the stop and returns its source", () =>
    Effect.gen(function* () {
      const polite = Effect.map(Attempt.stopped, ({ source }) => source)
      const fiber = yield* Effect.forkChild(reportOf(Plan.effect(polite, guarded, { timeout: "10 millis" })))
      yield* TestClock.adjust("10 millis")
      const report = yield* Fiber.join(fiber)
      const { outcome } = report.calls[0]!
      assert.deepStrictEqual(outcome, { _tag: "Succeeded", value: "timeout" })
    })
  )

  it.effect("onStop calls a late listener at once, and a removed one never", () =>
    Effect.gen(function* () {
      const heard: Array<string> = []
      const handler = Effect.gen(function* () {
        const attempt = yield* Attempt.current
        attempt.onStop(() => heard.push("first"))
        attempt.onStop(() => heard.push("forgotten"))()
        yield* Attempt.stopped
        attempt.onStop(() => heard.push("late"))
      })
      const fiber = yield* Effect.forkChild(reportOf(Plan.effect(handler, guarded, { timeout: "10 millis" })))
      yield* TestClock.adjust("10 millis")
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(heard, ["first", "late"])
    })
  )

  it.effect("onBound calls its listener even if drain is 0", () =>
    Effect.gen(function* () {
      let kills = 0
      const handler = Effect.flatMap(Attempt.current, ({ onBound }) => Effect.callback(() => onBound(() => kills++)))
      yield* Effect.forkChild(Effect.exit(Fanout.run(Plan.effect(handler, guarded, { timeout: 10 }), { drain: 0 })))
      yield* TestClock.adjust(10)
      assert.strictEqual(kills, 1)
    })
  )

  for (const when of ["before", "after"] as const) {
    it.effect(
      `onBound calls a listener that was added ${when} the stop once, before the bound, so that nothing is left behind`,
      () =>
        Effect.gen(function* () {
          let kills = 0
          const handler = Effect.gen(function* () {
            const attempt = yield* Attempt.current
            if (when === "after") yield* Attempt.stopped
            return yield* Effect.callback<string>((resume) => {
              attempt.onBound(() => {
                kills++
                resume(Effect.die("killed"))
              })
            })
          })
          const fiber = yield* Effect.forkChild(reportOf(Plan.effect(handler, guarded, { timeout: "10 millis" })))
          yield* TestClock.adjust("759 millis")
          assert.strictEqual(kills, 0)
          yield* TestClock.adjust("1 millis")
          const report = yield* Fiber.join(fiber)
          assert.strictEqual(kills, 1)
          assert.deepInclude(report.calls[0]!, { leftBehind: false })
          assert.strictEqual(report.calls[0]!.outcome._tag, "Unknown")
        })
    )
  }

  it.effect("onBound calls nobody if the attempt ends before its bound", () =>
    Effect.gen(function* () {
      let kills = 0
      const handler = Effect.gen(function* () {
        const attempt = yield* Attempt.current
        attempt.onBound(() => kills++)
        yield* Attempt.stopped
      })
      const fiber = yield* Effect.forkChild(reportOf(Plan.effect(handler, guarded, { timeout: "10 millis" })))
      yield* TestClock.adjust("5 seconds")
      yield* Fiber.join(fiber)
      assert.strictEqual(kills, 0)
    })
  )
})

describe("Attempt.tryPromise", () => {
  it.effect("gives the value, and turns a rejection or a throw into the error", () =>
    Effect.gen(function* () {
      const run = (body: () => Promise<string>) => Effect.result(Attempt.tryPromise({ try: body, catch: String }))
      const ends = yield* Effect.all([
        run(() => Promise.resolve("sent")),
        run(() => Promise.reject(new Error("lost"))),
        run(() => assert.fail("thrown"))
      ])
      assert.deepStrictEqual(
        ends.map((end) => (end._tag === "Success" ? end.success : end.failure)),
        ["sent", "Error: lost", "AssertionError: thrown"]
      )
    })
  )

  it.effect.each([true, false])("aborts at a stop, and waits for the promise until drain (it ends: %s)", (ends) =>
    Effect.gen(function* () {
      const seen: { signal?: AbortSignal; land?: () => void } = {}
      const write = Attempt.tryPromise({
        try: (signal) => new Promise<void>((land) => Object.assign(seen, { signal, land })),
        catch: String
      })
      const fiber = yield* Effect.forkChild(reportOf(Plan.effect(write, Contract.irreversible, { timeout: 10 })))
      yield* TestClock.adjust(500)
      assert.deepStrictEqual([seen.signal!.aborted, fiber.pollUnsafe()], [true, undefined])
      if (ends) seen.land!()
      else yield* TestClock.adjust("1 second")
      const { leftBehind, outcome } = (yield* Fiber.join(fiber)).calls[0]!
      assert.deepStrictEqual([outcome._tag, leftBehind], ["Unknown", !ends])
    })
  )
})
