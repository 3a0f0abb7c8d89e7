/**
 * Questions under attack: handlers that do not wait for their answers, stops at the wrong moment, and long permit queues.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  Commit,
  Contract,
  Fanout,
  Journal,
  Plan,
  Question,
  Questions,
  type Report,
  Session,
  Tool
} from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import type * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import { inSession, reply, resume, resumeAndPause, suspend } from "./stored.ts"
import { knownIds, untilQuiet } from "../support.ts"

const [r, s] = knownIds("r", "s")

const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })
const asks = Plan.effect(room, Contract.readOnly)
const reads = <A, E>(effect: Effect.Effect<A, E>, options: { timeout?: number; retry?: number } = {}) =>
  Plan.effect(effect, Contract.readOnly, options)
const after = (millis: number) => reads(Effect.delay(Effect.succeed(millis), millis))
const marked = Contract.make({ effect: "additive", commit: "marked" })
const waiting = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.provide(Effect.scoped(effect), Questions.deferred)
const outcomes = ({ calls }: Report.Report) => calls.map(({ outcome }) => outcome._tag)
const tick = Effect.andThen(Effect.yieldNow, TestClock.adjust(0))

/** The result after `millis` of virtual time, or `undefined` if the effect still runs. */
const within = <A, E>(millis: number, effect: Effect.Effect<A, E>) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.exit(effect), { startImmediately: true })
    yield* Effect.andThen(untilQuiet, TestClock.adjust(millis))
    const exit = fiber.pollUnsafe()
    if (exit === undefined) yield* Effect.forkDetach(Fiber.interrupt(fiber))
    return exit?._tag === "Success" ? exit.value : undefined
  })

const Send = (sent: Array<number>) =>
  Tool.make("send", {
    parameters: Schema.Struct({ n: Schema.Number }),
    success: Schema.Number,
    contract: Contract.readOnly,
    approval: "always",
    handler: ({ n }) => Effect.sync(() => sent.push(n))
  })

describe("an answered call that waits for a permit", () => {
  it.effect("is never refused, however short the permit queue of the session is", () =>
    waiting(
      Effect.gen(function* () {
        const session = yield* Session.make({ id: "s", limits: { concurrency: 1, waiting: 1 } })
        const plan = Plan.all({ a: asks, b: after(100), c: after(100) })
        const fiber = yield* Effect.forkChild(session.fanout(plan), { startImmediately: true })
        yield* tick
        yield* session.answer(`${s}.1/a?0`, 1)
        yield* TestClock.adjust(1_000)
        const exit = fiber.pollUnsafe()
        assert.deepStrictEqual(exit, Exit.succeed({ a: 1, b: 100, c: 100 }))
      })
    )
  )

  it.effect("is not refused after a suspension either, although its handler must run again", () =>
    Effect.gen(function* () {
      const decide = reads(Effect.delay(room, 10))
      const plan = Plan.firstSuccess([reads(Effect.andThen(Effect.delay(room, 10), Effect.fail("no"))), decide], {
        stagger: 50
      })
      const options = { limits: { concurrency: 1, waiting: 0 } }
      const paused = yield* Effect.flatten(Effect.map(within(1_000, suspend(plan, options)), (exit) => exit!))
      const answers = Object.fromEntries(paused.questions.map(({ id }) => [id, 7]))
      assert.lengthOf(paused.questions, 2)
      assert.deepStrictEqual(yield* within(1_000, resume(plan, paused, { answers }, options)), Exit.succeed(7))
    })
  )

  it.effect("leaves the permit queue if it ends there, and does not start again", () =>
    waiting(
      Effect.gen(function* () {
        const session = yield* Session.make({ id: "s", limits: { concurrency: 1 } })
        let runs = 0
        const impatient = Effect.suspend(() => {
          runs++
          return Effect.raceFirst(room, Effect.delay(Effect.succeed(-1), 50))
        })
        const plan = Plan.all({ a: reads(impatient), b: after(100), c: after(100) })
        const fiber = yield* Effect.forkChild(session.fanout(plan), { startImmediately: true })
        yield* tick
        yield* session.answer(`${s}.1/a?0`, 1)
        yield* TestClock.adjust(1_000)
        assert.strictEqual(runs, 1)
        assert.deepStrictEqual(fiber.pollUnsafe(), Exit.succeed({ a: -1, b: 100, c: 100 }))
        const [report] = session.reports()
        assert.strictEqual(report!.calls[0]!.attempts, 1)
      })
    )
  )

  it.effect("is stopped only once", () =>
    waiting(
      Effect.gen(function* () {
        const journal = Journal.memory()
        const session = yield* Effect.provideService(
          Session.make({ id: "s", limits: { concurrency: 1 } }),
          Journal.Current,
          journal
        )
        const fiber = yield* Effect.forkChild(Effect.exit(session.fanout(Plan.all({ a: asks, b: after(100) }))), {
          startImmediately: true
        })
        yield* tick
        yield* session.answer(`${s}.1/a?0`, 1)
        yield* tick
        yield* session.cancel("enough")
        yield* Fiber.join(fiber)
        const stops = journal.events.filter(({ type }) => type === "stop.requested")
        assert.strictEqual(stops.length, 2, JSON.stringify(stops))
      })
    )
  )
})

describe("a question", () => {
  it.effect("of a retry stays open when the earlier attempt, which was left behind, ends at last", () =>
    waiting(
      Effect.gen(function* () {
        let attempts = 0
        const handler = Effect.suspend(() =>
          ++attempts === 1 ? Effect.uninterruptible(Effect.as(Effect.sleep(10_000), 0)) : room
        )
        const plan = reads(handler, { timeout: 100, retry: 1 })
        const handle = yield* Fanout.start(plan, { runId: "r", drain: 1_000 })
        yield* TestClock.adjust(5_000)
        assert.deepStrictEqual(
          handle.questions().map(({ state }) => state),
          ["open"]
        )
        yield* TestClock.adjust(10_000)
        yield* handle.answer(`${r}/?0`, 5)
        yield* TestClock.adjust(1_000)
        assert.strictEqual(yield* handle.result, 5)
      })
    )
  )

  it.effect("that a retry asks again gets its full time again", () =>
    waiting(
      Effect.gen(function* () {
        let attempts = 0
        const asked = Question.askResult({ prompt: "Now?", schema: Schema.Number, expires: 1_000 })
        const handler = Effect.suspend(() =>
          ++attempts === 1
            ? Effect.raceFirst(Effect.asVoid(asked), Effect.andThen(Effect.sleep(500), Effect.fail("impatient")))
            : Effect.asVoid(asked)
        )
        const handle = yield* Fanout.start(reads(handler, { retry: 1 }), { runId: "r" })
        yield* TestClock.adjust(500)
        yield* TestClock.adjust(200)
        assert.strictEqual(attempts, 2)
        yield* TestClock.adjust(500)
        assert.strictEqual(handle.questions()[0]!.state, "open")
        yield* TestClock.adjust(1_000)
        assert.strictEqual(handle.questions()[0]!.state, "expired")
      })
    )
  )

  it.effect("goes to the people whom its own fan-out asks, not to those of an earlier one in the session", () =>
    Effect.gen(function* () {
      const session = yield* Session.make({ id: "s" })
      const first = Questions.answering(({ id }, { answer }) => answer(id, 1))
      assert.strictEqual(yield* Effect.provide(session.fanout(asks), first), 1)
      const second = yield* Effect.forkChild(Effect.provide(session.fanout(asks), Questions.deferred), {
        startImmediately: true
      })
      yield* tick
      yield* session.answer(`${s}.2/?0`, 2)
      assert.strictEqual(yield* Fiber.join(second), 2)
    }).pipe(Effect.scoped)
  )

  it.effect("of a fan-out inside a handler keeps its id, whatever run id that fan-out is given", () =>
    Effect.gen(function* () {
      const inner = Fanout.run(Plan.all({ x: asks }), { runId: "mine" })
      const plan = Plan.all({ a: reads(inner) })
      const paused = yield* suspend(plan)
      assert.deepStrictEqual(
        paused.questions.map(({ id }) => id),
        ["r/a/x?0"]
      )
      assert.deepStrictEqual(yield* resume(plan, paused, { answers: { "r/a/x?0": 3 } }), { a: { x: 3 } })
    })
  )

  it.effect("inside the gate is refused, because it would leave the effect in doubt", () =>
    Effect.gen(function* () {
      const plan = Plan.effect(
        Commit.run(() => room),
        marked
      )
      const exit = yield* within(10_000, Fanout.run(plan))
      assert.isDefined(exit)
      assert.include(JSON.stringify(exit), "ContractViolation")
    })
  )
})

describe("a fan-out that is being suspended", () => {
  const tidies = reads(Effect.ensuring(room, Effect.sleep(100)))

  it.effect("can still be stopped, which withdraws its questions", () =>
    Effect.gen(function* () {
      const handle = yield* Fanout.start(Plan.all({ a: tidies, b: tidies }), { runId: "r" })
      yield* TestClock.adjust(50)
      const exit = yield* within(10_000, handle.stop("enough"))
      assert.isDefined(exit)
      const report = yield* handle.report
      assert.deepStrictEqual(outcomes(report), ["Cancelled", "Cancelled"])
      assert.deepStrictEqual(
        report.questions.map(({ reason, state }) => [state, reason]),
        [
          ["withdrawn", "enough"],
          ["withdrawn", "enough"]
        ]
      )
    }).pipe(Effect.scoped, Effect.provide(Questions.suspend))
  )

  it.effect("ends at its bound even if a finalizer hangs, and reports the call as left behind", () =>
    Effect.gen(function* () {
      const hangs = reads(Effect.ensuring(room, Effect.never))
      const handle = yield* Fanout.start(Plan.all({ a: Plan.settled(hangs), b: Plan.settled(tidies) }), {
        runId: "r",
        drain: 1_000
      })
      yield* TestClock.adjust(5_000)
      const report = yield* within(0, handle.report)
      assert(report?._tag === "Success")
      assert.strictEqual(report.value.calls[0]!.leftBehind, true)
      assert.deepStrictEqual(outcomes(report.value), ["Suspended", "Suspended"])
    }).pipe(Effect.scoped, Effect.provide(Questions.suspend))
  )

  it.effect("can be stopped even if a finalizer hangs, and then ends at its bound", () =>
    Effect.gen(function* () {
      const hangs = reads(Effect.ensuring(room, Effect.never))
      const handle = yield* Fanout.start(Plan.all({ a: hangs, b: tidies }), { runId: "r", drain: 1_000 })
      yield* TestClock.adjust(50)
      const exit = yield* within(10_000, handle.stop("enough"))
      assert(exit?._tag === "Success")
      assert.deepStrictEqual(outcomes(exit.value), ["Cancelled", "Cancelled"])
      assert.deepStrictEqual(
        exit.value.calls.map(({ leftBehind }) => leftBehind),
        [true, false]
      )
    }).pipe(Effect.scoped, Effect.provide(Questions.suspend))
  )
})

describe("a run that continues from its log", () => {
  it.effect("keeps the result of a call that returned nothing", () =>
    Effect.gen(function* () {
      const plan = Plan.all({ a: asks, b: reads(Effect.void) })
      const paused = yield* suspend(plan)
      const value = yield* resume(plan, paused, { answers: { "r/a?0": 1 } })
      assert.deepStrictEqual(value, { a: 1, b: undefined })
    })
  )

  it.effect("keeps a transformed result, and does not transform it again", () =>
    Effect.gen(function* () {
      const doubled: StandardSchemaV1<number, number> = {
        "~standard": { version: 1, vendor: "test", validate: (n) => ({ value: (n as number) * 2 }) }
      }
      const Double = Tool.fromPromise("double", {
        parameters: Schema.Struct({}),
        success: doubled,
        contract: Contract.readOnly,
        execute: () => Promise.resolve(5)
      })
      const plan = Plan.all({ a: asks, b: Plan.call(Double, {}) })
      const value = yield* resume(plan, yield* suspend(plan), { answers: { "r/a?0": 1 } })
      assert.deepStrictEqual(value, { a: 1, b: 10 })
    })
  )

  it.effect("accepts the answer to an approval in a fan-out inside a handler", () =>
    Effect.gen(function* () {
      const sent: Array<number> = []
      const inner = Fanout.run(Plan.all({ x: Plan.call(Send(sent), { n: 7 }) }))
      const plan = Plan.all({ a: reads(inner) })
      for (const yes of [true, false]) {
        const paused = yield* suspend(plan)
        const exit = yield* within(1_000, resume(plan, paused, { answers: { "r/a/x?approval": yes } }))
        if (yes) assert.deepStrictEqual(exit, Exit.succeed({ a: { x: 1 } }))
        else assert.include(JSON.stringify(exit), "EssentialFailed")
      }
      assert.deepStrictEqual(sent, [7])
    })
  )

  it.effect("keeps a stopped fan-out inside a handler as it was", () =>
    Effect.gen(function* () {
      const inner = Effect.gen(function* () {
        const handle = yield* Fanout.start(Plan.all({ x: reads(Effect.never) }))
        const { status } = yield* handle.stop("enough")
        const error = yield* Effect.flip(handle.result)
        return [status, error.reason._tag, error.message, yield* room]
      })
      const plan = Plan.all({ a: reads(Effect.scoped(inner)) })
      const paused = yield* suspend(plan)
      const exit = yield* within(1_000, resume(plan, paused, { answers: { "r/a?0": 1 } }))
      assert.strictEqual(exit?._tag, "Success", JSON.stringify(exit))
      if (exit?._tag === "Success") assert.deepStrictEqual(exit.value.a.slice(0, 2), ["interrupted", "Stopped"])
      if (exit?._tag === "Success") assert.include(String(exit.value.a[2]), "enough")
    })
  )

  it.effect("is not confused by a fan-out inside a handler that had been refused", () =>
    Effect.gen(function* () {
      const inner = Effect.gen(function* () {
        const refused = yield* Effect.flip(Fanout.run(Plan.all({ x: after(0), y: after(0) }), { budget: { calls: 1 } }))
        const value = yield* Fanout.run(Plan.all({ x: after(0) }))
        return [refused._tag, value, yield* room]
      })
      const plan = Plan.all({ a: reads(Effect.orDie(inner)) })
      const paused = yield* Effect.flatMap(Effect.forkChild(suspend(plan), { startImmediately: true }), (fiber) =>
        Effect.andThen(TestClock.adjust(10), Fiber.join(fiber))
      )
      const exit = yield* within(1_000, resume(plan, paused, { answers: { "r/a?0": 1 } }))
      assert.deepStrictEqual(exit, Exit.succeed({ a: ["PlanError", { x: 0 }, 1] }))
    })
  )

  it.effect("runs only the answered one of two parallel fan-outs inside a handler", () =>
    Effect.gen(function* () {
      const runs = [0, 0]
      const inner = (i: number) =>
        Fanout.run(
          Plan.all({
            x: reads(
              Effect.suspend(() => {
                runs[i]!++
                return room
              })
            )
          })
        )
      const plan = Plan.all({ a: reads(Effect.all([inner(0), inner(1)], { concurrency: 2 })) })
      const paused = yield* suspend(plan)
      assert.deepStrictEqual(
        paused.questions.map(({ id }) => id),
        ["r/a/x?0", "r~2/a/x?0"]
      )
      const half = yield* resumeAndPause(plan, paused, { answers: { "r~2/a/x?0": 2 } })
      assert.deepStrictEqual(runs, [1, 2])
      const exit = yield* within(1_000, resume(plan, half, { answers: { "r/a/x?0": 1 } }))
      assert.deepStrictEqual(exit, Exit.succeed({ a: [{ x: 1 }, { x: 2 }] }))
      assert.deepStrictEqual(runs, [2, 2])
    })
  )

  it.effect("keeps the results of a fan-out inside a handler, even after a second restart", () =>
    Effect.gen(function* () {
      let runs = 0
      const counts = reads(Effect.sync(() => ++runs))
      const inner = Fanout.run(Plan.all({ x: asks, y: counts }))
      const plan = Plan.all({ a: reads(inner), b: asks })
      const one = yield* suspend(plan)
      const two = yield* resumeAndPause(plan, one, { answers: { "r/b?0": 2 } })
      const value = yield* resume(plan, two, { answers: { "r/a/x?0": 1 } })
      assert.deepStrictEqual(value, { a: { x: 1, y: 1 }, b: 2 })
      assert.strictEqual(runs, 1)
    })
  )

  it.effect("keeps the effects of fan-outs inside a handler that does not run again, and reports it as Unknown", () =>
    Effect.gen(function* () {
      const commits = Plan.effect(
        Commit.run((key) => Effect.succeed(key)),
        marked
      )
      const inner = Fanout.run(Plan.all({ x: asks, y: commits }))
      const fails = Effect.andThen(room, Effect.fail("no"))
      const plan = Plan.all({ a: Plan.effect(inner, marked), b: reads(fails) })
      const paused = yield* suspend(plan)
      const error = yield* Effect.flip(resume(plan, paused, { answers: { "r/b?0": 2 } }))
      assert(error._tag === "FanoutError")
      const { calls } = error.report
      assert.deepStrictEqual(
        calls.map(({ outcome }) => outcome._tag),
        ["Unknown", "Failed"]
      )
      assert.deepStrictEqual(calls[0]!.effects, [{ key: "r/a/y#0", state: "committed" }])
    }).pipe(Effect.scoped)
  )

  it.effect("keeps the effects that fan-outs inside an earlier attempt have committed", () =>
    Effect.gen(function* () {
      let attempts = 0
      const contract = Contract.make({ effect: "additive", commit: "marked", repeat: "natural" })
      const commits = Plan.effect(
        Commit.run((key) => Effect.succeed(key)),
        contract
      )
      const inner = Effect.suspend(() =>
        ++attempts === 1
          ? Effect.andThen(Effect.orDie(Fanout.run(Plan.all({ x: commits }))), Effect.fail("once"))
          : room
      )
      const plan = Plan.effect(inner, contract, { retry: 1 })
      const fiber = yield* Effect.forkChild(suspend(plan), { startImmediately: true })
      yield* TestClock.adjust(10_000)
      const { log } = yield* Fiber.join(fiber)
      yield* reply(log, { answers: { "r/?0": 1 } })
      const started = Fanout.start(plan, { runId: "r" })
      const report = yield* inSession(log, Effect.scoped(Effect.flatMap(started, ({ report }) => report)))
      assert.strictEqual(report.calls[0]!.effects.length, 1)
    })
  )

  it.effect("is not charged for calls that did not start", () =>
    Effect.gen(function* () {
      const session = yield* Session.make({ id: "s", budget: { attempts: 10 } })
      const plan = Plan.all({ a: Plan.call(Send([]), { n: 1 }), b: reads(Effect.void) })
      const error = yield* Effect.flip(session.fanout(plan, { budget: { attempts: 5 } }))
      assert(error._tag === "FanoutError" && error.reason._tag === "Suspended")
      assert.deepInclude(session.usage()["attempts"], { used: 1, reserved: 0 })
    }).pipe(Effect.scoped)
  )
})

describe("a handler that behaves differently after a restart", () => {
  it.effect("does not get the answer to its old question if it now asks another one", () =>
    Effect.gen(function* () {
      let prompt = "Delete one?"
      const handler = Effect.suspend(() => Question.ask({ prompt, schema: Schema.Boolean }))
      const plan = reads(handler)
      const paused = yield* suspend(plan)
      prompt = "Delete all?"
      const next = yield* resumeAndPause(plan, paused, { answers: { "r/?0": true } })
      assert.deepInclude(next.questions[0], { prompt, state: "open" })
    })
  )
})

describe("a handler that gets its answer and then hangs", () => {
  const atOnce = Questions.answering(({ id }, { answer }) => answer(id, 7))

  for (const [when, before] of [
    ["in its first step", Effect.void],
    ["just as its timeout elapses", Effect.sleep(100)]
  ] as const)
    it.effect(`times out, even if it asked ${when} and had to wait long for its permit`, () =>
      Effect.gen(function* () {
        const hangs = reads(Effect.andThen(before, Effect.andThen(room, Effect.never)), { timeout: 100 })
        const plan = Plan.all([Plan.settled(hangs), after(500)])
        const report = Effect.flatMap(Fanout.start(plan, { concurrency: 1 }), (handle) => handle.report)
        const ended = yield* within(1_000, Effect.provide(Effect.scoped(report), atOnce))
        assert(ended?._tag === "Success", "the fan-out hangs")
        assert.deepStrictEqual(outcomes(ended.value), ["Failed", "Succeeded"])
      })
    )
})

describe("a handler that runs a fan-out while its question is open", () => {
  const later = Questions.answering(({ id }, { answer }) => Effect.delay(answer(id, 7), 100))

  it.effect("does not deadlock with a sibling that needs the same permit as that fan-out", () =>
    Effect.gen(function* () {
      const both = reads(Effect.all([room, Fanout.run(after(10))], { concurrency: 2 }))
      const run = Fanout.run(Plan.all([both, after(20)]), { concurrency: 1, limits: { concurrency: 1 } })
      assert.deepStrictEqual<unknown>(yield* within(1_000, Effect.provide(run, later)), Exit.succeed([[7, 10], 20]))
    })
  )
})
