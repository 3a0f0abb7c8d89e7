/**
 * A handover leaves the calls that a guard holds back to the next owner.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { read, runOnce } from "../replays.ts"

for (const [name, millis] of Object.entries({ "at once": 0, "although its turn comes during the drain": 5_000 }))
  it.effect(`a handover ends the wait of an irreversible call ${name}, and the next owner runs it`, () =>
    Effect.gen(function* () {
      let mails = 0
      const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.sync(() => ++mails) })
      const limited = Tool.guarded(Mail, (reach) => Effect.delay(reach, 1_000))
      const program = Effect.map(Fanout.run(Plan.all([Plan.call(limited), read(Effect.sleep(millis))])), ([n]) => n)
      const log = Log.memory()
      const first = yield* Effect.forkChild(
        Session.run(program, { id: "s", log, onInterrupt: "handOver", drain: "10 seconds" })
      )
      yield* TestClock.adjust(100)
      yield* Effect.forkChild(Fiber.interrupt(first))
      yield* TestClock.adjust(millis + 1)
      assert.isDefined(first.pollUnsafe())
      assert.strictEqual(mails, 0)
      assert.strictEqual(yield* runOnce(program, log), 1)
    })
  )

/** Hands a program over after 100 ms, and lets the next owner finish it. */
const handedOver = Effect.fn(function* (program: Effect.Effect<unknown, unknown>) {
  const log = Log.memory()
  const first = yield* Effect.forkChild(Session.run(program, { id: "s", log, onInterrupt: "handOver" }))
  yield* TestClock.adjust(100)
  yield* Effect.forkChild(Fiber.interrupt(first))
  yield* TestClock.adjust("1 minute")
  return yield* runOnce(program, log)
})

it.effect("a handler that has acted is not repeated, although it then waits in the guard of another tool", () =>
  Effect.gen(function* () {
    let charges = 0
    const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.void })
    const { handler } = Tool.guarded(Mail, (reach) => Effect.delay(reach, 10_000))
    const mail = Effect.flatMap(handler, (handle) => handle({} as never))
    const charge = Effect.sync(() => charges++)
    yield* handedOver(Fanout.run(Plan.effect(Effect.andThen(charge, mail), Contract.irreversible)))
    assert.strictEqual(charges, 1)
  })
)

it.effect("the next owner runs a call whose guard ignored the handover", () =>
  Effect.gen(function* () {
    let mails = 0
    const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.sync(() => ++mails) })
    const slow = Tool.guarded(Mail, (reach) => Effect.andThen(Effect.uninterruptible(Effect.sleep(10_000)), reach))
    assert.strictEqual(yield* handedOver(Fanout.run(Plan.call(slow))), 1)
  })
)
