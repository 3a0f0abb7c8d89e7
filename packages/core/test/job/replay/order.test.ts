/**
 * Parallel branches of a program receive their results in the same order on replay, however slow the log is.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { TestClock } from "effect/testing"
import { wrapLog } from "../process.ts"
import { act, ask, finish, read, runOnce, step } from "../replays.ts"

const fork = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(Effect.exit(effect), { startImmediately: true })
const slowLog = () => wrapLog(Log.memory(), ({ flush }) => ({ flush: Effect.andThen(Effect.sleep(5), flush) }))

it.effect("results arrive in the same order on replay", () =>
  Effect.gen(function* () {
    const seen: Array<string> = []
    const program = Effect.gen(function* () {
      const order: Array<string> = []
      const look = (name: string, millis: number) => Effect.map(step(millis), () => order.push(name))
      yield* Effect.all([look("slow", 900), look("fast", 1)], { concurrency: 2 })
      seen.push(order.join())
      yield* Fanout.run(ask("go"))
    })
    yield* finish(program)
    assert.deepStrictEqual(seen, ["fast,slow", "fast,slow"])
  })
)

it.effect("a superseded replan is superseded again", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      yield* fork(session.fanout(read(Effect.uninterruptible(Effect.sleep(1500)))))
      yield* fork(session.replan(act(done, "old")))
      yield* step(1)
      yield* session.replan(act(done, "pay"))
    }).pipe(Effect.scoped)
    const log = Log.memory()
    for (const _ of [1, 2]) yield* runOnce(program, log)
    assert.deepStrictEqual(done, ["pay"])
  })
)

it.effect("a superseded replan does not take the refusal of the next one", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const stubborn = Plan.effect(Effect.uninterruptible(Effect.sleep(5000)), Contract.irreversible)
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      yield* fork(session.fanout(stubborn))
      yield* fork(session.replan(act(done, "old")))
      yield* step(1)
      return yield* Effect.orElseSucceed(session.replan(act(done, "pay")), () => "refused")
    }).pipe(Effect.scoped)
    const log = Log.memory()
    const first = yield* runOnce(program, log)
    // the call that was left behind ends
    yield* TestClock.adjust("1 minute")
    assert.deepStrictEqual([first, yield* runOnce(program, log), done], ["refused", "refused", []])
  })
)

for (const [name, log] of Object.entries({ memory: Log.memory, slow: slowLog })) {
  it.effect(`a branch continues while another waits for an answer (${name} log)`, () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const branch = Effect.andThen(step(600), Fanout.run(act(done, "mail")))
      const program = Effect.all([Fanout.run(ask("go")), branch], { concurrency: 2 })
      assert.deepStrictEqual([yield* runOnce(program, log()), done], ["Suspended", ["mail"]])
    })
  )
  it.effect(`a program that stops its question is not suspended (${name} log)`, () =>
    Effect.gen(function* () {
      const program = Effect.race(Fanout.run(ask("go")), Effect.as(step(600), "found it myself"))
      assert.strictEqual(yield* runOnce(program, log()), "found it myself")
    })
  )
}

for (const where of ["program", "handler"])
  it.effect(`parallel branches of a ${where} keep their sessions, even if one uses its session late`, () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const branches = Effect.gen(function* () {
        const first = Latch.makeUnsafe()
        const early = Effect.flatMap(Effect.andThen(step(1), Session.make()), (session) =>
          Effect.ensuring(session.fanout(act(done, "mail")), first.open)
        )
        const late = Effect.flatMap(Effect.andThen(Effect.yieldNow, Session.make()), (session) =>
          Effect.andThen(first.await, session.fanout(act(done, "pay")))
        )
        const values = yield* Effect.all([early, late], { concurrency: 2 })
        yield* Fanout.run(ask("go"))
        return values
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* finish(where === "program" ? branches : Fanout.run(read(branches))), [
        "mail",
        "pay"
      ])
      assert.deepStrictEqual(done, ["mail", "pay"])
    })
  )

for (const [name, makeLog] of Object.entries({ memory: Log.memory, slow: slowLog })) {
  const twice = (program: Effect.Effect<unknown, unknown, Scope.Scope>) =>
    Effect.replicateEffect(runOnce(Effect.scoped(program), makeLog()), 2)

  it.effect(`of two replans in one instant, only the last runs, also on replay (${name} log)`, () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        yield* fork(session.fanout(read(Effect.sleep(1500))))
        yield* fork(session.replan(act(done, "old")))
        return yield* session.replan(act(done, "pay"))
      })
      assert.deepStrictEqual([yield* twice(program), done], [["pay", "pay"], ["pay"]])
    })
  )

  it.effect(`a request that found the session busy is refused again (${name} log)`, () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        const second = Effect.orElseSucceed(session.fanout(act(done, "refused")), () => "busy")
        const [, result] = yield* Effect.all([session.fanout(read(Effect.sleep(100))), second], { concurrency: 2 })
        return result
      })
      assert.deepStrictEqual([yield* twice(program), done], [["busy", "busy"], []])
    })
  )
}

it.effect("a request is refused again if the fan-out before it was still reading its mailbox", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const log = wrapLog(Log.memory(), ({ mail }) => ({ mail: Effect.andThen(Effect.yieldNow, mail) }))
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      const first = session.fanout(read(Effect.sleep(600)), { stopFor: () => undefined })
      yield* Effect.all([first, Effect.flip(session.fanout(act(done, "refused")))], { concurrency: 2 })
      return yield* session.fanout(ask("go"))
    })
    assert.deepStrictEqual([yield* finish(Effect.scoped(program), log), done], ["go", []])
  })
)
