/**
 * A handover leaves the calls that a guard holds back to the next owner.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { read, runOnce } from "./replays.ts"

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
