/**
 * The parts that `createChats` adds to the routes: the tools of the AI SDK, its options, and its start and end.
 */
import { createChats, currentChat } from "@toolscope/ai-sdk/chat"
import { contract, tool as promiseTool } from "@toolscope/promise"
import { tool } from "ai"
import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { assert, expect, it, onTestFinished, vi } from "vitest"
import * as z from "zod"
import { fileOfLog, gate, linesOf, open, partsIn, payInto, scripted, until } from "./chats.ts"

const image = (data: string) => ({ type: "file", mediaType: "image/png", data: { type: "data", data } }) as const
const none = z.object({})

it("tells tools, rules, the list of tools and the instructions which user they serve", async () => {
  const seen: Array<unknown> = []
  const rule = { needsApproval: (_: unknown, { context }: any) => (seen.push(context), false) }
  const who = tool({ inputSchema: none, ...rule, execute: (_, { context }) => void seen.push(context) })
  const me = promiseTool({ name: "me", contract: contract.readOnly, execute: () => void seen.push(currentChat()) })
  const app = await open([[{ call: "who" }, { call: "me" }]], {
    tools: { who, me, admin: who },
    offer: (name, { userId }) => name !== "admin" || userId === "root",
    instructions: async ({ plan, userId }) => `Serve ${userId} on ${plan as string}`
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Who?" })
  assert.deepStrictEqual(linesOf(chat.messages).slice(1, 3), [
    "tool-who output-available null",
    "tool-me output-available null"
  ])
  assert.isAtLeast(seen.length, 3)
  for (const context of seen) assert.deepStrictEqual(context, { plan: "gold", chatId: "7", userId: "ada" })
  assert.include(app.read(), "Serve ada on gold")
  assert.notInclude(
    app.model.doStreamCalls[0]!.tools!.map(({ name }) => name),
    "admin"
  )
})

it("refuses a call of a background tool that is not offered to this user", async () => {
  const paid: Array<number> = []
  const app = await open([[{ call: "pay", input: { euros: 5 } }]], {
    tools: { pay: payInto(paid, false) },
    settings: { pay: { background: true } },
    offer: () => false
  })
  await app.useChat().sendMessage({ text: "Pay" })
  await until(() => app.read().includes("this user may not use the tool"))
  assert.deepStrictEqual(paid, [])
})

it("asks only where an asynchronous needsApproval says so, or fails", async () => {
  const paid: Array<number> = []
  const rule = async ({ euros }: { euros: number }) => (euros === 0 ? assert.fail("no rule") : euros > 100)
  const app = await open([[5, 500, 0].map((euros) => ({ call: "pay", input: { euros } }))], {
    tools: { pay: payInto(paid, rule) }
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Pay" })
  assert.deepStrictEqual(
    partsIn(chat, "pay").map(({ state }) => state),
    ["output-available", "approval-requested", "approval-requested"]
  )
  assert.deepStrictEqual(paid, [5])
})

it("keeps the verdict of an asynchronous needsApproval for a call in the background", async () => {
  const paid: Array<number> = []
  const app = await open([[{ call: "pay", input: { euros: 5 } }]], {
    tools: { pay: payInto(paid, async () => false) },
    settings: { pay: { approver: "reviewer" } }
  })
  await app.useChat().sendMessage({ text: "Pay" })
  await until(() => paid.length === 1)
})

it("honours toModelOutput, streaming tools, and the transforms of a schema", async () => {
  const tools = {
    user: tool({
      inputSchema: none,
      execute: () => ({ name: "Ada", hash: "s3cret" }),
      toModelOutput: ({ output }) => ({ type: "json", value: { name: output.name } })
    }),
    photo: tool({
      inputSchema: none,
      execute: () => "aGFsbG8=",
      toModelOutput: ({ output: data }) => ({
        type: "content",
        value: [image(data)]
      })
    }),
    count: tool({
      inputSchema: z.object({ day: z.string().transform((text) => new Date(text)) }),
      async *execute({ day }) {
        yield { at: day, year: 0 }
        yield { at: day, year: day.getUTCFullYear() }
      }
    })
  }
  const app = await open([[{ call: "user" }, { call: "photo" }, { call: "count", input: { day: "2020-02-02" } }]], {
    tools
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Go" })
  assert.deepStrictEqual(
    Object.keys(tools).map((name) => partsIn(chat, name)[0].output),
    ['{"name":"Ada"}', "[a file: image/png]", { at: "2020-02-02T00:00:00.000Z", year: 2020 }]
  )
  assert.notInclude(app.read(), "s3cret")
  assert.include(app.read(), "aGFsbG8=")
})

it("offers the tools of MCP servers", { timeout: 120_000 }, async () => {
  const server = fileURLToPath(import.meta.resolve("@modelcontextprotocol/server-filesystem/dist/index.js"))
  const mcp = {
    mcpServers: {
      files: { command: process.execPath, args: [server, import.meta.dirname], toolscope: { trust: true } }
    }
  }
  const app = await open([[{ call: "files__list_directory", input: { path: import.meta.dirname } }]], { mcp })
  await app.useChat().sendMessage({ text: "List" })
  assert.include(app.read(), "createChats.test.ts")
})

it("hands a running answer and an approval over to the next start", async () => {
  const [log, paid] = [fileOfLog(), [] as Array<number>]
  const options = { log, tools: { pay: payInto(paid) } }
  const first = await open([["Old ", gate()]], options)
  const left = first.useChat()
  void left.sendMessage({ text: "Pay" })
  await until(() => linesOf(left.messages).includes("assistant: Old "))
  await first.chats.close()
  await until(() => left.error?.message === "The server is restarting.")
  assert.strictEqual((await first.get("/7/messages")).status, 503)

  const second = await open([["New.", { call: "pay", input: { euros: 5 } }]], options)
  const resumed = second.useChat({ messages: left.messages })
  await resumed.resumeStream()
  await second.chats.close()

  const chat = (await open([], options)).useChat({ messages: resumed.messages })
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[0].approval.id, approved: true })
  await until(() => linesOf(chat.messages).includes("assistant: Done."))
  assert.deepStrictEqual(linesOf(chat.messages), [
    "user: Pay",
    "assistant: New.",
    'tool-pay output-available "paid 5"',
    "assistant: Done."
  ])
  assert.deepStrictEqual(paid, [5])
})

it("ends the stream of a chat that is deleted", async () => {
  const app = await open([["One ", gate()]])
  const chat = app.useChat()
  const sent = chat.sendMessage({ text: "Hi" })
  await until(() => chat.status === "streaming")
  await app.chats.delete("7")
  await sent
  assert.strictEqual((await app.post("", app.posts[0])).status, 404)
})

it("starts nothing during next build", async () => {
  vi.stubEnv("NEXT_PHASE", "phase-production-build")
  onTestFinished(() => void vi.unstubAllEnvs())
  const log = fileOfLog()
  const app = await open([], { log })
  assert.isFalse(existsSync(log))
  assert.deepStrictEqual(await app.history(), [])
})

it("gives 500 for a user without an id, who would otherwise reach every chat", async () => {
  const app = await open([], { user: () => ({}) as never })
  assert.strictEqual((await app.get("/7/messages")).status, 500)
})

const pay = payInto([], false)
it.each(
  [
    [{ user: "ada" }, "user must be a function"],
    [{ log: undefined }, "log is required"],
    [{ model: "openai/gpt-5" }, "model must be a model of the AI SDK"],
    [{ sytem: "Be nice" }, 'unknown option "sytem"'],
    [{ abortSignal: AbortSignal.abort() }, "an answer outlives its request"],
    [{ stopWhen: 5 }, "stopWhen must be a function"],
    [{ tools: { pay }, contracts: { py: "readOnly" } }, 'unknown tool in contracts "py"'],
    [{ tools: { pay }, settings: { pay: { approver: "reviewer" } } }, "give it needsApproval"],
    [{ tools: { pay: promiseTool({ name: "py", contract: contract.readOnly, execute: () => 1 }) } }, "use one name"],
    [{ log: "postgres://db/chats", cluster: {} }, "pass cluster"],
    [{ log: "mysql://db/chats" }, "log must be the name of a file"],
    [{ maxTurns: 0 }, "maxTurns"]
  ].map(([wrong, words]) => [words as string, wrong as object] as const)
)("refuses options with the words: %s", async (words, wrong) => {
  const options = { model: scripted([]), log: ":memory:", user: () => undefined, ...wrong }
  await expect(createChats(options as never)).rejects.toThrow(words)
})
