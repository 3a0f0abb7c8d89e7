/**
 * The quota of `createChats`. Each answer of the first model costs one dollar.
 */
import { assert, expect, it, vi } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { type ChatsOptions, createChats } from "../../src/chat.ts"
import { fileOfLog, gate, open, scripted, until } from "./chats.ts"

const ada = { owner: "ada", id: "m1" }
const quotaOf = (usd: number) => ({ id: "secret-id", costs: { usd } })
const at = (usd: number) => ({ charge: () => ({ usd }) })
const capped = (usd: number) => ({ modelSettings: at(1), quota: () => quotaOf(usd) })
const Search = Tool.make("search", { contract: Contract.readOnly, cost: { usd: 5 }, handler: () => Effect.die("paid") })

it("refuses a message with the id of the quota, and continues it after a restart with more money", async () => {
  const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })
  const model = scripted([[{ call: "look" }], ["Found."]])
  const options = { model, log: fileOfLog(), tools: { look: Look } as never }
  const first = await createChats({ ...options, ...capped(1) })
  for (const _ of [1, 2])
    assert.deepInclude(await first.send("7", "Hi", ada), { end: "BudgetExceeded", quota: "secret-id" })
  await first.close()
  await using chats = await createChats({ ...options, ...capped(2) })
  assert.deepStrictEqual(await chats.send("7", "Hi", ada), { end: "Answered", text: "Found.", questions: [] })
  assert.deepStrictEqual(await chats.quotaUsage(quotaOf(2)), { usd: { limit: 2, used: 2, reserved: 0 } })
})

it("gives its function the login's context, and the browser no id", async () => {
  const quota = vi.fn(async (_: object) => quotaOf(1))
  const helper = Agent.make("helper")
  const Wrapped = Tool.composite("wrapped", {
    tools: [helper],
    handler: () => helper.run("Go") as Effect.Effect<string>
  })
  const calls = [{ call: "search" }, { call: "helper", input: { task: "Go" } }, { call: "wrapped" }]
  const tools = { search: Search, helper, wrapped: Wrapped } as never
  const { get, post, useChat } = await open([calls], { ...capped(1), quota, tools, showErrors: true, showValues: true })
  const message = { id: "m1", role: "user", parts: [{ type: "text", text: "Hi" }] }
  const stream = await (await post("", { id: "7", messages: [message] })).text()
  assert.deepInclude(quota.mock.calls[0]![0], { chatId: "7", userId: "ada", plan: "gold" })
  assert.include(stream, "nothing happened: the usage limit has been reached")
  const agUi = { threadId: "8", runId: "r", messages: [{ id: "m", role: "user", content: "Hi" }] }
  const ofAgUi = await (await post("/ag-ui", agUi)).text()
  for (const sent of [stream, ofAgUi]) assert.include(sent, "The usage limit has been reached. Try again later.")
  assert.notInclude(stream + ofAgUi + (await (await get("/7/messages")).text()), "secret-id")
  const page = useChat({ id: "9" })
  await page.sendMessage({ text: "Hi" })
  assert.match(page.error!.message, /^The usage limit has been reached/)
})

it("does not take a failure with the words of a refusal for one", async () => {
  const { chats, model } = await open([], { ...capped(9), maxRetries: 0 })
  vi.spyOn(model, "doStream").mockRejectedValue(new Error("the usage limit has been reached"))
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("the answer has failed")
})

it("lets no other model take over a refusal", async () => {
  const spare = scripted([])
  const { chats } = await open([], { ...capped(0), model: [scripted([]), { model: spare, ...at(0) }] as never })
  assert.strictEqual((await chats.send("7", "Hi", ada)).quota, "secret-id")
  assert.isEmpty(spare.doStreamCalls)
})

const choosing = async (options: Partial<ChatsOptions>, isListed: boolean) => {
  const [cheap, dear] = [scripted([]), Object.assign(scripted([]), { modelId: "dear" })]
  const model = isListed ? [cheap, { model: dear, ...at(5) }] : cheap
  const { chats } = await open([], { ...options, model: model as never, prepareStep: () => ({ model: dear }) })
  return { chats, asked: () => cheap.doStreamCalls.length + dear.doStreamCalls.length }
}

it("a model that prepareStep chooses reserves and pays its listed price", async () => {
  const { asked, chats } = await choosing(capped(9), true)
  assert.strictEqual((await chats.send("7", "Hi", ada)).end, "Answered")
  assert.deepInclude(await chats.send("8", "Hi", ada), { end: "BudgetExceeded", quota: "secret-id" })
  assert.deepStrictEqual(
    [asked(), await chats.quotaUsage(quotaOf(9))],
    [1, { usd: { limit: 9, used: 5, reserved: 0 } }]
  )
})

it("one without a price is not asked under a quota, and answers without one", async () => {
  const { asked, chats } = await choosing(capped(9), false)
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow('has no price in "usd" for the quota')
  assert.deepStrictEqual([asked(), (await chats.quotaUsage(quotaOf(9)))["usd"]!.used], [0, 0])
  const free = await choosing({ modelSettings: at(1) }, false)
  assert.strictEqual((await free.chats.send("7", "Hi", ada)).end, "Answered")
})

it("one without a price is not asked under a budget in money, and answers under one in tokens", async () => {
  const under = (costs: Record<string, number>) =>
    choosing({ modelSettings: at(1), session: { budget: { costs } } }, false)
  const { asked, chats } = await under({ usd: 9 })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow('has no price in "usd" for the budget')
  assert.strictEqual(asked(), 0)
  assert.strictEqual((await (await under({ tokens: 9_000 })).chats.send("7", "Hi", ada)).end, "Answered")
})

it("a listed model without a price is refused under a budget, and under a quota", async () => {
  const bare = Object.assign(scripted([]), { modelId: "bare" })
  const model = [{ model: scripted([]), ceiling: { usd: 0.5 }, ...at(5) }, bare] as never
  const options = { model, prepareStep: () => ({ model: bare }) }
  const { chats } = await open([], { ...options, session: { budget: { costs: { usd: 2 } } } })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow('the budget limits "usd"')
  const strict = await open([], { ...options, quota: () => quotaOf(9) })
  await expect(strict.chats.send("7", "Hi", ada)).rejects.toThrow("the answer has failed")
  assert.isEmpty(bare.doStreamCalls)
})

it("refuses quota: undefined at the start, and a bad quota before the model is asked", async () => {
  await expect(open([], { quota: undefined as never })).rejects.toThrow("quota must be a function")
  for (const bad of [undefined, { id: "", costs: { usd: 1 } }, quotaOf(NaN)]) {
    const { chats, model } = await open([], { ...capped(1), quota: () => bad as never })
    await expect(chats.send("7", "Hi", ada)).rejects.toThrow("quota could not be made")
    assert.isEmpty(model.doStreamCalls)
  }
})

it("Chat refuses quota: undefined, and a log of the user's own", async () => {
  const refusalOf = (options: object) =>
    Chat.make({ tools: [], host: Chat.local(SqliteLog.make(":memory:")), ...options }).pipe(
      Effect.flip,
      Effect.map(({ message }) => message),
      Effect.scoped,
      Effect.provide(ScriptedModel.layer([])),
      Effect.runPromise
    )
  assert.match(await refusalOf({ quota: undefined }), /quota must be a function/)
  const own = Effect.map(SqliteLog.make(":memory:"), (log) => Object.fromEntries(Object.entries(log)) as Chat.Store)
  assert.match(await refusalOf({ quota: () => [], host: Chat.local(own) }), /a Log of your own cannot keep a quota/)
})

const perOutput = { charge: ({ outputTokens }: { readonly outputTokens: number }) => ({ usd: outputTokens }) }
const completion = { openai: { maxCompletionTokens: 900 } }
const thinking = { anthropic: { thinking: { type: "enabled", budgetTokens: 1_000 } } }

it.each<[string, Partial<ChatsOptions>, number]>([
  ["no limit", {}, 4_096],
  ["a low limit", { maxOutputTokens: 200 }, 200],
  ["a high limit", { maxOutputTokens: 10_000 }, 4_096],
  ["a limit that the provider's options raise", { maxOutputTokens: 200, providerOptions: completion }, 900],
  ["a budget for thoughts", { maxOutputTokens: 200, providerOptions: thinking }, 1_200],
  ["a limit that prepareStep raises", { maxOutputTokens: 200, prepareStep: () => ({ maxOutputTokens: 900 }) }, 900]
])("charges a stop for the output that can be billed: %s", async (_, options, used) => {
  const { chats, model, post } = await open([["Well", gate()]], {
    ...options,
    ...capped(9_999),
    modelSettings: perOutput
  })
  const sent = chats.send("7", "Hi", ada)
  await until(() => model.doStreamCalls.length > 0)
  await post("/7/stop", {})
  await sent
  assert.deepStrictEqual(await chats.quotaUsage(quotaOf(0)), { usd: { limit: 0, used, reserved: 0 } })
})

it("says that a spare model has no price", async () => {
  const spare = Object.assign(scripted([]), { modelId: "spare" })
  const model = [{ model: scripted([]), ...at(1) }, spare] as never
  const { chats } = await open([], { model, prepareStep: () => ({ model: spare }), quota: () => quotaOf(9) })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow('has no price in "usd"')
})
