import { expect, it } from "@effect/vitest"
import { call, contract, openLog, retryJob, runSession, type SessionContext, tool, unwrap } from "../src/index.ts"

it.each([
  ["a read's 503", "price", 503, "done"],
  ["a step's 429", "draft", 429, "done"],
  ["a write's 429", "mail", 429, "done"],
  ["a write's 403", "mail", 403, "failed"]
])("after %s, a job continues at that call", async (_, failing, status, secondEnd) => {
  await using log = await openLog()
  const done: Array<string> = []
  let isDown = true
  const send = (name: string) => async () => {
    if (isDown && name === failing) throw Object.assign(new Error("refused"), { status })
    return done.push(name)
  }
  const price = tool({ name: "price", contract: contract.readOnly, execute: send("price") })
  const mail = tool({ name: "mail", contract: contract.request(), execute: send("mail") })
  const job = async ({ run, step }: SessionContext) => {
    unwrap(await run(call(price)))
    await step("draft", send("draft"))
    unwrap(await run(call(mail)))
    return "done"
  }
  const runJob = () => runSession(job, { id: "order", log, tools: [price, mail] }).catch(() => "failed")
  expect(await runJob()).toBe("failed")
  isDown = false
  expect(await runJob()).toBe(secondEnd)
  if (secondEnd === "failed") await retryJob(log, "order")
  expect([await runJob(), done]).toEqual(["done", ["price", "draft", "mail"]])
  await expect(retryJob(log, "order")).rejects.toMatchObject({
    reason: { _tag: "NotRetried", why: "it has not failed" }
  })
})
