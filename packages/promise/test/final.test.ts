import { call, openSession, runAtomic, runCall, tool, unwrap } from "@toolscope/promise"
import { assert, it } from "vitest"

const cases = { nothing: "book,pay", declined: "book,cancel", "fetch failed": "book", "sold out": "" }

for (const [error, expected] of Object.entries(cases))
  for (const how of ["in order", "together", "in a session"])
    it(`book and pay ${how} leaves "${expected}" after ${error}`, async () => {
      const did: Array<string> = []
      const act = (what: string, fails: boolean) => async () => {
        await new Promise((resolve) => setTimeout(resolve, what === "book" ? 20 : 0))
        if (fails) throw new Error(error)
        did.push(what)
      }
      const book = tool({
        name: "book",
        contract: { effect: "additive", failure: "nothing" },
        compensate: () => did.push("cancel"),
        execute: act("book", error === "sold out")
      })
      const pay = tool({
        name: "pay",
        contract: { effect: "destructive", isAnswer: (error) => String(error).includes("declined") },
        execute: act("pay", ["declined", "fetch failed"].includes(error))
      })
      const ended = await runAtomic(async () => {
        const booked = runCall(book)
        if (how !== "together") await booked
        if (how !== "in a session") return Promise.all([booked, runCall(pay, {}, { final: true })])
        await using session = await openSession({ tools: [pay] })
        return unwrap(await session.fanout(call(pay), { final: true }))
      }).then(() => "nothing", String)
      assert.include(ended, error)
      assert.strictEqual(did.join(), expected)
    })
