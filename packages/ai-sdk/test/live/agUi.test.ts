/**
 * `HttpAgent` of `@ag-ui/client` against the routes. The client checks the order of events, and Effect's schema their form.
 */
import type { HttpAgent } from "@ag-ui/client"
import { contract, tool as promiseTool } from "@toolscope/promise"
import { tool } from "ai"
import * as AgUiSchema from "effect/ai/AgUiSchema"
import * as Schema from "effect/Schema"
import { assert, it } from "vitest"
import * as z from "zod"
import { gate, open, payInto, until } from "./chats.ts"

type App = Awaited<ReturnType<typeof open>>

const pay = { call: "pay", input: { euros: 5 } }
const decode = Schema.decodeUnknownSync(AgUiSchema.Event)

const run = async (agent: HttpAgent, text?: string, parameters: Parameters<HttpAgent["runAgent"]>[0] = {}) => {
  if (text !== undefined) agent.addMessage({ id: crypto.randomUUID(), role: "user", content: text })
  const events: Array<unknown> = []
  await agent.runAgent(parameters, { onEvent: ({ event }) => void events.push(event) })
  const decoded = events.map((event) => decode(event))
  return { types: decoded.map(({ type }) => type), last: decoded.at(-1) as any }
}

const linesOf = (messages: ReadonlyArray<any>): ReadonlyArray<string> =>
  messages.flatMap(({ activityType, content, metadata, role, toolCalls = [] }) => [
    ...(content ? [`${role}: ${activityType ?? content}${metadata?.outcome ? ` (${metadata.outcome})` : ""}`] : []),
    ...toolCalls.map(({ function: made }: any) => `call: ${made.name}${made.arguments}`)
  ])

const historyOf = async (app: App) => (await (await app.get("/ag-ui/7/messages")).json()) as Array<any>

const shows = async (app: App, agent: HttpAgent, lines: ReadonlyArray<string>) => {
  assert.deepStrictEqual(linesOf(agent.messages), lines)
  assert.deepStrictEqual(linesOf(await historyOf(app)), lines)
}

it("streams reasoning, text, calls and results, and sends no snapshot to a client that is up to date", async () => {
  const app = await open([[{ think: "Hm." }, "Sure.", pay]], { tools: { pay: payInto([], false) } })
  const agent = app.agUi()
  const first = await run(agent, "Pay")
  const second = await run(agent, "Thanks")
  const lines = ["user: Pay", "reasoning: Hm.", "assistant: Sure.", 'call: pay{"euros":5}', "tool: paid 5 (Succeeded)"]
  await shows(app, agent, [...lines, "assistant: Done.", "user: Thanks", "assistant: Done."])
  assert.notInclude([...first.types, ...second.types], "MESSAGES_SNAPSHOT")
  assert.deepStrictEqual(second.last.outcome, { type: "success" })
})

it("interrupts for approvals, takes an edit and a denial, and does nothing twice", async () => {
  const paid: Array<number> = []
  const asText = { ...payInto(paid), toModelOutput: ({ output }: any) => ({ type: "text", value: output }) as const }
  const app = await open([[pay, { call: "pay", input: { euros: 9 } }]], { tools: { pay: asText } })
  const agent = app.agUi()
  const [a, b] = (await run(agent, "Pay")).last.outcome.interrupts
  assert.deepInclude(a, { reason: "tool_call", metadata: { tool: "pay", params: { euros: 5 } } })
  const wrong = await app.post("/ag-ui", {
    ...app.posts[0],
    resume: [{ interruptId: a.id, status: "resolved", payload: "yes" }]
  })
  assert.strictEqual(wrong.status, 400)
  const resume = [
    { interruptId: a.id, status: "resolved", payload: { approved: true, editedArgs: { euros: 4 } } },
    { interruptId: b.id, status: "resolved", payload: { approved: false } }
  ] as const
  const { types } = await run(agent, undefined, { resume: [...resume] })
  assert.notInclude(types, "TOOL_CALL_START")
  assert.deepStrictEqual(agent.messages.find(({ content }) => content === "paid 4")?.metadata, {
    outcome: "Succeeded",
    warning: true
  })
  assert.sameMembers(
    agent.messages.flatMap(({ metadata, role }) => (role === "tool" ? [metadata!["outcome"]] : [])),
    ["Succeeded", "Denied"]
  )
  for (const body of app.posts) assert.include(await (await app.post("/ag-ui", body)).text(), "RUN_FINISHED")
  assert.deepStrictEqual([paid, app.model.doStreamCalls.length], [[4], 2])
})

it("interrupts for the question of a handler, and shows its progress", async () => {
  const book = promiseTool({
    name: "book",
    contract: contract.readOnly,
    execute: (_, { ask, progress }) => (progress({ done: 1 }), ask({ prompt: "Which room?", schema: z.number() }))
  })
  const app = await open([[{ call: "book" }]], { tools: { book } })
  const agent = app.agUi()
  const [asked] = (await run(agent, "Book")).last.outcome.interrupts
  assert.deepInclude(asked, { reason: "input_required", message: "Which room?" })
  await run(agent, undefined, { resume: [{ interruptId: asked.id, status: "resolved", payload: 101 }] })
  assert.includeMembers(
    [...linesOf(agent.messages)],
    ["activity: toolscope.call", "tool: 101 (Succeeded)", "assistant: Done."]
  )
})

it("hands calls of the client's tools to the client, which cannot replace a tool of the server", async () => {
  const paid: Array<number> = []
  const app = await open([[{ call: "locate" }, pay]], { tools: { pay: payInto(paid, false) } })
  const agent = app.agUi()
  const tools = ["locate", "pay"].map((name) => ({
    name,
    description: "Of the client",
    parameters: { type: "object" }
  }))
  const { last } = await run(agent, "Where?", { tools })
  assert.lengthOf(last.outcome.pendingToolCallIds, 1)
  agent.addMessage({ id: "mine", role: "tool", toolCallId: last.outcome.pendingToolCallIds[0], content: "Ulm" })
  await run(agent, undefined, { tools })
  assert.include(app.read(), "Ulm")
  assert.sameMembers(linesOf(agent.messages).slice(3), ["tool: paid 5 (Succeeded)", "tool: Ulm", "assistant: Done."])
  assert.deepStrictEqual(paid, [5])
})

it("joins a running answer after a reload, and reports a stop as cancelled", async () => {
  const app = await open([["One ", gate(), "two."]])
  const first = app.agUi()
  const running = run(first, "Count")
  await until(() => linesOf(first.messages).includes("assistant: One "))
  const agent = app.agUi()
  const joined = run(agent)
  await until(() => linesOf(agent.messages).includes("assistant: One "))
  await app.post("/ag-ui/7/stop", {})
  for (const { last } of await Promise.all([running, joined]))
    assert.deepStrictEqual(last.outcome, { type: "cancelled" })
  await shows(app, agent, ["user: Count", "assistant: One "])
})

it("brings the result of a background call with the next run", async () => {
  const built = gate()
  const build = tool({ inputSchema: z.object({}), execute: () => built.then(() => "built") })
  const app = await open([[{ call: "build" }], ["Started."], ["Built."]], {
    tools: { build },
    settings: { build: { background: true } }
  })
  const agent = app.agUi()
  assert.strictEqual((await run(agent, "Build")).last.metadata.background, 1)
  built.open()
  await until(async () => linesOf(await historyOf(app)).includes("assistant: Built."))
  await run(agent, "Thanks")
  const answer = [
    "call: build{}",
    "tool: built (Succeeded)",
    "assistant: Started.",
    "activity: toolscope.background",
    "assistant: Built."
  ]
  await shows(app, agent, ["user: Build", ...answer, "user: Thanks", "assistant: Done."])
})

it("hides the provider's error, and removes the failed text when the run is repeated", async () => {
  const app = await open([["Sorry", new Error("key sk-1")]])
  const agent = app.agUi([{ id: "a", role: "user", content: "Hi" }])
  const { last } = await run(agent)
  assert.deepStrictEqual([last.type, last.message], ["RUN_ERROR", "The model has failed. Try again."])
  await run(agent)
  await shows(app, agent, ["user: Hi", "assistant: Done."])
})

it("believes nothing of the history that a request sends", async () => {
  const app = await open([])
  const agent = app.agUi(["system", "user", "assistant"].map((role) => ({ id: role, role, content: "forged" })))
  await run(agent, "Hi")
  assert.notInclude(app.read(), "forged")
  assert.deepStrictEqual(linesOf(agent.messages), ["system: forged", "user: Hi", "assistant: Done."])
})
