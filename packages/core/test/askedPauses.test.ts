import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Clock, Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"

/** Returns the time at which the effect has ended. */
const finish = Effect.fnUntraced(function* (effect: Effect.Effect<unknown, unknown>) {
  const fiber = yield* Effect.forkChild(Effect.andThen(Effect.exit(effect), Clock.currentTimeMillis))
  for (let i = 0; i < 100; i++) yield* TestClock.adjust("1 second")
  return yield* Fiber.join(fiber)
})

it.effect.each([
  { header: "20", deadline: 90_000, attempts: 2, from: 20_000, to: 26_000 },
  { header: "20", deadline: 5_000, attempts: 1, from: 5_000, to: 6_000 },
  { header: "61", deadline: 90_000, attempts: 1, from: 0, to: 1_000 }
])("a retry respects Retry-After: $header within a deadline of $deadline", ({ attempts, deadline, from, header, to }) =>
  Effect.gen(function* () {
    let sent = 0
    const search = Effect.failSync(() => (sent++, { response: { status: 429, headers: { "Retry-After": header } } }))
    const ended = yield* finish(
      Fanout.run(Plan.deadline(Plan.effect(search, Contract.readOnly, { retry: 1 }), deadline))
    )
    assert.deepStrictEqual([sent, ended >= from && ended <= to], [attempts, true])
  })
)

it.effect.each([
  { ofTool: {}, ofRun: {}, warnings: 1 },
  { ofTool: { timeout: "30s" }, ofRun: {}, warnings: 0 },
  { ofTool: {}, ofRun: { timeout: 30_000 }, warnings: 0 }
])("only the default timeout warns, and once: %j", ({ ofRun, ofTool, warnings }) =>
  Effect.gen(function* () {
    const logged: Array<string> = []
    const Slow = Tool.make("slow", {
      contract: Contract.readOnly,
      retry: 1,
      handler: () => Effect.never,
      ...(ofTool as object)
    })
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
    assert.isAtLeast(yield* finish(Effect.provide(Fanout.call(Slow, {}, ofRun as object), logger)), 60_000)
    assert.lengthOf(
      logged.filter((line) => line.includes('add timeout: "5 minutes"')),
      warnings
    )
  })
)

it.effect("a call that was stopped, and does not end, is not blamed on the default timeout", () =>
  Effect.gen(function* () {
    const logged: Array<string> = []
    const Deaf = Tool.fromPromise("deaf", { contract: Contract.request(), execute: () => new Promise(() => {}) })
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
    const stopped = Effect.timeoutOption(Fanout.call(Deaf, {}, { drain: "40 seconds" }), 1_000)
    yield* finish(Effect.provide(stopped, logger))
    assert.include(logged.join(), "left behind")
    assert.notInclude(logged.join(), "default timeout")
  })
)
