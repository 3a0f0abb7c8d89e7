/**
 * A function of the user that throws is reported. It neither ends the process nor keeps a fan-out from returning.
 */
import { assert, it } from "@effect/vitest"
import { Attempt, Fanout, Log, Plan, Quarantine, Questions, Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import type * as Scope from "effect/Scope"
import { ok, reading, reportOf } from "../support.ts"

const throws = (): never => {
  throw new Error("a bug")
}

it.effect("an answering function that throws denies the question", () =>
  Effect.gen(function* () {
    const { calls } = yield* Effect.provide(
      reportOf(ok(1), { approval: "always" }),
      Questions.answering<never, never>(throws)
    )
    assert.deepStrictEqual(calls[0]!.outcome, { _tag: "Denied", why: "a bug" })
  })
)

it.effect("a promise that rejects with a plain object is reported with the message of that object", () =>
  Effect.gen(function* () {
    const execute = () => Promise.reject({ message: "no row", code: 116 })
    const report = yield* reportOf(Plan.call(Tool.fromPromise("row", { contract: reading, execute })))
    assert.strictEqual(Report.toJson(report).calls[0]!.error?.message, "rejected: no row")
  })
)

it.effect("a rejection with its own toString is reported with that text, because it may hide a secret", () =>
  Effect.gen(function* () {
    const execute = () => Promise.reject({ message: "bad token abc", toString: () => "bad token ***" })
    const report = yield* reportOf(Plan.call(Tool.fromPromise("row", { contract: reading, execute })))
    assert.strictEqual(Report.toJson(report).calls[0]!.error?.message, "rejected: bad token ***")
  })
)

for (const hook of ["onStop", "onBound"] as const)
  it.effect(`a listener of ${hook} that throws is reported as a failed cleanup`, () =>
    Effect.gen(function* () {
      const handler = Effect.gen(function* () {
        ;(yield* Attempt.current)[hook](throws)
        yield* Effect.uninterruptible(Effect.sleep(90))
      })
      const plan = Plan.firstSuccess([Plan.effect(handler, reading), ok(1, 5)])
      const { calls, status } = yield* reportOf(plan, { drain: 100 })
      assert.deepStrictEqual([status, calls[0]!.outcome._tag], ["succeeded", "Cancelled"])
      assert.include(calls[0]!.cleanup, "a bug")
    })
  )

for (const [when, millis] of Object.entries({ before: 0, during: 20 }))
  it.effect(`a stopFor that throws for a message sent ${when} the fan-out stops it, and says why`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { calls: 1 } })
        const error = yield* Effect.flip(Effect.delay(session.fanout(ok(1, 50), { stopFor: throws }), 10))
        return [error.message, session.usage()["calls"]!.reserved]
      })
      yield* Effect.forkChild(Effect.delay(Session.send(log, "s", "hello"), millis))
      const fiber = yield* Effect.forkChild(Session.run(Effect.scoped(program), { id: "s", log }))
      while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(5)
      assert.deepStrictEqual(yield* Fiber.join(fiber), ["Stopped (user: stopFor threw: Error: a bug)", 0])
    })
  )

it.effect("an onInterrupt that throws stops the program, and is a defect of Session.run", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const fiber = yield* Effect.forkChild(Session.run(Fanout.run(ok(1, 50)), { id: "s", log, onInterrupt: throws }))
    yield* TestClock.adjust(10)
    yield* Fiber.interrupt(fiber)
    assert.include(String(yield* Fiber.await(fiber)), "a bug")
    yield* TestClock.adjust(100)
    const [stored] = yield* Session.runs(log, "s")
    assert.strictEqual(stored!.report.status, "interrupted")
  })
)

const unreadable = Object.defineProperty(new Error(), "message", { get: throws })
const throwsUnreadable = (): never => {
  throw unreadable
}

it.effect.each([
  ["stop listener", Effect.map(Attempt.current, ({ onStop }) => onStop(throwsUnreadable))],
  ["finalizer", Effect.addFinalizer(() => Effect.die(unreadable))]
] as const)("a %s is reported as a failed cleanup even if its error throws when it is read", ([, register]) =>
  Effect.gen(function* () {
    const handler = Effect.andThen(register as Effect.Effect<unknown, never, Scope.Scope>, Effect.never)
    const { calls, status } = yield* reportOf(Plan.firstSuccess([Plan.effect(handler, reading), ok(1, 5)]))
    assert.deepStrictEqual([status, calls[0]!.outcome._tag], ["succeeded", "Cancelled"])
    assert.isString(calls[0]!.cleanup)
  })
)

it.effect("an answering function denies the question even if its error throws when it is read", () =>
  Effect.gen(function* () {
    const answering = Questions.answering<never, never>(throwsUnreadable)
    const { calls } = yield* Effect.provide(reportOf(ok(1), { approval: "always" }), answering)
    assert.deepStrictEqual(calls[0]!.outcome, { _tag: "Denied", why: "something that cannot be shown" })
  })
)

it.effect("a predicate of awaitEmpty that throws is a defect of that wait, and the other waits still end", () =>
  Effect.gen(function* () {
    const quarantine = Quarantine.make()
    const stubborn = (millis: number) =>
      Plan.settled(Plan.effect(Effect.uninterruptible(Effect.sleep(millis)), reading, { timeout: 1 }))
    yield* Effect.provideService(
      reportOf(Plan.all({ short: stubborn(10_000_000), long: stubborn(20_000_000) }), { drain: 1 }),
      Quarantine.Current,
      quarantine
    )
    const broken = yield* Effect.forkChild(quarantine.awaitEmpty(({ call }) => call === "/short" || throws()))
    const sound = yield* Effect.forkChild(quarantine.awaitEmpty())
    yield* TestClock.adjust(20_000_000)
    assert.include(String(yield* Fiber.await(broken)), "a bug")
    yield* Fiber.join(sound)
  })
)
