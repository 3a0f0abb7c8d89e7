import { assert, expect, it, vi } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { contract, tool as ownTool } from "@toolscope/promise"
import { tool } from "ai"
import * as Effect from "effect/Effect"
import { AsyncLocalStorage } from "node:async_hooks"
import * as z from "zod"
import { createChats } from "../../src/chat.ts"
import { asking, fileOfLog, gate, payInto, scripted, until } from "./chats.ts"

const ada = { owner: "ada", id: "order-1" }

it("resolves with the open questions, and after a restart and a yes with the answer", async () => {
  const paid: Array<number> = []
  const model = scripted([["Paying.", { call: "pay", input: { euros: 5 } }], ["Paid."], ["Bye."]])
  const options = { model, log: fileOfLog(), tools: { pay: payInto(paid) } }
  const first = await createChats(options)
  const { end, questions } = await first.send("7", "Pay", ada).finally(first.close)
  assert.deepStrictEqual([end, questions.map(({ tool }) => tool), paid], ["Suspended", ["pay"], []])

  await using chats = await createChats(options)
  assert.deepStrictEqual((await chats.send("7", "Pay", ada)).questions, questions)
  await chats.answer("7", questions[0]!.id, true)
  const answer = { end: "Answered", text: "Paid.", questions: [] }
  assert.deepStrictEqual(await chats.send("7", "Pay", ada), answer)
  assert.strictEqual((await chats.send("7", "Thanks", { ...ada, id: "2" })).text, "Bye.")
  assert.deepStrictEqual([await chats.send("7", "Pay", ada), paid], [answer, [5]])
})

it("rejects if the model fails, and continues with the same id", async () => {
  const model = scripted([["Hello."]])
  const outage = vi.spyOn(model, "doStream").mockRejectedValue(new Error("down"))
  await using chats = await createChats({
    model,
    log: ":memory:",
    maxRetries: 0
  })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("send it again with the same id")
  outage.mockRestore()
  const both = await Promise.all([chats.send("7", "Hi", ada), chats.send("7", "Hi", ada)])
  assert.deepStrictEqual(
    both.map(({ text }) => text),
    ["Hello.", "Hello."]
  )
})

it("advises no further try of a failed message that a later one has followed", async () => {
  const model = scripted([["Hello."]])
  const outage = vi.spyOn(model, "doStream").mockRejectedValue(new Error("down"))
  await using chats = await createChats({ model, log: ":memory:", maxRetries: 0 })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("send it again")
  outage.mockRestore()
  await chats.send("7", "Ho", { ...ada, id: "2" })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("cannot be continued")
})

it("refuses another text, another owner, a missing id, and a request without the option user", async () => {
  await using chats = await createChats({ model: scripted([["Hello."]]), log: ":memory:" })
  await chats.send("7", "Hi", ada)
  await expect(chats.send("7", "Ho", ada)).rejects.toThrow("pass a new id")
  await expect(chats.send("7", "Hi", { ...ada, owner: "bob" })).rejects.toMatchObject({ reason: { _tag: "InvalidId" } })
  await expect(chats.send("7", "Hi", { owner: "ada" } as never)).rejects.toThrow("pass id")
  await expect(chats.send(undefined as never, "Hi", ada)).rejects.toThrow("the id of the chat")
  await expect(chats.fetch(new Request("http://localhost/api/chat"))).rejects.toThrow("user is required")
})

it("rejects if the chats are closed before the answer", async () => {
  const model = scripted([[new Promise(() => {})]])
  const chats = await createChats({ model, log: ":memory:", drain: 1 })
  const refused = expect(chats.send("7", "Hi", ada)).rejects.toThrow("closed before the answer")
  await until(() => model.doStreamCalls.length > 0)
  await chats.close()
  await refused
})

it("waits for a place under concurrency, also after an earlier answer", async () => {
  const mayEnd = gate()
  const model = scripted([["Hello."], [mayEnd], [mayEnd]])
  await using chats = await createChats({ model, log: ":memory:", concurrency: 2 })
  await chats.send("first", "Hi", ada)
  const answers = Promise.all(["a", "b", "c", "d", "e"].map((chat) => chats.send(chat, "Hi", ada)))
  await until(async () => (await chats.health()).queued === 3 && model.doStreamCalls.length >= 3)
  assert.deepStrictEqual([(await chats.health()).running, model.doStreamCalls.length], [2, 3])
  mayEnd.open()
  assert.deepStrictEqual([...new Set((await answers).map(({ end }) => end))], ["Answered"])
})

it.each([
  [2, true],
  [Infinity, false]
])("with maxQueued: %d, a burst of messages is refused in part: %s", async (maxQueued, isRefused) => {
  const mayEnd = gate()
  await using chats = await createChats({ model: scripted([[mayEnd]]), log: ":memory:", concurrency: 1, maxQueued })
  let refused = 0
  const sent = Array.from({ length: 25 }, (_, i) => chats.send(`${i}`, "Hi", ada).catch(() => refused++))
  await until(async () => (await chats.health()).queued + refused >= 24)
  mayEnd.open()
  await Promise.all(sent)
  assert.strictEqual(refused > 0, isRefused)
})

it("gives a free place to a message that a tool sends through a queue", async () => {
  const asWorker = AsyncLocalStorage.snapshot()
  const ends: Array<string> = []
  const execute = () => asWorker(async (): Promise<number> => ends.push((await chats.send("expert", "Help", ada)).end))
  const tools = { expert: tool({ inputSchema, execute }) }
  await using chats = await createChats({
    model: scripted([[{ call: "expert" }]]),
    log: ":memory:",
    concurrency: 2,
    tools
  })
  await chats.send("front", "Hi", ada)
  assert.deepStrictEqual(ends, ["Answered"])
})

type Ask = () => Promise<string>

const inputSchema = z.object({})
const senders: Record<string, (ask: Ask) => object> = {
  "a tool of the AI SDK": (execute) => ({ tools: { expert: tool({ inputSchema, execute }) } }),
  "a tool with promises": (execute) => ({
    tools: { expert: ownTool({ name: "expert", contract: contract.readOnly, execute }) }
  }),
  "a tool of Effect": (ask) => ({
    tools: { expert: Tool.make("expert", { contract: Contract.readOnly, handler: () => Effect.promise(ask) }) }
  }),
  onFinish: (onFinish) => ({ onFinish }),
  instructions: (instructions) => ({ instructions })
}

it.each(Object.entries(senders))("skips the queue if %s sends, which holds the only place", async (_, optionsOf) => {
  const answers: Array<string> = []
  let hasAsked = false
  const ask: Ask = async () => {
    if (hasAsked) return ""
    hasAsked = true
    await new Promise((resolve) => setTimeout(resolve))
    answers.push((await chats.send("expert", "Help", ada)).end)
    return ""
  }
  const options = optionsOf(ask)
  const model = scripted("tools" in options ? [[{ call: "expert" }]] : [])
  await using chats = await createChats({ model, log: ":memory:", concurrency: 1, ...options })
  await chats.send("front", "Hi", ada)
  await until(() => answers.length > 0)
  assert.deepStrictEqual(answers, ["Answered"])
})

it("skips the queue in an answer that continues without its request", async () => {
  const ends: Array<string> = []
  const execute = async (): Promise<number> => ends.push((await chats.send("expert", "Help", ada)).end)
  const tools = { expert: tool({ inputSchema, ...asking(), execute }) }
  const onFinish = async () => {
    if (ends.length !== 1) return
    ends.push("finished")
    await execute()
  }
  const options = { model: scripted([[{ call: "expert" }]]), log: fileOfLog(), concurrency: 1, tools, onFinish }
  const first = await createChats(options)
  const { questions } = await first.send("front", "Hi", ada).finally(first.close)
  await using chats = await createChats(options)
  await chats.answer("front", questions[0]!.id, true)
  await until(() => ends.length === 3)
  assert.deepStrictEqual(ends, ["Answered", "finished", "Answered"])
})

it("lists the calls of its own message on request, and says which may have happened", async () => {
  const execute = ({ euros }: { euros: number }) =>
    euros === 5 ? "paid" : Promise.reject(Object.assign(new Error("lost"), { status: 502 }))
  const pay = (euros: number) => [{ call: "pay", input: { euros } }]
  await using chats = await createChats({
    model: scripted([pay(5), ["Done."], pay(6), ["Done."], pay(6)]),
    log: ":memory:",
    tools: { pay: tool({ inputSchema: z.object({ euros: z.number() }), execute }) },
    contracts: { pay: "request" },
    toolApproval: { pay: "not-applicable" }
  })
  const send = async (id: string) => (await chats.send("7", "Pay", { ...ada, id, calls: true })).calls
  const paid = { tool: "pay", params: { euros: 5 }, outcome: "Succeeded", result: "paid" }
  expect(await send("1")).toMatchObject([paid])
  expect(await send("2")).toMatchObject([{ params: { euros: 6 }, outcome: "Failed", change: "mayHaveHappened" }])
  expect(await send("3")).toMatchObject([{ params: { euros: 6 }, outcome: "Suspended" }])
  expect(await send("1")).toMatchObject([paid])
  await expect(chats.send("7", "Pay", { ...ada, calls: "yes" as never })).rejects.toThrow("calls must be true or false")
})
