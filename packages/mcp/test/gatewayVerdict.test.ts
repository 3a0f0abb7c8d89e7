import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Report, Tool } from "@toolscope/core"
import { markEndUnseen } from "@toolscope/core/internal/shared/reports"
import { Effect, Logger } from "effect"
import { reportText } from "../src/internal/gateway/words.ts"

it("the gateway does not claim that a write with an unseen end still runs", async () => {
  const write = Tool.make("write", {
    contract: Contract.make({ effect: "additive" }),
    handler: () =>
      Effect.flatMap(Effect.context(), (services) => {
        const unseen = Effect.sync(() => markEndUnseen(services, { server: "shop", wait: async () => {} }))
        return Effect.onInterrupt(Effect.never, () => unseen)
      })
  })
  const started = Fanout.start(Plan.deadline(Plan.call(write), "1 second"))
  const report = Effect.scoped(Effect.flatMap(started, ({ report }) => report))
  const text = reportText(Report.toJson(await Effect.runPromise(Effect.provide(report, Logger.layer([])))))
  assert.include(text, "May still be running")
})
