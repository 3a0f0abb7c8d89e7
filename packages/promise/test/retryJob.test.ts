import { expect, it } from "@effect/vitest"
import {
  all,
  call,
  contract,
  openLog,
  retryJob,
  run,
  runSession,
  type SessionContext,
  tool,
  unwrap
} from "../src/index.ts"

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
  const job = async (session: SessionContext) => {
    unwrap(await session.run(call(price)))
    await session.step("draft", send("draft"))
    unwrap(await session.run(call(mail)))
    return "done"
  }
  const runJob = () => runSession(job, { id: "order", log, tools: [price, mail] }).catch(() => "failed")
  expect(await runJob()).toBe("failed")
  isDown = false
  expect(await runJob()).toBe(secondEnd)
  if (secondEnd === "failed") await retryJob(log, "order")
  expect([await runJob(), done]).toEqual(["done", ["price", "draft", "mail"]])
  await expect(retryJob(log, "order")).rejects.toMatchObject({
    reason: { _tag: "NotRetried", why: "it has not failed: its code has returned a result" }
  })
})

it("continues a stored plan that has failed, but no job whose code has handled that failure", async () => {
  await using log = await openLog()
  let isDown = true
  const execute = async () => (isDown ? Promise.reject(Object.assign(new Error("refused"), { status: 403 })) : "sent")
  const mail = tool({ name: "mail", contract: contract.request(), execute })
  const runPlan = async () => (await run(call(mail), { session: { id: "plan", log } })).status
  const runJob = () => runSession(async (job) => (await job.run(call(mail))).status, { id: "job", log, tools: [mail] })
  expect([await runPlan(), await runJob()]).toEqual(["failed", "failed"])
  isDown = false
  await retryJob(log, "plan")
  await expect(retryJob(log, "job")).rejects.toMatchObject({ reason: { _tag: "NotRetried" } })
  expect([await runPlan(), await runJob()]).toEqual(["succeeded", "failed"])
})

it("a stored plan continues by itself after an outage, and repeats no write", async () => {
  await using log = await openLog()
  let [isDown, mails] = [true, 0]
  const execute = async () => (isDown ? Promise.reject(Object.assign(new Error("away"), { status: 503 })) : 12)
  const price = tool({ name: "price", contract: contract.readOnly, execute })
  const mail = tool({ name: "mail", contract: contract.request(), execute: async () => ++mails })
  const runPlan = async () => (await run(all([call(mail), call(price)]), { session: { id: "plan", log } })).status
  expect([await runPlan(), await runPlan()]).toEqual(["failed", "failed"])
  isDown = false
  expect([await runPlan(), await runPlan(), mails]).toEqual(["succeeded", "succeeded", 1])
})
