/**
 * `createChats` and agents on Claude, with async calls. `differential.test.ts` compares the page with that of `streamText`.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { hasToolCall, isStepCount, readUIMessageStream, streamText, tool, toUIMessageStream } from "ai"
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { describe, expect, it } from "vitest"
import * as z from "zod"
import { dump, restore } from "../../../agent/test/live/goldenRows.ts"
import { fileOfLog, gate, linesOf as allLinesOf, type Messages, open, partsIn, scripted, until } from "./chats.ts"
import { claude, marked, plain } from "./claude.ts"

/** Anthropic's package adds a part of its own to each answer. */
const linesOf = (messages: Messages) =>
  allLinesOf(messages.map((one) => ({ ...one, parts: one.parts.filter(({ type }) => type !== "custom") })))

const contracts = { tests: "readOnly" } as const

/** `tests` ends when `tested` opens. */
const suite = () => {
  const tested = gate()
  return { tested, tests: marked(() => tested.then(() => "green")) }
}

it("answers a second message during a call, and gives Claude the result before the third", async () => {
  const { tested, tests } = suite()
  const { faults, model, read, wait } = claude([[["tests"]], "They run.", "Still.", "Green."])
  const app = await open([], { model, tools: { tests, wait }, contracts })
  const page = app.useChat()
  void page.sendMessage({ text: "Go" })
  await until(() => linesOf(page.messages).includes("assistant: They run."))
  await page.stop()
  const sent = page.sendMessage({ text: "And?" })
  await until(() => linesOf(page.messages).includes("assistant: Still."))
  tested.open()
  await sent
  await page.sendMessage({ text: "Thanks" })
  expect(faults).toEqual([])
  expect(read()).toEqual([
    "Go",
    "tests({})",
    "tests runs",
    "They run.",
    "And?",
    "Still.",
    "tests = green",
    "Green.",
    "Thanks"
  ])
  expect(partsIn({ messages: await app.history() }, "tests")).toMatchObject([{ output: "green" }])
})

it("lets a running call finish after an error of the provider", async () => {
  const { tested, tests } = suite()
  const { faults, model, read, wait } = claude([[["tests"]], () => (void sleep(50).then(tested.open), 400)])
  const app = await open([], { model, tools: { tests, wait }, contracts })
  const page = app.useChat()
  await page.sendMessage({ text: "Go" })
  expect([faults, read()]).toEqual([[], ["Go", "tests({})", "tests = green"]])
  expect(linesOf(page.messages)).toEqual(["user: Go", 'tool-tests output-available "green"', "assistant: Done."])
})

it("lets a running call finish when stopWhen holds", async () => {
  const { tested, tests } = suite()
  const { model, wait } = claude([[["tests"]], [["submit"]]])
  const submit = plain(() => void sleep(300).then(tested.open))
  const app = await open([], { model, tools: { submit, tests, wait }, contracts, stopWhen: hasToolCall("submit") })
  const page = app.useChat()
  await page.sendMessage({ text: "Go" })
  expect(partsIn(page, "tests")).toMatchObject([{ output: "green" }])
})

it("declares a running call's tool while it is not active", async () => {
  const { tested, tests } = suite()
  const { faults, model, read, wait } = claude([[["tests"]], () => (tested.open(), [["wait"]])])
  const prepareStep = ({ stepNumber }: any) => ({ activeTools: stepNumber === 0 ? ["tests", "wait"] : [] })
  const app = await open([], { model, tools: { tests, wait }, contracts, prepareStep })
  await app.useChat().sendMessage({ text: "Go" })
  expect([faults, read()]).toEqual([[], ["Go", "tests({})", "tests runs", "wait({})", "waited", "tests = green"]])
})

it.each(["a fallback", "prepareStep"])("gives another provider the neutral form, through %s", async (how) => {
  const { tested, tests } = suite()
  const { model, read, wait } = claude([[["tests"]], 500, 500])
  const other = scripted([
    [
      sleep(0)
        .then(() => until(() => other.doStreamCalls.length > 0))
        .then(tested.open),
      { call: "toolscope_wait" }
    ]
  ])
  const choice =
    how === "a fallback"
      ? { model: [model, other] as never }
      : { model, prepareStep: ({ stepNumber }: any) => (stepNumber === 0 ? {} : { model: other }) }
  const app = await open([], { ...choice, tools: { tests, wait }, contracts })
  const page = app.useChat()
  await page.sendMessage({ text: "Go" })
  const { prompt, tools } = other.doStreamCalls.at(-1)!
  expect(tools!.filter(({ type }) => type === "provider")).toEqual([])
  expect(JSON.stringify(prompt)).toMatch(/"outcome":"Running".*"toolscope_ended":\[[^\]]*"result":"green"/)
  expect(linesOf(page.messages).at(-1)).toBe("assistant: Done.")
  if (how === "a fallback")
    expect(read()).toEqual(["Go", "tests({})", "tests runs", "wait({})", "waited", "tests = green"])
})

it("gives a Claude without async tools the neutral form", async () => {
  const { tested, tests } = suite()
  const { anthropic, bodies, faults, read, wait } = claude([[["tests"]], () => (tested.open(), [["toolscope_wait"]])])
  const app = await open([], { model: anthropic("claude-sonnet-4-5"), tools: { tests, wait }, contracts })
  await app.useChat().sendMessage({ text: "Go" })
  expect([faults, bodies.length]).toEqual([[], 3])
  expect(read().at(-1)).toMatch(/toolscope_ended.*green/)
})

it("takes asyncAfter for any tool and model, also with activeTools", async () => {
  const built = gate()
  const tools = { build: plain(() => built.then(() => "green")) }
  const app = await open([[{ call: "build" }], ["It runs."]], { tools, asyncAfter: 0, activeTools: ["build"] })
  const page = app.useChat()
  const sent = page.sendMessage({ text: "Go" })
  await until(() => linesOf(page.messages).includes("assistant: It runs."))
  expect(app.model.doStreamCalls[1]!.tools!.map(({ name }) => name)).toContain("toolscope_stop")
  built.open()
  await sent
  expect(partsIn(page, "build")).toMatchObject([{ output: "green" }])
})

it("gives a call that starts in a later step its own id, and its page the whole value", async () => {
  const edited = gate()
  const ids: Array<string> = []
  const show = {
    ...marked(() => {}),
    execute: (_: unknown, { toolCallId }: any) => (ids.push(toolCallId), "whole"),
    toModelOutput: () => ({ type: "text", value: "short" }) as const
  }
  const { model, read, wait } = claude([[["edit"], ["show"]], () => (edited.open(), "They run.")])
  const tools = { edit: marked(() => edited), show, wait }
  const app = await open([], { model, tools, fanout: { concurrency: 1 }, showValues: true })
  const page = app.useChat()
  await page.sendMessage({ text: "Go" })
  expect(partsIn(page, "show")).toMatchObject([{ toolCallId: ids[0], output: "whole" }])
  expect(read()).toContain("show = short")
})

it("continues a chat that was suspended while wait was a tool of the browser", async () => {
  const log = fileOfLog()
  const { bodies, faults, model, read, wait } = claude([[["wait"]]])
  const before = await open([], {
    log,
    model,
    tools: { wait: tool({ inputSchema: z.object({}), outputSchema: z.string() }) }
  })
  await before.useChat().sendMessage({ text: "Go" })
  await before.chats.close()
  const after = await open([], { log, model, tools: { wait } })
  const page = after.useChat({ messages: await after.history() })
  await page.sendMessage({ text: "Hello?" })
  expect([faults, read()]).toEqual([[], ["Go", "wait({})", "waited", "Hello?"]])
  expect(bodies.at(-1).messages.at(-1).content[0].content).toBe("No call is running.")
  expect(linesOf(page.messages).at(-1)).toBe("assistant: Done.")
})

it("imports the final results of a conversation that streamText has held", async () => {
  const { tested, tests } = suite()
  const { faults, model, read, wait } = claude([[["tests"]], () => (tested.open(), [["wait"]])])
  const tools = { tests, wait }
  const { stream } = streamText({ model, tools, prompt: "Go", stopWhen: isStepCount(5) })
  let answer!: Messages[number]
  for await (answer of readUIMessageStream({ stream: toUIMessageStream({ stream, tools }) }));
  const app = await open([], { model, tools, contracts })
  const question: Messages[number] = { id: "q", role: "user", parts: [{ type: "text", text: "Go" }] }
  await app.chats.import("7", [question, { ...answer, id: "a" }], { owner: "ada" })
  await app.useChat({ messages: await app.history() }).sendMessage({ text: "More" })
  expect([faults, read()]).toEqual([[], ["Go", "tests({})", "tests = green", "wait({})", "waited", "Done.", "More"]])
})

it("answers although a transform resets a step, and the page shows what follows the reset", async () => {
  const again = [
    { type: "reset-step" },
    { type: "text-start", id: "z" },
    { type: "text-delta", id: "z", text: "Yes." },
    { type: "text-end", id: "z" }
  ]
  const reset = () =>
    new TransformStream({
      transform: (part, out) => [part, ...(part.type === "text-end" ? again : [])].forEach((one) => out.enqueue(one))
    })
  const app = await open([["No."]], { experimental_transform: reset })
  const page = app.useChat()
  await page.sendMessage({ text: "Go" })
  expect([page.error, linesOf(page.messages)]).toEqual([undefined, ["user: Go", "assistant: Yes."]])
})

describe.each([
  ["activeTools", { activeTools: ["tests"] }],
  ["prepareStep", { prepareStep: () => ({ activeTools: ["tests"] }) }],
  ["offer", { offer: (name: string) => name !== "wait" }]
])("if %s switches the wait tool off, a marked tool runs inline", (_, options) => {
  const tests = marked(() => sleep(200, "green"))
  const namesIn = (tools: ReadonlyArray<{ readonly name: string }>) => tools.map(({ name }) => name).join()

  it("on Claude", async () => {
    const { bodies, model, read, wait } = claude([[["tests"]]])
    const app = await open([], { ...options, model, tools: { tests, wait }, contracts })
    await app.useChat().sendMessage({ text: "Go" })
    expect(read()).toEqual(["Go", "tests({})", "tests = green"])
    expect(namesIn(bodies[0].tools)).not.toContain("wait")
  })

  it("on another model", async () => {
    const app = await open([[{ call: "tests" }]], { ...options, tools: { tests, wait: claude([]).wait }, contracts })
    await app.useChat().sendMessage({ text: "Go" })
    expect(app.model.doStreamCalls).toHaveLength(2)
    expect(namesIn(app.model.doStreamCalls[0]!.tools!)).not.toContain("wait")
  })
})

/** Hands a chat over during a call of a turn without the wait tool. */
const recordHeldCall = async (golden: string) => {
  const [log, began] = [fileOfLog(), gate()]
  const { model, wait } = claude([[["tests"]]])
  const tests = marked((signal) => (began.open(), sleep(60_000, "green", { signal })))
  const app = await open([], {
    log,
    model,
    tools: { tests, wait },
    contracts,
    drain: 0,
    offer: (name) => name !== "wait"
  })
  void app.useChat().sendMessage({ text: "Go" })
  await began
  await app.chats.close()
  dump(log, golden)
}

it("a turn that 0.10.0 stored without the wait tool still holds its call, although that tool is offered now", async () => {
  const [log, golden] = [fileOfLog(), join(import.meta.dirname, "../../../agent/test/golden/0.10.0/holdsCalls.json")]
  if (!existsSync(golden)) await recordHeldCall(golden)
  await Effect.runPromise(restore(log, golden))
  const { model, read, wait } = claude([])
  const app = await open([], { log, model, tools: { tests: marked(() => sleep(200, "green")), wait }, contracts })
  await app.chats.send("7", "And?", { owner: "ada", id: "second" })
  expect(read(0).slice(0, 3)).toEqual(["Go", "tests({})", "tests = green"])
})

it("an agent speaks Claude's form, stops a call, and keeps its history neutral", async () => {
  const Hang = Tool.make("hang", { contract: Contract.readOnly, handler: () => Effect.never })
  const stop = ["toolscope_stop", { call: `toolu_${"1".padStart(20, "0")}` }] as const
  const { bodies, faults, model, read, wait } = claude([[["hang"]], [["wait", { timeout_seconds: 0.01 }]], [stop]])
  const layer = AiSdkModel.layer(model, { tools: { wait } })
  const { history } = await Effect.runPromise(
    Effect.provide(Agent.run({ prompt: "Go", tools: [Hang], asyncAfter: 0 }), layer)
  )
  expect(faults).toEqual([])
  expect(read().slice(0, 5)).toEqual(["Go", "hang({})", "hang runs", 'wait({"timeout_seconds":0.01})', "waited"])
  expect(bodies.at(-1).messages.at(-1).content.at(-1)).toMatchObject({ tool_use_id: stop[1].call, status: "failed" })
  expect(JSON.stringify(history)).not.toContain('"status"')

  // without the tool, Claude would refuse its running result
  const later = Agent.run({ prompt: [...history.content, { role: "user", content: "More" }], tools: [], asyncAfter: 0 })
  await Effect.runPromise(Effect.provide(later, layer))
  expect([faults, read().some((line) => line.includes("toolscope_ended"))]).toEqual([[], true])
})
