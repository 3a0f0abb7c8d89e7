import { call, composite, contract, run, runCall, tool, unwrap } from "@toolscope/promise"
import { assert, it } from "vitest"
import * as z from "zod"

const mail = tool({
  name: "mail",
  contract: contract.irreversible,
  result: z.number(),
  async *execute() {
    yield "sending"
    yield await Promise.resolve(7)
  }
})

it("reports the early values of a generator as progress, and checks its last", async () => {
  const events: Array<unknown> = []
  const report = await run(call(mail), {
    onEvent: (event) => {
      if (event.type === "attempt.progress") events.push(event)
    }
  })
  assert.strictEqual(report.value, 7)
  assert.include(events[0] as object, { done: 1, message: "sending" })
})

it("runs the generator of a tool made of tools", async () => {
  const twice = composite({
    name: "twice",
    tools: [mail],
    async *execute(_, { fanout }) {
      yield 2 * unwrap(await fanout(call(mail)))
    }
  })
  const value: number = await runCall(twice)
  assert.strictEqual(value, 14)
})
