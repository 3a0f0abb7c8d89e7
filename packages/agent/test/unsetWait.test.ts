import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { Agent, ScriptedModel } from "../src/index.ts"

it.each([
  [undefined, { mails: 1, warns: false }],
  [NaN, { mails: 1, warns: true }],
  [{ seconds: NaN }, { mails: 1, warns: true }],
  [{ seconds: undefined }, { mails: 1, warns: true }],
  [0, { mails: 2, warns: false }]
])("a mail that lands two seconds late, with landsWithin %o", async (landsWithin, expected) => {
  const arrivals: Array<number> = []
  const lines: Array<unknown> = []
  const probe = () => Effect.sync(() => arrivals.some((time) => time <= Date.now()))
  const run = Effect.suspend(() => {
    const Mail = Tool.fromPromise("mail", {
      contract: Contract.request({ probe, ...(landsWithin !== undefined && { landsWithin }) }),
      execute: async () => {
        if (arrivals.push(Date.now() + 2_000) === 1) throw Object.assign(new Error("lost"), { status: 504 })
      }
    })
    return Agent.make("clerk", { tools: [Mail] }).run("Mail it")
  })
  const model = ScriptedModel.layer([[{ call: "mail" }], [{ call: "mail" }], "Done."])
  await Effect.runPromise(
    Effect.provide(run, [model, Logger.layer([Logger.make(({ message }) => lines.push(message))])])
  )
  assert.deepStrictEqual({ mails: arrivals.length, warns: lines.join().includes('"mail": landsWithin') }, expected)
})
