import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan, Report, Tool } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { exitCodes } from "../src/internal/exitCodes.ts"
import { ofReport } from "../src/internal/exitOfReport.ts"

const deaf = Effect.uninterruptible(Effect.sleep("1 hour"))
const marked = Contract.make({ effect: "additive", commit: "marked" })
const Write = Tool.make("write", { contract: Contract.irreversible, handler: () => deaf })
const inside = Effect.ignore(Fanout.run(Plan.call(Write, {}, { timeout: 10 }), { drain: 10 }))

const cases: ReadonlyArray<readonly [string, Tool.Any, boolean]> = [
  ["a write", Write, true],
  ["a read", Tool.make("read", { contract: Contract.readOnly, handler: () => deaf }), false],
  ["a write before its gate", Tool.make("early", { contract: marked, handler: () => deaf }), false],
  ["a write at its gate", Tool.make("late", { contract: marked, handler: () => Commit.run(deaf) }), true],
  ["a write inside a tool that has ended", Tool.composite("outer", { tools: [Write], handler: () => inside }), true]
]

for (const [name, tool, mayAct] of cases)
  it.effect(`the exit code and the judgement agree when ${name} is left behind`, () =>
    Effect.gen(function* () {
      const plan = Plan.settled(Plan.call(tool as typeof Write, {}, { timeout: 100 }))
      const running = yield* Fanout.start(plan, { drain: 100 })
      yield* TestClock.adjust("2 hours")
      const report = Report.toJson(yield* running.report)
      assert.strictEqual(Judgement.of(report.calls[0]!).mayStillAct, mayAct)
      assert.strictEqual(ofReport(report, undefined), mayAct ? exitCodes.mayStillAct : exitCodes.succeeded)
    })
  )
