/**
 * A stopped write whose server does not tell its end stays left behind in the log, also for the composite tool that made it.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { markEndUnseen } from "@toolscope/core/internal/shared/reports"
import { Effect, Logger } from "effect"
import { readFileSync } from "node:fs"
import { runProcess } from "../process.ts"

const golden = new URL("../../golden/0.11.0/endUnseen.json", import.meta.url)

const play = async (ticks: ReadonlyArray<any>) => {
  let sent = 0
  const write = Tool.make("write", {
    contract: Contract.make({ effect: "additive" }),
    handler: () =>
      Effect.flatMap(Effect.context(), (services) => {
        sent++
        const unseen = Effect.sync(() => markEndUnseen(services, { server: "shop", wait: async () => {} }))
        return Effect.onInterrupt(Effect.never, () => unseen)
      })
  })
  const inner = Tool.composite("inner", { tools: [write], handler: () => Fanout.run(Plan.call(write)) })
  const plan = Plan.deadline(Plan.all([Plan.call(write), Plan.call(inner)]), "1 second")
  const job = Effect.scoped(Effect.flatMap(Fanout.start(plan), ({ report }) => report))
  const log = Log.memory()
  ticks.forEach(Effect.runSync(log.open("golden")).append)
  const { exit } = await runProcess(Effect.provide(Session.run(job, { id: "golden", log }), Logger.layer([])))
  const { calls, drained } = Effect.runSync(exit!)
  const marks = calls.map(({ endUnseen, leftBehind }) => leftBehind && endUnseen)
  return { seen: { drained, marks, sent }, ticks: Effect.runSync(log.read("golden")) }
}

it("is reported as left behind when it happens, and in a replay", async () => {
  const { seen, ticks } = await play([])
  assert.deepStrictEqual(seen, { drained: false, marks: [true, true], sent: 2 })
  assert.deepStrictEqual((await play(ticks)).seen, { ...seen, sent: 0 })
})

it("is read from a log of 0.11", async () => {
  const { seen } = await play(JSON.parse(readFileSync(golden, "utf8")))
  assert.deepStrictEqual(seen, { drained: false, marks: [true, true], sent: 0 })
})
