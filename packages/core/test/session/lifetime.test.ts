/**
 * A session has a beginning and an end: its keys belong to one use of its id, and its log says whether it has ended.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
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

describe("Session.hasEnded", () => {
  const first = Fanout.run(read(Effect.void))
  const programs: Record<string, readonly [Effect.Effect<unknown, unknown>, boolean]> = {
    "has succeeded": [first, true],
    "has failed": [Effect.andThen(first, Effect.fail({ _tag: "No" })), true],
    "has died, because a corrected program can continue": [Effect.andThen(first, Effect.die("bug")), false],
    "is suspended": [Effect.andThen(first, Fanout.run(ask("ok?"))), false],
    "is in a pause": [Effect.andThen(first, Effect.sleep("60 days")), false],
    "is between two fan-outs": [Effect.andThen(first, Effect.never), false]
  }
  for (const [name, [program, expected]] of Object.entries(programs))
    it.effect(`is ${expected} for a program that ${name}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* Effect.exit(runOnce(program, log))
        assert.strictEqual(yield* Session.hasEnded(log, "s"), expected)
      })
    )

  for (const onInterrupt of ["stop", "handOver"] as const)
    it.effect(`is ${onInterrupt === "stop"} after an interruption with "${onInterrupt}"`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const fiber = yield* Effect.forkChild(
          Session.run(Effect.andThen(first, Effect.never), { id: "s", log, onInterrupt })
        )
        yield* TestClock.adjust(10)
        yield* Fiber.interrupt(fiber)
        assert.strictEqual(yield* Session.hasEnded(log, "s"), onInterrupt === "stop")
      })
    )

  it.effect("stays true after a replay, which stores nothing, and becomes false when the program continues", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* runOnce(first, log)
      const ticks = yield* log.read("s")
      yield* runOnce(first, log)
      assert.deepStrictEqual(yield* log.read("s"), ticks)
      yield* runOnce(Effect.andThen(first, Fanout.run(ask("ok?"))), log)
      assert.isFalse(yield* Session.hasEnded(log, "s"))
    })
  )
})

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
