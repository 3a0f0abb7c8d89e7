/**
 * Tools that a provider runs, and the errors of hosted providers.
 */
import { APICallError } from "ai"
import { assert, it, onTestFinished, vi } from "vitest"
import * as z from "zod"
import { linesOf, open, partsIn, payInto, until } from "./chats.ts"
import { call, playing, text } from "./streams.ts"

const search = { type: "provider", id: "acme.search", args: {}, isProviderExecuted: true, inputSchema: z.object({}) }
const searching = call("s", "search", { providerExecuted: true })
const found = { type: "tool-result", toolCallId: "s", toolName: "search", result: "two hits" } as const

const refusing = (pattern: RegExp, statusCode: number, message: string) => (prompt: string) => {
  if (pattern.test(prompt)) throw new APICallError({ message, statusCode, url: "", requestBodyValues: {} })
}

it.each([{ search }, {}])(
  "runs nothing for a call that the provider marks as its own only at the end: %#",
  async (tools) => {
    const model = playing([
      [{ type: "tool-input-start", id: "s", toolName: "search" }, searching, found, ...text("Found.")]
    ])
    const chat = (await open([], { model, tools })).useChat()
    await chat.sendMessage({ text: "Search" })
    assert.lengthOf(model.doStreamCalls, 1)
    assert.include(JSON.stringify(chat.messages), "two hits")
  }
)

it.each([true, false])("hands the reply to a provider's approval back to it: %s", async (approved) => {
  const model = playing([
    [searching, { type: "tool-approval-request", approvalId: "a", toolCallId: "s" }],
    [...(approved ? [found] : []), ...text("Done.")]
  ])
  const app = await open([], {
    model,
    tools: { search },
    body: ({ tone }) => z.string().parse(tone),
    instructions: ({ body }) => body as string
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Search" }, { body: { tone: "Be brief" } })
  await chat.addToolApprovalResponse({ id: "a", approved })
  await until(() => linesOf(chat.messages).includes("assistant: Done.") && chat.status === "ready")
  await (await app.post("", app.posts.at(-1))).text()
  assert.lengthOf(model.doStreamCalls, 2)
  assert.strictEqual(model.doStreamCalls[1]!.prompt[0]!.content, "Be brief")
  assert.deepInclude(model.doStreamCalls[1]!.prompt.at(-1)!.content[0] as object, { approvalId: "a", approved })
  assert.strictEqual(partsIn(chat, "search")[0].state, approved ? "output-available" : "output-denied")
  assert.deepStrictEqual(linesOf(await app.history()), linesOf(chat.messages))
})

it.each([
  [
    [searching, call("p", "pay", { input: '{"euros":5}' })],
    /"search".*Two/,
    "was found without a corresponding `web_search_tool_result` block",
    "euros"
  ],
  [
    text("Lisbon.", { providerMetadata: { openai: { itemId: "m" } } }),
    /itemId/,
    "Item with id 'm' not found.",
    "Lisbon."
  ]
])("continues a chat after a postponed search or an expired item: %#", async (answer, pattern, message, kept) => {
  const model = playing([answer], refusing(pattern, 400, message))
  const chat = (
    await open([], { model, tools: { search, pay: payInto([]) }, prepareStep: ({ messages }) => ({ messages }) })
  ).useChat()
  for (const text of ["One", "Two", "Three"]) await chat.sendMessage({ text })
  assert.strictEqual(linesOf(chat.messages).at(-1), "assistant: Done.")
  assert.lengthOf(model.doStreamCalls, 4)
  assert.include(JSON.stringify(model.doStreamCalls[3]!.prompt), kept)
})

it("prints why the provider refuses, without the key, and offers no tools if it has none", async () => {
  const printed = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => printed.mockRestore())
  const errors: Array<unknown> = []
  const model = playing([], refusing(/./, 401, "wrong key sk-0123456789"))
  const chat = (
    await open([], { model, onError: ({ error }: { error: unknown }) => void errors.push(error) })
  ).useChat()
  await chat.sendMessage({ text: "Hi" })
  assert.include(printed.mock.calls.join(), "wrong key <key>")
  assert.notInclude(chat.error!.message, "wrong key")
  assert.deepStrictEqual(
    errors.map((error) => APICallError.isInstance(error)),
    [true]
  )
  assert.isUndefined(model.doStreamCalls[0]!.tools)
})
