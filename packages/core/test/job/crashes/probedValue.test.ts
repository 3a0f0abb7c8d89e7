import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { runProcess } from "../process.ts"

it("invents no value for a commit that failed during a handover, although its probe confirmed it", async () => {
  const seats: Array<string> = []
  const book: Effect.Effect<string, string> = Effect.delay(Effect.fail("connection lost"), 20)
  const handler = Effect.map(Commit.run(book), (seat) => seats.push(seat))
  const contract = Contract.make({ effect: "additive", commit: "marked", probe: () => Effect.succeed(true) })
  const program = Fanout.run(Plan.settled(Plan.effect(handler, contract)))
  const log = Log.memory()
  const run = Session.run(program, { id: "s", log, onInterrupt: "handOver", drain: 0 })
  await runProcess(Effect.andThen(Effect.timeoutOption(run, 10), Effect.sleep(100)))
  await runProcess(run)
  const { effects, outcome } = Effect.runSync(Session.runs(log, "s"))[0]!.report.calls[0]!
  assert.deepStrictEqual([seats, outcome, effects[0]!.state], [[], "Unknown", "committed"])
})
