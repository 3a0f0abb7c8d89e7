/**
 * `createChats` on an ordinary day: outages of the application, bursts, deploys, serverless hosts and large bodies.
 */
import { Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { tool, wrapLanguageModel } from "ai"
import * as Effect from "effect/Effect"
import { setTimeout as sleep } from "node:timers/promises"
import { assert, expect, it } from "vitest"
import * as z from "zod"
import { statementsOf } from "../bench/shop.ts"
import { asking, type Client, fileOfLog, gate, linesOf, open, partsIn, payInto, scripted, until } from "./chats.ts"

const pay = (euros: number) => ({ call: "pay", input: { euros } })
const message = (id: string, more = {}) => ({
  id,
  message: { id: "1", role: "user", parts: [{ type: "text", text: id }], ...more }
})
const approve = (page: Client) =>
  page.addToolApprovalResponse({ id: partsIn(page, "pay")[0].approval.id, approved: true })

it.each(["offer", "instructions", "model", "mcp"] as const)(
  "a yes outlasts an outage of %s, of which the page and onError hear",
  async (name) => {
    const [paid, errors, outage] = [new Array<number>(), new Array<unknown>(), new Error("no connection")]
    const value = { offer: true, instructions: "Be brief.", model: scripted([[pay(5)]]), mcp: undefined }[name]
    let isDown = false
    const { history, useChat } = await open([[pay(5)]], {
      tools: { pay: payInto(paid) },
      onError: ({ error }) => void errors.push(error),
      [name]: async () => (isDown ? Promise.reject(outage) : value)
    })
    const page = useChat()
    await page.sendMessage({ text: "Pay" })
    isDown = true
    await approve(page)
    await until(() => page.status === "error")
    assert.deepStrictEqual(
      [paid, errors[0], linesOf(await history()).at(-1)],
      [[], outage, "tool-pay approval-responded"]
    )
    isDown = false
    await until(async () => linesOf(await history()).includes("assistant: Done."))
    assert.deepStrictEqual(paid, [5])
  }
)

it("setupTimeout replaces the 30 seconds of instructions", async () => {
  const errors: Array<unknown> = []
  const instructions = () => gate().then(() => "Be brief.")
  const { useChat } = await open([], {
    setupTimeout: 50,
    instructions,
    onError: ({ error }) => void errors.push(error)
  })
  await useChat().sendMessage({ text: "Hello" })
  assert.match(String(errors[0]), /no answer within 0.05 seconds/)
})

it("an offer that fails just before an approved call does not deny it", async () => {
  const paid: Array<number> = []
  let left = Infinity
  const offer = async () => left-- !== 0 || Promise.reject(new Error("no connection"))
  const page = (await open([[pay(5)]], { tools: { pay: payInto(paid) }, offer })).useChat()
  await page.sendMessage({ text: "Pay" })
  left = 1
  await approve(page)
  await until(() => linesOf(page.messages).includes("assistant: Done."))
  assert.deepStrictEqual(paid, [5])
})

it("a stop and the next message get past an onEnd that stalls", async () => {
  let ends = 0
  const { post, useChat } = await open([], { onEnd: () => (ends++ === 0 ? gate() : undefined) })
  const page = useChat()
  const sent = page.sendMessage({ text: "Hello" })
  await until(() => ends > 0)
  await Promise.all([post("/7/stop", {}), sent])
  await page.sendMessage({ text: "Again" })
  assert.deepStrictEqual([ends, page.status], [2, "ready"])
})

it("a rule gets equal input for a direct, a reviewed and a background call, and its verdict holds", async () => {
  const inputs = []
  for (const setting of [{}, { approver: "reviewer" }, { background: true }] as const) {
    const [seen, contexts, paid] = [new Array<unknown>(), new Array<unknown>(), new Array<unknown>()]
    const inputSchema = z.object({ euros: z.number().transform((euros) => euros * 100), to: z.string().default("Ada") })
    const { chats, useChat } = await open([[pay(90), pay(80)]], {
      tools: { pay: tool({ inputSchema, execute: (input) => paid.push(input) }) },
      contracts: { pay: "irreversible" },
      settings: { pay: setting },
      prepareStep: ({ runtimeContext }) => ({ runtimeContext: { ...runtimeContext, limit: 100 } }),
      toolApproval: ({ runtimeContext }) => void contexts.push(runtimeContext),
      authorize: (call) => (call.beside.length === 0 ? "allow" : (seen.push({ ...call }), "deny"))
    })
    await useChat().sendMessage({ text: "Pay both" })
    await chats.work()
    assert.deepStrictEqual([seen.length, paid], [2, []])
    inputs.push([seen, contexts[0]])
  }
  assert.deepStrictEqual(inputs.slice(1), [inputs[0], inputs[0]])
})

it("prepareStep runs again for the next model of a list", async () => {
  const models = [scripted([[Object.assign(new Error("overloaded"), { statusCode: 529 })]]), scripted([])]
  const { useChat } = await open([], {
    model: models as never,
    maxRetries: 0,
    instructions: "Be brief.",
    prepareStep: ({ instructions, model }) => ({
      model: wrapLanguageModel({ model: model as never, middleware: {} }),
      instructions: `${instructions as string} Be kind.`
    })
  })
  await useChat().sendMessage({ text: "Hello" })
  assert.strictEqual(models[1]!.doStreamCalls[0]!.prompt[0]!.content, "Be brief. Be kind.")
})

it("the page asks again if a deploy has changed what an approved call would get", async () => {
  const [log, paid] = [fileOfLog(), new Array<any>()]
  const before = await open([[pay(5)]], { log, tools: { pay: payInto(paid) } })
  await before.useChat().sendMessage({ text: "Pay" })
  await before.chats.close()
  const inputSchema = z.object({ euros: z.number(), to: z.string().default("Ada") })
  const after = await open([], {
    log,
    tools: { pay: tool({ inputSchema, ...asking(), execute: (input) => paid.push(input) }) }
  })
  const page = after.useChat({ messages: await after.history(), sendAutomaticallyWhen: () => false })
  for (const state of ["approval-requested", "output-available"]) {
    await approve(page)
    await page.sendMessage()
    assert.strictEqual(partsIn(page, "pay")[0].state, state)
  }
  assert.deepStrictEqual(paid, [{ euros: 5, to: "Ada" }])
})

it("users take turns, a full queue gets 429, and a stop does not wait", async () => {
  const busy = gate()
  const { get, model, post } = await open([[busy]], { concurrency: 1, maxQueued: 6 })
  const responses: Array<Response> = []
  for (const id of ["a1", "a2", "a3", "a4", "a5", "b1", "b2", "c1", "d1"])
    responses.push(await post("", message(id), id[0]))
  assert.deepStrictEqual(
    responses.map(({ status }) => status),
    [200, 200, 200, 200, 429, 200, 200, 200, 429]
  )
  assert.deepStrictEqual([responses[4]!.headers.get("retry-after"), await (await get("", "d")).json()], ["5", []])
  await post("/c1/stop", {}, "c")
  assert.isAtMost(model.doStreamCalls.length, 1)
  busy.open()
  await Promise.all(responses.map((response) => response.text()))
  const order = model.doStreamCalls.map(({ prompt }) => /"([a-d]\d)"/.exec(JSON.stringify(prompt))![1])
  assert.deepStrictEqual(order, ["a1", "a2", "b1", "a3", "b2", "a4"])
})

it("an approval that waits in the queue is not offered again", async () => {
  const [busy, paid] = [gate(), new Array<number>()]
  const { history, model, post, useChat } = await open([[pay(5)], [busy]], {
    concurrency: 1,
    tools: { pay: payInto(paid) }
  })
  const page = useChat()
  await page.sendMessage({ text: "Pay" })
  const other = (await post("", message("8"))).text()
  await until(() => model.doStreamCalls.length === 2)
  await approve(page)
  await until(async () => linesOf(await history()).at(-1) === "tool-pay approval-responded")
  assert.isEmpty(paid)
  busy.open()
  await Promise.all([other, until(() => linesOf(page.messages).includes("assistant: Done."))])
  assert.deepStrictEqual(paid, [5])
})

it.each([0, 1])(
  "a page that reloads shows its queued message after %i others, and gets the answer",
  async (earlier) => {
    const busy = gate()
    const { chats, get, history, model, post, useChat } = await open(earlier ? [["Done."], [busy]] : [[busy]], {
      concurrency: 1
    })
    if (earlier) await useChat().sendMessage({ text: "Hello" })
    const expected = [...linesOf(await history()), "user: 7"]
    const other = (await post("", message("8"))).text()
    await until(() => model.doStreamCalls.length > earlier)
    for (let copy = 0; copy < 2; copy++) await (await post("", message("7"))).body!.cancel()
    const page = useChat({ messages: await history() })
    assert.deepStrictEqual([linesOf(page.messages), linesOf(await chats.messages("7"))], [expected, expected])
    assert.strictEqual((await get("/7/messages", "bob")).status, 404)
    const resumed = page.resumeStream()
    const stream = await get("/7/stream")
    busy.open()
    assert.include(await stream.text(), "Done.")
    await Promise.all([other, resumed])
    assert.deepStrictEqual(linesOf(page.messages), [...expected, "assistant: Done."])
  }
)

it("close lets an answer finish on its response, and refuses later requests", async () => {
  const [pause, paid] = [gate(), new Array<number>()]
  const { chats, get, model, useChat } = await open([["One.", pause, pay(5)]], {
    drain: "1 minute",
    tools: { pay: payInto(paid, false) }
  })
  const page = useChat()
  const sent = page.sendMessage({ text: "Pay" })
  await until(() => model.doStreamCalls.length > 0)
  const closed = chats.close()
  assert.strictEqual((await sleep(100).then(() => get(""))).status, 503)
  pause.open()
  await Promise.all([closed, sent])
  assert.deepStrictEqual([page.error, paid, linesOf(page.messages).at(-1)], [undefined, [5], "assistant: Done."])
})

it("health counts the open approvals, and is not ready from the start of close", async () => {
  const { chats, useChat } = await open([[pay(5)]], { tools: { pay: payInto([]) } })
  await useChat().sendMessage({ text: "Pay" })
  await chats.work()
  assert.deepInclude(await chats.health(), { isReady: true, running: 0, inboxEntries: 1 })
  const [closed, closing] = [chats.close(), { isReady: false, reason: "closing" } as const]
  assert.deepInclude(await chats.health(), closing)
  assert.deepInclude(await closed.then(chats.health), closing)
})

it("waitUntil covers the background call that send has begun", async () => {
  const [paid, pending] = [new Array<number>(), new Array<Promise<void>>()]
  const { chats } = await open([[pay(5)]], {
    tools: { pay: payInto(paid, false) },
    settings: { pay: { background: true } },
    waitUntil: (work) => pending.push(work)
  })
  await chats.send("7", "Pay", { id: "1", owner: "ada" })
  assert.deepStrictEqual([(await Promise.all(pending)).length, paid], [1, [5]])
})

it("waitUntil covers an answer whose client has left, with its background call, and then nothing runs", async () => {
  const [pause, paid, pending] = [gate(), new Array<number>(), new Array<Promise<void>>()]
  const { post, read } = await open([[pause, pay(5)]], {
    tools: { pay: payInto(paid, false) },
    settings: { pay: { background: true } },
    waitUntil: (work) => pending.push(work)
  })
  await (await post("", message("7"))).body!.cancel()
  setTimeout(pause.open, 200)
  await Promise.all(pending)
  assert.deepStrictEqual(paid, [5])
  assert.include(read(), "paid 5")
  assert.isEmpty(await statementsOf(() => sleep(3_500)))
})

it("work continues a chat that was answered elsewhere, and hands it over at its time limit", async () => {
  const [log, paid] = [fileOfLog(), new Array<number>()]
  const { chats, model, useChat } = await open([[pay(5)], [gate()]], {
    log,
    drain: 500,
    tools: { pay: payInto(paid) },
    waitUntil: () => {}
  })
  const page = useChat()
  await page.sendMessage({ text: "Pay" })
  const answer = Effect.flatMap(SqliteLog.make(log), (own) =>
    Session.answer(own, "7", partsIn(page, "pay")[0].approval.id, true)
  )
  await Effect.runPromise(Effect.scoped(answer))
  while (model.doStreamCalls.length < 2)
    assert.deepStrictEqual(await chats.work({ timeout: "2 seconds" }), { isDone: false })
  assert.deepStrictEqual(await chats.work(), { isDone: true })
  assert.deepStrictEqual([paid, linesOf(await chats.messages("7")).at(-1)], [[5], "assistant: Done."])
  await expect(chats.work({ timeout: "soon" as never })).rejects.toThrow("a time limit")
})

it("an idle service sends one statement for each look, and none between two", async () => {
  const often = await open([])
  const sent = await statementsOf((sent) => until(() => sent.length >= 2))
  assert.strictEqual(new Set(sent.map(({ sql }) => sql)).size, 1)
  await often.chats.close()
  await (await open([], { pollEvery: "1 hour" })).useChat().sendMessage({ text: "Hello" })
  await until(async () => (await statementsOf(() => sleep(4_000))).length === 0)
})

it("a body is refused for the number of its values, but not for the commas and quotes in its text", async () => {
  const { post } = await open([])
  for (const path of ["", "/ag-ui"]) {
    const refused = await post(path, message("7", { metadata: Array(1_100_000).fill(null) }))
    assert.match(`${refused.status} ${await refused.text()}`, /^413 .* JSON values/)
  }
  assert.include(await (await post("", message("7", { metadata: `\\"${",".repeat(1_100_000)}` }))).text(), "Done.")
})

it("a body is refused for the number of its different keys, but not for keys that repeat", async () => {
  const { post } = await open([])
  const entries = Array.from({ length: 150_000 }, (_, i) => [`k${i}`, { a: 0 }] as const)
  const refused = await post("", { ...message("7"), more: Object.fromEntries(entries) })
  assert.match(`${refused.status} ${await refused.text()}`, /^413 .* JSON values/)
  assert.include(await (await post("", { ...message("7"), more: entries })).text(), "Done.")
})

it.each([
  [{ concurrency: 0 }, "concurrency must be"],
  [{ maxQueued: "3" }, "maxQueued must be"],
  [{ setupTimeout: "long" }, "setupTimeout must be"],
  [{ pollEvery: "often" }, "pollEvery must be"],
  [{ pollEvery: 5, waitUntil: () => {} }, "pollEvery needs a process"]
])("refuses %o", (options, error) => expect(open([], options as never)).rejects.toThrow(error))
