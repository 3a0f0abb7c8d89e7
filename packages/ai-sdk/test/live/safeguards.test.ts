/**
 * A chat refuses what it cannot guard, and ends truthfully.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { createGoogleGenerativeAI } from "@ai-sdk/google"
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import { assert, expect, it } from "@effect/vitest"
import { tool } from "ai"
import { fileURLToPath } from "node:url"
import * as z from "zod"
import { createChats } from "../../src/chat.ts"
import { payInto, scripted } from "./chats.ts"

const ada = { owner: "ada", id: "1" }

it.each([
  [undefined, "leave the key out"],
  ["eve", "does not belong to that owner"]
])("every method refuses the owner %s", async (owner, message) => {
  const paid: Array<number> = []
  const model = scripted([[{ call: "pay", input: { euros: 5 } }]])
  await using chats = await createChats({ model, log: ":memory:", tools: { pay: payInto(paid) } })
  const question = (await chats.send("7", "Pay", ada)).questions[0]!.id
  const visitor = { owner } as { owner: string }
  for (const request of [
    () => chats.messages("7", visitor),
    () => chats.answer("7", question, true, visitor),
    () => chats.deny("7", question, visitor),
    () => chats.stopCall("7", "call", visitor),
    () => chats.rename("7", "Mine", visitor),
    () => chats.allowances("7", visitor),
    () => chats.revoke("7", "pay", visitor),
    () => chats.delete("7", visitor)
  ])
    await expect(request()).rejects.toThrow(message)
  assert.deepStrictEqual(await chats.messages("7"), await chats.messages("7", { owner: "ada" }))
  assert.isEmpty(paid)
})

it("send lists a write whose outcome is unknown", async () => {
  const execute = (): Promise<string> => Promise.reject(Object.assign(new Error("lost"), { status: 502 }))
  await using chats = await createChats({
    model: scripted([[{ call: "mail", input: { to: "Bo" } }], ["Sent."]]),
    log: ":memory:",
    tools: { mail: tool({ inputSchema: z.object({ to: z.string() }), execute }) },
    contracts: { mail: "request" }
  })
  const answer = await chats.send("7", "Mail Bo", ada)
  expect(answer).toMatchObject({ text: "Sent.", unknownWrites: [{ tool: "mail", params: { to: "Bo" } }] })
})

const shop = {
  command: process.execPath,
  args: [fileURLToPath(new URL("../../../mcp/test/fixtures/notes.ts", import.meta.url))]
}
const withApprovalOf = (key: string, mcp: object) =>
  createChats({ model: scripted([["Hello."]]), log: ":memory:", mcp, toolApproval: { [key]: "user-approval" } })

it.each(["shop__writeNote", "store__write_note"])("refuses toolApproval.%s at the start", async (key) => {
  await expect(withApprovalOf(key, { mcpServers: { shop } })).rejects.toThrow(/names no tool.*shop__write_note/)
})

it.each([
  ["shop__writeNote", "the answer has failed"],
  ["shop__write_note", "Hello."],
  ["crm__write_note", "Hello."]
])("with the servers of a user and toolApproval.%s, send ends with: %s", async (key, end) => {
  await using chats = await withApprovalOf(key, () => ({ mcpServers: { shop } }))
  assert.include(await chats.send("7", "Hi", ada).then(({ text }) => text, String), end)
})

type Fetch = typeof fetch
const providers = {
  schema_enforcement_failed: {
    connect: (fetch: Fetch) => createAnthropic({ apiKey: "none", fetch })("claude-opus-5-6"),
    events: (text: string, reason = "end_turn") => [
      { type: "message_start", message: { id: "m", model: "claude", usage: { input_tokens: 1 } } },
      { type: "content_block_start", index: 0, content_block: { type: "text", text: "" } },
      { type: "content_block_delta", index: 0, delta: { type: "text_delta", text } },
      { type: "content_block_stop", index: 0 },
      { type: "message_delta", delta: { stop_reason: reason }, usage: { output_tokens: 1 } },
      { type: "message_stop" }
    ]
  },
  MALFORMED_FUNCTION_CALL: {
    connect: (fetch: Fetch) => createGoogleGenerativeAI({ apiKey: "none", fetch })("gemini-3-pro"),
    events: (text: string, finishReason = "STOP") => [
      { candidates: [{ content: { parts: [{ text }] }, finishReason }] }
    ]
  },
  malformed_function_call: {
    connect: (fetch: Fetch) => createOpenAICompatible({ name: "proxy", baseURL: "http://localhost", fetch })("gemini"),
    events: (content: string, finish_reason = "stop") => [{ choices: [{ delta: { content }, finish_reason }] }]
  }
}

it.each(Object.entries(providers))(
  "discards a response that ends with %s, and asks again",
  async (reason, provider) => {
    const bodies: Array<unknown> = []
    const model = provider.connect((_url, init) => {
      const events = bodies.push(init?.body) === 1 ? provider.events("One moment.", reason) : provider.events("Booked.")
      const text = events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join("")
      return Promise.resolve(new Response(text, { headers: { "content-type": "text/event-stream" } }))
    })
    await using chats = await createChats({ model, log: ":memory:" })
    assert.strictEqual((await chats.send("7", "Book", ada)).text, "Booked.")
    assert.deepStrictEqual(bodies, [bodies[0], bodies[0]])
  }
)
