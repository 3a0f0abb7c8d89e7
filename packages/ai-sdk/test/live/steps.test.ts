/**
 * The options of `streamText` in a chat, whose answers pause and continue in other processes.
 */
import { type ChatsOptions, currentChat, writerOf } from "@toolscope/ai-sdk/chat"
import { contextOf } from "@toolscope/ai-sdk"
import { codeTool } from "@toolscope/code/promise"
import { contract, tool as promiseTool } from "@toolscope/promise"
import { hasToolCall, isStepCount, Output, type StreamTextTransform, tool, type ToolSet } from "ai"
import { readFileSync } from "node:fs"
import { assert, it } from "vitest"
import * as z from "zod"
import { type Client, fileOfLog, gate, linesOf, open, partsIn, payInto, until } from "./chats.ts"
import { call, playing } from "./streams.ts"

const inputSchema = z.object({})
const look = tool({ inputSchema, execute: () => "seen" })
const paying = { call: "pay", input: { euros: 5 } }

const approve = async (app: Awaited<ReturnType<typeof open>>): Promise<Client> => {
  const chat = app.useChat({ messages: await app.history(), sendAutomaticallyWhen: () => false })
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay").at(-1).approval.id, approved: true })
  await chat.sendMessage()
  return chat
}

it("calls each callback once across a restart, and stores nothing that prepareStep has written", async () => {
  const seen: Array<string> = []
  const options = {
    log: fileOfLog(),
    tools: { look, pay: payInto([]) },
    stopWhen: hasToolCall("pay"),
    prepareStep: ({ messages, stepNumber }) => (
      seen.push(`prepare ${stepNumber}`),
      { messages: [...messages, { role: "user", content: "never stored" }] }
    ),
    onStart: (event) => void seen.push(`start ${currentChat(event).userId}`),
    onToolExecutionEnd: ({ toolCall }) => void seen.push(`ran ${toolCall.toolName}`),
    onStepEnd: ({ toolResults }) => void seen.push(`step ${String(toolResults[0]?.output)}`),
    onEnd: ({ steps, usage }) => void seen.push(`end ${steps[0]!.model.modelId} ${usage.totalTokens!}`),
    messageMetadata: ({ part }) =>
      part.type === "start" || part.type === "finish" ? { at: { [part.type]: 1 } } : undefined
  } satisfies Partial<ChatsOptions>
  const first = await open([[{ call: "look" }], [paying]], options)
  await first.useChat().sendMessage({ text: "Pay" })
  assert.lengthOf(first.read().split("never stored"), 3)
  await first.chats.close()
  const second = await open([], options)
  const chat = await approve(second)
  assert.deepStrictEqual(seen, [
    "prepare 0",
    "start ada",
    "ran look",
    "step seen",
    "prepare 1",
    "ran pay",
    "step paid 5",
    "prepare 2",
    "step undefined",
    "end mock-model-id 45"
  ])
  assert.lengthOf(second.model.doStreamCalls, 1)
  for (const messages of [chat.messages, await second.history()])
    assert.deepInclude(messages[1]!.metadata as object, { at: { start: 1, finish: 1 }, end: "Answered" })
  await second.chats.close()
  assert.notInclude(readFileSync(options.log, "latin1"), "never stored")
})

it("runs no inactive tool: not early, not in a plan, and not after a deploy", async () => {
  let looks = 0
  const tools = { look: tool({ inputSchema, execute: () => ++looks }), pay: payInto([]) }
  const options = {
    log: fileOfLog(),
    tools,
    early: true,
    declares: { plans: true },
    contracts: { look: "readOnly" }
  } as const
  const plan = { call: "fanout", input: { plan: { call: "look", params: {} } } }
  const first = await open([[{ call: "look" }, plan, paying]], {
    ...options,
    prepareStep: () => ({ activeTools: ["pay"] })
  })
  await first.useChat().sendMessage({ text: "Pay" })
  await first.chats.close()
  const chat = await approve(await open([], options))
  assert.strictEqual(partsIn(chat, "pay")[0].output, "paid 5")
  assert.strictEqual(looks, 0)
})

it("counts the steps of each message anew, and fails an answer whose prepareStep or stopWhen throws", async () => {
  const looking = [[{ call: "look" }], [{ call: "look" }]]
  const app = await open(looking, { tools: { look }, contracts: { look: "readOnly" }, stopWhen: isStepCount(1) })
  const chat = app.useChat()
  for (const text of ["One", "Two"]) await chat.sendMessage({ text })
  assert.lengthOf(partsIn(chat, "look"), 2)
  assert.lengthOf(app.model.doStreamCalls, 2)
  assert.notInclude(JSON.stringify(app.model.doStreamCalls[0]!.tools), '"fanout"')
  for (const name of ["prepareStep", "stopWhen"]) {
    const failing = (
      await open(looking, { tools: { look }, showErrors: true, [name]: () => assert.fail("no rule") })
    ).useChat()
    await failing.sendMessage({ text: "One" })
    assert.include(failing.error!.message, "no rule")
  }
})

it("repairs a call, transforms texts and values, and parses the output", async () => {
  const shout: StreamTextTransform<ToolSet> = () =>
    new TransformStream({
      transform: (part, out) => {
        if (part.type === "tool-result") out.enqueue({ ...part, output: "SEEN" })
        else out.enqueue(part.type === "text-delta" ? { ...part, text: part.text.toUpperCase() } : part)
      }
    })
  let value: unknown
  const app = await open([[{ call: "lok" }], [{ think: "private" }, '{"n":1}']], {
    tools: { look },
    experimental_transform: shout,
    sendReasoning: false,
    output: Output.object({ schema: z.object({ N: z.number() }) }),
    repairToolCall: async ({ toolCall }) => ({ ...toolCall, toolName: "look" }),
    onEnd: ({ output }) => void (value = output)
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Look" })
  assert.deepStrictEqual(linesOf(chat.messages).slice(1), ['tool-look output-available "SEEN"', 'assistant: {"N":1}'])
  assert.deepStrictEqual(value, { N: 1 })
  await chat.sendMessage({ text: "More" })
  assert.match(app.read(), /SEEN.*private/)
})

it("ends every span of its telemetry, also around an approval and at a stop", async () => {
  const seen: Array<string> = []
  const names = ["Start", "StepStart", "ToolExecutionStart", "ToolExecutionEnd", "StepEnd", "End", "Abort"]
  const integrations = Object.fromEntries(names.map((name) => [`on${name}`, () => void seen.push(name)]))
  const app = await open([[paying], ["One ", gate()]], { tools: { pay: payInto([]) }, telemetry: { integrations } })
  await app.useChat().sendMessage({ text: "Pay" })
  const approved = approve(app)
  await until(() => app.model.doStreamCalls.length === 2)
  await app.post("/7/stop", {})
  await approved
  assert.strictEqual(
    seen.join(" "),
    "Start StepStart StepEnd End Start StepStart ToolExecutionStart ToolExecutionEnd StepEnd StepStart Abort"
  )
})

it.each([false, true])("shows data parts, and hidden values only with showValues: %s", async (showValues) => {
  const [done, data] = [gate(), [] as Array<unknown>]
  const draft = tool({
    inputSchema,
    toModelOutput: () => ({ type: "text", value: "summary" }),
    async *execute(_, options) {
      const { write } = writerOf(options)
      assert.throws(() => write({ type: "finish" }), "must be a data part")
      write({ type: "data-note", data: "passing", transient: true })
      yield "early"
      write({ type: "data-doc", id: "d", data: "begun" })
      await done
      write({ type: "data-doc", id: "d", data: "whole" })
      yield "secret"
    }
  })
  const app = await open([[{ call: "draft" }]], { tools: { draft }, showValues })
  const chat = app.useChat({ onData: (part) => data.push(part.data) })
  const sent = chat.sendMessage({ text: "Draft" })
  await until(() => data.length === 2)
  assert.strictEqual(partsIn(chat, "draft")[0].output, showValues ? "early" : undefined)
  done.open()
  await sent
  assert.deepStrictEqual(data, ["passing", "begun", "whole"])
  for (const messages of [chat.messages, await app.history()])
    assert.deepStrictEqual(
      messages[1]!.parts.flatMap((part: any) => part.output ?? part.data ?? []),
      [showValues ? "secret" : "summary", "whole"]
    )
  assert.notMatch(app.read(), /secret|whole/)
})

it("lets a call in the background write data parts", async () => {
  const build = promiseTool({
    name: "build",
    contract: contract.readOnly,
    execute: () => writerOf().write({ type: "data-log", data: "built" })
  })
  const app = await open([[{ call: "build" }]], { tools: { build }, settings: { build: { background: true } } })
  await app.useChat().sendMessage({ text: "Build" })
  await until(async () => /data-log.*data-background/.test(JSON.stringify(await app.history())))
})

it("gives a tool the id that the page has, which no other chat shares", async () => {
  const ids: Array<string> = []
  const tools = { look: tool({ inputSchema, execute: (_, { toolCallId }) => ids.push(toolCallId) }) }
  for (const id of ["7", "8"]) {
    const model = playing([[call("call_0", "look")]])
    const chat = (await open([], { model, tools })).useChat({ id })
    await chat.sendMessage({ text: "Look" })
    assert.strictEqual(partsIn(chat, "look")[0].toolCallId, ids.at(-1))
    assert.include(JSON.stringify(model.doStreamCalls[1]!.prompt), '"call_0"')
  }
  assert.notStrictEqual(ids[0], ids[1])
})

it("hides what a toJSON leaves out, for both kinds of tools and after a restart", async () => {
  const execute = () => [{ name: "Grace", hash: "s3cret", toJSON: () => ({ name: "Grace" }) }]
  const tools = {
    a: tool({ inputSchema, execute }),
    b: promiseTool({ name: "b", contract: contract.readOnly, execute }),
    pay: payInto([])
  }
  const options = { log: fileOfLog(), tools }
  const first = await open([[{ call: "a" }, { call: "b" }, paying]], options)
  const chat = first.useChat()
  await chat.sendMessage({ text: "Who?" })
  await first.chats.close()
  const second = await open([], options)
  const { messages } = await approve(second)
  assert.match(second.read(), /Grace.*Grace/)
  assert.notInclude(JSON.stringify([chat.messages, messages, second.read()]), "s3cret")
})

it("gives a tool with a keyed contract its idempotency key as toolCallId", async () => {
  const pay = tool({ inputSchema, execute: (_, options) => options.toolCallId === contextOf(options)!.idempotencyKey })
  const chat = (await open([[{ call: "pay" }]], { tools: { pay }, contracts: { pay: "idempotent" } })).useChat()
  await chat.sendMessage({ text: "Pay" })
  assert.isTrue(partsIn(chat, "pay")[0].output)
})

it("applies the toModelOutput of the browser's tools and of an MCP client's", async () => {
  const summed = { inputSchema, toModelOutput: () => ({ type: "text", value: "summary" }) }
  const tools = { shot: summed, listed: { ...summed, _meta: {}, execute: () => "pixels" } }
  const app = await open([[{ call: "shot" }, { call: "listed" }]], { tools })
  const chat = app.useChat({ sendAutomaticallyWhen: () => false })
  await chat.sendMessage({ text: "Look" })
  await chat.addToolOutput({ tool: "shot", toolCallId: partsIn(chat, "shot")[0].toolCallId, output: "pixels" })
  await chat.sendMessage()
  assert.match(app.read(), /summary.*summary/)
  assert.notInclude(app.read(), "pixels")
  assert.match(JSON.stringify(await app.history()), /pixels.*pixels/)
})

it("offers only the active tools in code mode", async () => {
  const hosted = { type: "provider", id: "acme.hosted", args: {}, isProviderExecuted: true, inputSchema }
  const app = await open([], { code: codeTool, tools: { look, hosted, hidden: look }, activeTools: ["look"] })
  await app.useChat().sendMessage({ text: "Look" })
  assert.notMatch(JSON.stringify(app.model.doStreamCalls[0]!.tools), /hosted|hidden/)
})

it("stores few of the versions of a growing value", async () => {
  const execute = async function* () {
    for (let length = 1; length <= 1_000; length++) yield "word ".repeat(length)
  }
  const log = fileOfLog()
  const app = await open([[{ call: "grow" }]], { log, tools: { grow: tool({ inputSchema, execute }) } })
  await app.useChat().sendMessage({ text: "Write" })
  await app.chats.close()
  assert.isBelow(readFileSync(log).length, 1_000_000)
})

it("keeps the data part of a background call in its own answer", async () => {
  const done = gate()
  const build = tool({
    inputSchema,
    execute: (_, options) => done.then(() => writerOf(options).write({ type: "data-job", data: 1 }))
  })
  const app = await open([[{ call: "build" }]], { tools: { build }, settings: { build: { background: true } } })
  const chat = app.useChat()
  for (const text of ["Build", "Later"]) await chat.sendMessage({ text })
  done.open()
  await until(async () => /data-job.*Later/.test(JSON.stringify(await app.history())))
})
