import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { tool } from "ai"
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test"
import { expect, it } from "vitest"
import * as z from "zod"

it("offer does not enforce the own field of a tool in the background", async () => {
  const row = { contract: Contract.irreversible, requiresConfirmation: true, execute: async () => "wiped" }
  const read = Promise.withResolvers<string>()
  const calls = [{ type: "tool-call", toolCallId: "c", toolName: "wipe", input: "{}" }]
  const finish = { type: "finish", finishReason: { unified: "stop" }, usage: { inputTokens: {}, outputTokens: {} } }
  const model = new MockLanguageModelV4({
    doStream: async ({ prompt }) => {
      if (JSON.stringify(prompt).includes("has ended")) read.resolve(JSON.stringify(prompt))
      const text = ["start", "delta", "end"].map((part) => ({ type: `text-${part}`, id: "t", delta: "Done." }))
      return { stream: convertArrayToReadableStream([...text, ...calls.splice(0), finish] as Array<never>) }
    }
  })
  await using chats = await createChats({
    model,
    log: ":memory:",
    user: () => ({ id: "ada" }),
    tools: { wipe: Tool.fromPromise("wipe", row) as never },
    settings: { wipe: { background: true } },
    offer: () => true
  })
  const messages = [{ id: "m", role: "user", parts: [{ type: "text", text: "Wipe it" }] }]
  const body = JSON.stringify({ id: "1", trigger: "submit-message", messages })
  const headers = { "content-type": "application/json" }
  await (await chats.fetch(new Request("http://localhost/api/chat", { method: "POST", body, headers }))).text()
  expect(await read.promise).toContain("would guard nothing")
})

it("refuses a name in checkWith that is no read", async () => {
  const one = tool({ inputSchema: z.object({}), execute: () => 1 })
  const made = createChats({
    model: new MockLanguageModelV4(),
    log: ":memory:",
    tools: { file: one, search: one },
    contracts: { file: { effect: "additive", checkWith: ["serach"] }, search: "readOnly" }
  })
  await expect(made).rejects.toThrow("write one of search")
})
