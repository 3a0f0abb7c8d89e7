/**
 * A chat with the stored names that only `createChats` writes. `packages/agent/test/storedFormat` checks those names.
 */
import { writerOf } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { expect, it } from "vitest"
import * as z from "zod"
import { dump, restore } from "../../../agent/test/live/goldenRows.ts"
import { pathOf } from "../../../agent/test/storedFormat/fixtures.ts"
import { fileOfLog, type Messages, open, until } from "./chats.ts"

const usage = { inputTokens: { total: 10, noCache: 5, cacheRead: 3, cacheWrite: 2 }, outputTokens: { total: 5 } }

const write = (kind: string, delta: string) =>
  ["start", "delta", "end"].map((step) => ({ type: `${kind}-${step}`, id: kind, delta }))

const call = (toolName: string, input = "{}") => [
  { type: "tool-input-start", id: toolName, toolName },
  { type: "tool-input-delta", id: toolName, delta: input },
  { type: "tool-input-end", id: toolName },
  { type: "tool-call", toolCallId: toolName, toolName, input }
]

const noting = tool({
  inputSchema: z.object({}),
  execute: (_, options) => (writerOf(options).write({ type: "data-note", data: "noted" }), "noted"),
  // oxlint-disable-next-line typescript/no-deprecated -- only other members of this union are deprecated
  toModelOutput: ({ output }) => ({ type: "content", value: [{ type: "text", text: output }] })
})

const search = { type: "provider", id: "mock.search", args: {}, isProviderExecuted: true, inputSchema: z.object({}) }
const tools = { note: noting, slow: noting, search } as never

const imported = [
  {
    id: "u",
    role: "user",
    metadata: "old",
    parts: [
      { type: "data-mood", data: "calm" },
      { type: "text", text: "Hi" }
    ]
  },
  {
    id: "a",
    role: "assistant",
    parts: [
      { type: "tool-note", toolCallId: "old", state: "output-available", input: {}, output: "old" },
      { type: "text", text: "Hello." }
    ]
  }
] as Messages

const record = async (golden: string): Promise<void> => {
  const source = { type: "source", sourceType: "url", id: "s", url: "https://example.com" }
  const searching = { type: "tool-call", toolCallId: "s", toolName: "search", input: "{}", providerExecuted: true }
  const responses = [
    [searching, { type: "tool-approval-request", approvalId: "a", toolCallId: "s" }],
    [{ type: "tool-result", toolCallId: "s", toolName: "search", result: "two hits" }, ...write("text", "Found.")],
    [...write("reasoning", "Hm."), source, ...call("note", '{"id":12345678901234567890}'), ...call("slow")]
  ]
  const model = new MockLanguageModelV4({
    doStream: async () => {
      const parts = responses.shift() ?? write("text", "Done.")
      const unified = parts.some((part) => "toolName" in part && part.toolName === "note") ? "tool-calls" : "stop"
      return { stream: ReadableStream.from([...parts, { type: "finish", finishReason: { unified }, usage }]) as never }
    }
  })
  const log = fileOfLog()
  const app = await open([], {
    log,
    model,
    tools,
    settings: { slow: { background: true } },
    prepareStep: () => ({ activeTools: ["note", "slow", "search"] }),
    stopWhen: ({ steps }) => steps.at(-1)!.toolCalls.some(({ toolName }) => toolName === "note")
  })
  await app.chats.import("7", imported, { owner: "ada" })
  const page = app.useChat({ messages: await app.history() })
  await page.sendMessage({ text: "Search" })
  await page.addToolApprovalResponse({ id: "a", approved: true })
  await until(() => JSON.stringify(page.messages).includes("Found.") && page.status === "ready")
  await page.sendMessage({ text: "Note it" })
  await until(async () => JSON.stringify(await app.history()).includes("Done."))
  await app.chats.close()
  dump(log, golden)
}

it("a chat that createChats of 0.11 stored keeps its imported messages, its reasoning and the provider's approval", async () => {
  const [log, golden] = [fileOfLog(), pathOf("0.11.0/createChats")]
  if (!existsSync(golden)) await record(golden)
  await Effect.runPromise(restore(log, golden))
  const app = await open([], { log, tools })
  await app.chats.send("7", "Thanks", { owner: "ada", id: "last" })
  expect(app.read()).toMatch(/Hi.*Hello\..*"content","value".*old.*"approved":true.*two hits.*Hm\..*noted.*Thanks/)
  const history = await app.history()
  expect(history[0]).toMatchObject(imported[0]!)
  expect(JSON.stringify(history)).toMatch(/Found\..*Hm\..*example\.com.*data-note/)
})
