/**
 * `toolSearch()` and `deferLoading` work in a chat as they do under `streamText`.
 */
import { assert, it } from "@effect/vitest"
import type { ChatsOptions } from "@toolscope/ai-sdk/chat"
import { stepCountIs, streamText, tool, toolSearch } from "ai"
import type { MockLanguageModelV4 } from "ai/test"
import { DatabaseSync } from "node:sqlite"
import * as z from "zod"
import { fileOfLog, open, type Piece, scripted } from "./chats.ts"

const ran: Array<string> = []
const deferred = (description: string) =>
  tool({ deferLoading: true, description, inputSchema: z.object({}), execute: () => (ran.push(description), "ok") })
const rare = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`rare${i}`, deferred(`Seldom needed`)]))
const few = { search: toolSearch(), weather: deferred("The forecast"), storms: deferred("The forecast of storms") }

const search: Piece = { call: "search", input: { query: "forecast" } }
const ada = { owner: "ada", id: "first" }
const declaredBy = ({ doStreamCalls }: MockLanguageModelV4): Array<Array<string>> =>
  doStreamCalls.map(({ tools = [] }) => tools.map(({ name }) => name).filter((name) => name in few || name in rare))

it("declares a deferred tool only after a search has found it, as streamText does", async () => {
  const [tools, answers] = [{ ...few, ...rare }, [[search], [{ call: "weather" }]]]
  const alone = scripted(answers)
  await streamText({ model: alone, tools, prompt: "Rain?", stopWhen: stepCountIs(5) }).consumeStream()
  const { chats, model } = await open(answers, { tools })
  const { calls } = await chats.send("7", "Rain?", { ...ada, calls: true })
  assert.deepStrictEqual(declaredBy(model), declaredBy(alone))
  assert.deepStrictEqual(declaredBy(model).slice(0, 2), [["search"], ["search", "weather", "storms"]])
  assert.notMatch(JSON.stringify(model.doStreamCalls[0]), /rare\d|weather/)
  assert.deepStrictEqual(
    calls!.map(({ outcome }) => outcome),
    ["Succeeded", "Succeeded"]
  )
})

it("runs no tool that the model has not found, also in a plan, and names none in the refusal", async () => {
  ran.length = 0
  const plan = { call: "fanout", input: { plan: { call: "weather", params: {} } } }
  const { chats, read } = await open([[{ call: "weather" }, plan]], { tools: { ...few, ...rare } })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual(ran, [])
  assert.notMatch(read(), /rare\d/)
})

it("keeps what it has found for the next message, after a restart, and for no other chat", async () => {
  const log = fileOfLog()
  const first = await open([[search]], { tools: few, log })
  await first.chats.send("7", "Rain?", ada)
  await first.chats.close()
  const { chats, model } = await open([], { tools: few, log })
  await chats.send("7", "And tomorrow?", { ...ada, id: "second" })
  await chats.send("8", "Hello", ada)
  assert.deepStrictEqual(declaredBy(model), [["search", "weather", "storms"], ["search"]])
})

it.each<[string, Partial<ChatsOptions>]>([
  ["offer", { offer: (name) => name !== "storms" }],
  ["activeTools", { activeTools: ["search", "weather"] }],
  ["prepareStep", { prepareStep: () => ({ activeTools: ["search", "weather"] }) }]
])("does not find a tool that %s withholds", async (_, options) => {
  const { chats, model, read } = await open([[search]], { tools: few, ...options })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual(declaredBy(model), [["search"], ["search", "weather"]])
  assert.notInclude(read(), "storms")
})

it("stores the deferred tools that prepareStep has left active under the key that earlier releases wrote", async () => {
  const log = fileOfLog()
  const { chats } = await open([[search]], {
    tools: few,
    log,
    prepareStep: () => ({ activeTools: ["search", "weather"] })
  })
  await chats.send("7", "Rain?", ada)
  await chats.close()
  using database = new DatabaseSync(log)
  const ticks = database.prepare("SELECT body FROM toolscope_ticks").all()
  assert.include(ticks.map(({ body }) => String(body)).join(), '"searched":["weather"]')
})

it("loads the matches of a search whose result the model reads only in part", async () => {
  const tools = { ...few, weather: deferred(`The forecast${" of the day".repeat(2_000)}`) }
  const { chats, model } = await open([[search]], { tools })
  await chats.send("7", "Rain?", ada)
  assert.include(declaredBy(model)[1]!, "weather")
})

it("declares deferred tools if no search could find them", async () => {
  const { chats, model } = await open([], { tools: { weather: few.weather } })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual(declaredBy(model), [["weather"]])
})

it("declares deferred tools if offer withholds the search", async () => {
  const { chats, model } = await open([], { tools: few, offer: (name) => name !== "search" })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual(declaredBy(model), [["weather", "storms"]])
})

it("declares and runs a deferred tool that the application forces", async () => {
  ran.length = 0
  const { chats, model } = await open([[{ call: "weather" }]], {
    tools: few,
    prepareStep: ({ stepNumber }) => (stepNumber === 0 ? { toolChoice: { type: "tool", toolName: "weather" } } : {})
  })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual([declaredBy(model)[0], ran], [["search", "weather"], ["The forecast"]])
})

it("declares a deferred tool if activeTools has it without the search", async () => {
  const { chats, model } = await open([], { tools: few, activeTools: ["weather"] })
  await chats.send("7", "Rain?", ada)
  assert.deepStrictEqual(declaredBy(model), [["weather"]])
})
