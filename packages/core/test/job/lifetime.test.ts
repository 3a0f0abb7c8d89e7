/**
 * A session has a beginning and an end: its keys belong to one use of its id, and its log says whether it has ended.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { wrapLog } from "./process.ts"
import { act, ask, finish, inSession, read, runOnce } from "./replays.ts"

describe("idempotency keys", () => {
  const key = read(Effect.map(Attempt.current, ({ idempotencyKey }) => idempotencyKey))
  const programs = {
    "a program": Fanout.run(key),
    "a planner": inSession((session) => session.fanout(key)),
    "a handler": Fanout.run(read(Fanout.run(key)))
  }
  for (const [name, program] of Object.entries(programs))
    it.effect(`of ${name} differ if another log uses the same session id`, () =>
      Effect.gen(function* () {
        assert.notStrictEqual(yield* runOnce(program, Log.memory()), yield* runOnce(program, Log.memory()))
      })
    )

  it.effect("have the same random part in every process", () =>
    Effect.gen(function* () {
      const program = Effect.all([Fanout.run(key), Fanout.run(ask("ok?")), Fanout.run(key)])
      const [first, , last] = (yield* finish(program)) as [string, string, string]
      assert.match(first, /^s\.1_\w{16}\/#0$/)
      assert.strictEqual(last, first.replace("s.1", "s.3"))
    })
  )

  it.effect("follow from a run id that the program chooses", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* runOnce(Fanout.run(key, { runId: "order-7" }), Log.memory()), "order-7/#0")
    })
  )
})

describe("Session.status", () => {
  const first = Fanout.run(read(Effect.void))
  const programs: Record<string, readonly [Effect.Effect<unknown, unknown>, Session.Status]> = {
    "returns a value": [Effect.void, "succeeded"],
    fails: [Effect.fail({ _tag: "No" }), "failed"],
    "has a bug": [Effect.die("bug"), "died"],
    "is suspended": [Fanout.run(ask("ok?")), "open"],
    "is in a pause": [Effect.sleep("60 days"), "open"],
    "is between two fan-outs": [Effect.never, "open"]
  }
  for (const [name, [program, expected]] of Object.entries(programs))
    it.effect(`is ${expected} if the program ${name}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* Effect.exit(runOnce(Effect.andThen(first, program), log))
        assert.strictEqual(yield* Session.status(log, "s"), expected)
      })
    )

  for (const [onInterrupt, expected] of [
    ["stop", "interrupted"],
    ["handOver", "open"]
  ] as const)
    it.effect(`is ${expected} after an interruption with "${onInterrupt}"`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const program = Effect.andThen(first, Effect.never)
        const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log, onInterrupt }))
        yield* TestClock.adjust(10)
        yield* Fiber.interrupt(fiber)
        assert.strictEqual(yield* Session.status(log, "s"), expected)
      })
    )

  it.effect("is succeeded if a stopped program continues to its end without another fan-out", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const fiber = yield* Effect.forkChild(Session.run(Effect.andThen(first, Effect.never), { id: "s", log }))
      yield* TestClock.adjust(10)
      yield* Fiber.interrupt(fiber)
      yield* runOnce(first, log)
      assert.strictEqual(yield* Session.status(log, "s"), "succeeded")
    })
  )

  it.effect("stays open if a restart fails before it has replayed the log", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* runOnce(Fanout.run(ask("ok?")), log)
      yield* runOnce(Effect.fail({ _tag: "DatabaseIsDown" }), log)
      assert.strictEqual(yield* Session.status(log, "s"), "open")
    })
  )

  it.effect("follows a corrected program, stays after a replay, and is open when the program continues", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Effect.exit(runOnce(Effect.andThen(first, Effect.die("bug")), log))
      yield* runOnce(Effect.andThen(first, Effect.fail({ _tag: "No" })), log)
      yield* runOnce(first, log)
      assert.strictEqual(yield* Session.status(log, "s"), "succeeded")
      const ticks = yield* log.read("s")
      yield* runOnce(first, log)
      assert.deepStrictEqual(yield* log.read("s"), ticks)
      yield* runOnce(Effect.andThen(first, Fanout.run(ask("ok?"))), log)
      assert.strictEqual(yield* Session.status(log, "s"), "open")
    })
  )
})

it.effect("a session fails with its log instead of being suspended, if its last outcomes could not be stored", () =>
  Effect.gen(function* () {
    let isFull = false
    const full = new Log.LogError({ reason: new Log.Full({ cause: "disk" }) })
    const log = wrapLog(Log.memory(), ({ flush }) => ({ flush: Effect.suspend(() => (isFull ? full : flush)) }))
    const pay = read(
      Effect.delay(
        Effect.sync(() => (isFull = true)),
        10
      )
    )
    assert.strictEqual(yield* runOnce(Fanout.run(Plan.all([ask("ok?"), pay])), log), "LogError")
  })
)

it.effect("a call that has not started needs an approval that was added after its fan-out began", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    const mail = Plan.firstSuccess(
      [Plan.effect(Effect.andThen(Fanout.run(ask("ok?")), Effect.fail("no")), Contract.readOnly), act(done, "mail")],
      { stagger: "infinity" }
    )
    yield* runOnce(Fanout.run(mail), log)
    yield* Session.answer(log, "s", (yield* Session.questions(log, "s"))[0]!.id, "ok")
    assert.strictEqual(yield* runOnce(Fanout.run(mail, { approval: "byContract" }), log), "Suspended")
    // the approval is stored, so dropping the option does not withdraw it
    assert.strictEqual(yield* runOnce(Fanout.run(mail), log), "Suspended")
    assert.isEmpty(done)
    yield* Session.answer(log, "s", "s.1/1?approval", true)
    assert.deepStrictEqual([yield* finish(Fanout.run(mail), log), done], ["mail", ["mail"]])
  })
)
