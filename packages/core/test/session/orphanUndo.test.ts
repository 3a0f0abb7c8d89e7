import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { runProcess } from "./process.ts"

it("finishes the undo of an orphan in a child run, even if its caller is stopped and the process dies again", async () => {
  const log = Log.memory()
  const undos: Array<string> = []
  const Book = Tool.make("book", {
    contract: Contract.compensable({
      compensate: () =>
        Effect.gen(function* () {
          undos.push("began")
          yield* Effect.sleep(50)
          undos.push("ended")
        })
    }),
    handler: () => Effect.sleep(100)
  })
  const plan = Plan.all({
    agent: Plan.effect(Fanout.run(Plan.call(Book, {})), Contract.make({ effect: "additive", commit: "marked" })),
    check: Plan.effect(Effect.delay(Effect.fail("no"), 20), Contract.readOnly)
  })
  const trip = Session.run(Fanout.run(plan), { id: "s", log, tools: [Book] })
  const diesAfter = (millis: number) => {
    let isAlive = true
    const dies = Effect.map(Effect.sleep(millis), () => (isAlive = false))
    return runProcess(Effect.andThen(Effect.forkChild(dies), trip), () => isAlive)
  }
  await diesAfter(10)
  await diesAfter(30)
  assert.deepStrictEqual(undos, ["began"])
  await runProcess(trip)
  assert.deepStrictEqual(undos, ["began", "began", "ended"])
  const [run] = await Effect.runPromise(Session.runs(log, "s"))
  assert.strictEqual(run!.report.calls[0]!.outcome, "Cancelled")
})
