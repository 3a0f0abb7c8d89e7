/**
 * The things that a real route does around the model: edits, attachments, choices per user, titles, imports and reloads.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { AsyncLocalStorage } from "node:async_hooks"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { assert, expect, it, onTestFinished, vi } from "vitest"
import * as z from "zod"
import { clientsOf, fileOfLog, linesOf, type Messages, open, partsIn, payInto, scripted, until } from "./chats.ts"

const said = (text: string, ...more: Array<object>) => ({
  id: "m",
  role: "user",
  parts: [{ type: "text", text }, ...more]
})
const file = (data: string, mediaType = "text/html") => ({
  type: "file",
  mediaType,
  url: `data:${mediaType};base64,${data}`
})

const request = (method: string, path: string, headers: object, body?: object) =>
  new Request(`http://localhost/api/chat${path}`, {
    method,
    headers: { user: "ada", ...headers },
    ...(body && { body: JSON.stringify(body) })
  })

it.each([{}, { trigger: "regenerate-message" }])(
  "takes a known message with another content for an edit: %j",
  async (how) => {
    const app = await open([])
    const send = async (message: object, more?: object) => (await app.post("", { id: "7", message, ...more })).text()
    await send(said("Send 500", file("QQ==")))
    await send(said("Send 500", file("Qg==")), how)
    assert.include(app.read(), "Qg==")
    await send(said("Send 60"), how)
    assert.include(await send(said("Send 500", file("QQ=="))), "an edit has replaced this text")
    assert.notInclude(app.read(), "500")
    assert.deepStrictEqual(linesOf(await app.history()), ["user: Send 60", "assistant: Done."])
  }
)

it("keeps a message as it came, and serves its file to the owner only, never as a page", async () => {
  const app = await open([])
  const message = { ...said("Read", file(btoa("<script>")), { type: "data-ticket", data: 1 }), metadata: { at: 1 } }
  await (await app.post("", { id: "7", message })).text()
  await app.useChat({ messages: await app.history() }).regenerate()
  assert.deepStrictEqual<unknown>((await app.chats.messages("7"))[0], message)
  await expect(app.chats.messages("7", { owner: "bob" })).rejects.toThrow("does not belong")
  const path = ((await app.history())[0]!.parts[1] as any).url.replace("/api/chat", "")
  const served = await app.get(path)
  assert.strictEqual(await served.text(), "<script>")
  assert.strictEqual(served.headers.get("content-type"), "application/octet-stream")
  assert.include(served.headers.get("content-security-policy"), "sandbox")
  for (const [user, status] of [
    ["ada", 304],
    ["bob", 404]
  ])
    assert.strictEqual(
      (await app.chats.fetch(request("GET", path, { user, "if-none-match": served.headers.get("etag") }))).status,
      status
    )
  for (const refused of [app.get(path, "bob"), app.get(`${path}1`)]) assert.strictEqual((await refused).status, 404)
})

it("refuses an address in place of data, oversized extras, and a stop from another site", async () => {
  const app = await open([], { limits: { message: 200 }, body: (fields) => fields })
  const [long, address] = ["x".repeat(200), "s3://bucket.invalid/a"]
  const content = [{ type: "image", source: { type: "data", value: address, mimeType: "image/png" } }]
  const responses = await Promise.all([
    app.post("", { id: "7", message: said("Hi", file(address)) }),
    app.post("/ag-ui", {
      threadId: "7",
      runId: "r",
      tools: [],
      context: [],
      messages: [{ id: "m", role: "user", content }]
    }),
    app.post("", { id: "7", message: said("Hi"), long }),
    app.post("", { id: "7", message: { ...said("Hi"), metadata: long } }),
    app.post("", { id: "7", message: said("Hi", { type: "data-a", data: long }) }),
    ...[{ "sec-fetch-site": "cross-site" }, { origin: "https://other.invalid" }, { origin: "http://localhost" }].map(
      (headers) => app.chats.fetch(request("POST", "/7/stop", headers))
    )
  ])
  assert.deepStrictEqual(
    responses.map(({ status }) => status),
    [400, 400, 413, 413, 413, 403, 403, 204]
  )
})

const server = `require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { id, method, params } = JSON.parse(line)
  const result = method === "initialize"
    ? { protocolVersion: params.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: "own", version: "1" } }
    : { tools: [{ name: "of_" + process.env.TOKEN.slice(-3), inputSchema: { type: "object" } }] }
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, result }))
})`

it(
  "chooses the model, the instructions and the servers by user and body, and stores no credentials",
  { timeout: 120_000 },
  async () => {
    const [log, models] = [
      fileOfLog(),
      { small: scripted([]), large: scripted([[{ call: "pay", input: { euros: 5 } }]]) }
    ]
    const chats = await createChats({
      log,
      tools: { pay: payInto([]) },
      user: () => ({ id: "ada" }),
      body: ({ size }) => size ?? Promise.reject(new Response("choose a size", { status: 422 })),
      model: async ({ body }) => [{ model: models[body as "small"], headers: { key: "s3cret" } }],
      instructions: ({ body }) => `Be ${body as string}`,
      mcp: ({ userId }) => ({
        mcpServers: { own: { command: process.execPath, args: ["-e", server], env: { TOKEN: `s3cret-${userId}` } } }
      })
    })
    onTestFinished(chats.close)
    await chats.import("7", [said("Old")] as Messages, { owner: "ada" })
    const chat = clientsOf(chats.fetch).useChat()
    await chat.sendMessage({ text: "Hi" }, { body: { size: "unknown" } })
    assert.include(chat.error!.message, "The model has failed")
    await chat.sendMessage({ text: "Hi" })
    assert.include(chat.error!.message, "choose a size")
    for (const size of ["small", "large"]) await chat.sendMessage({ text: "Hi" }, { body: { size, key: "s3cret" } })
    await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[0].approval.id, approved: true })
    await until(() => models.large.doStreamCalls.length === 2 && chat.status === "ready")
    for (const [size, { doStreamCalls }] of Object.entries(models))
      for (const word of [`Be ${size}`, "own__of_ada", "s3cret"])
        assert.include(JSON.stringify(doStreamCalls.at(-1)), word)
    await chats.close()
    assert.notInclude(readFileSync(log, "latin1"), "s3cret")
  }
)

it("makes a title once, and lets only the owner rename and delete", async () => {
  const app = await open([], { title: async ({ text }) => `About ${text}` })
  const titles = async () => ((await (await app.get("")).json()) as Array<{ title: string }>).map(({ title }) => title)
  const chat = app.useChat()
  for (const text of ["soup", "bread"]) await chat.sendMessage({ text })
  for (const [method, user, left] of [
    ["PATCH", "bob", ["About soup"]],
    ["PATCH", "ada", ["Lunch"]],
    ["DELETE", "bob", ["Lunch"]],
    ["DELETE", "ada", []]
  ] as const) {
    const { status } = await app.chats.fetch(
      request(method, "/7", { user, "content-type": "application/json" }, { title: "Lunch" })
    )
    assert.deepStrictEqual([status, await titles()], [user === "ada" ? 204 : 404, [...left]])
  }
})

it("imports a chat, runs none of its calls, and continues it", async () => {
  const paid: Array<number> = []
  const options = { log: fileOfLog(), tools: { pay: payInto(paid, false) } }
  const pay = { type: "tool-pay", input: { euros: 5 } }
  const messages = [
    { ...said("Welcome"), id: "w", role: "assistant" },
    said("Pay", file("QQ==")),
    {
      id: "a",
      role: "assistant",
      metadata: { at: 1 },
      parts: [{ ...pay, toolCallId: "1", state: "output-available", output: "receipt" }]
    },
    { ...said("Again"), id: "n" },
    {
      id: "b",
      role: "assistant",
      parts: [{ ...pay, toolCallId: "2", state: "approval-responded", approval: { id: "q", approved: true } }]
    }
  ] as Messages
  const first = await open([], options)
  for (const some of [messages.slice(0, 3), messages, messages]) await first.chats.import("7", some, { owner: "ada" })
  await expect(first.chats.import("7", [...messages, messages[0]!], { owner: "ada" })).rejects.toThrow(
    "has other messages"
  )
  await expect(first.chats.import("7", messages, { owner: "bob" })).rejects.toThrow("does not belong")
  assert.strictEqual((await first.post("", { id: "7", messages })).status, 409)
  await first.chats.close()

  const app = await open([], options)
  const read = await app.chats.messages("7")
  assert.deepStrictEqual(read.slice(0, 4), messages.slice(0, 4))
  assert.strictEqual(partsIn({ messages: read }, "pay")[1].state, "output-error")
  const chat = app.useChat({ messages: read })
  await chat.sendMessage({ text: "And?" })
  assert.match(app.read(), /Welcome.*QQ==.*receipt.*Again.*may have happened.*And\?/)
  await chat.regenerate({ messageId: "b" })
  assert.deepStrictEqual(linesOf((await app.history()).slice(3)), ["user: Again", "assistant: Done."])
  assert.deepStrictEqual([paid, first.model.doStreamCalls.length, app.model.doStreamCalls.length], [[], 0, 2])
})

it("gives a call the AsyncLocalStorage of its own request, or none", async () => {
  const [tenant, seen] = [new AsyncLocalStorage<string>(), [] as Array<string | undefined>]
  const look = tool({
    inputSchema: z.object({}),
    execute: async (_, { abortSignal }) =>
      seen.push(tenant.getStore()) > 1 || once(abortSignal!, "abort").then(() => abortSignal!.throwIfAborted())
  })
  const options = { log: fileOfLog(), tools: { look }, contracts: { look: "readOnly" }, drain: 10 } as const
  const first = await tenant.run("eve", () => open([[{ call: "look" }]], options))
  void tenant.run("ada", () => first.useChat().sendMessage({ text: "Look" }))
  await until(() => seen.length === 1)
  await first.chats.close()
  await tenant.run("bob", () => open([], options))
  await until(() => seen.length === 2)
  assert.deepStrictEqual(seen, ["ada", undefined])
})

it("replaces only the service of the same module at a reload in development", async () => {
  vi.stubEnv("NODE_ENV", "development")
  onTestFinished(() => void vi.unstubAllEnvs())
  const log = fileOfLog()
  const other = await createChats({ log, model: scripted([]), user: () => undefined })
  const old = await open([["Old."]], { log })
  await open([["New."]], { log })
  assert.strictEqual((await other.fetch(request("GET", "", {}))).status, 401)
  await other.close()
  const chat = old.useChat()
  await chat.sendMessage({ text: "Hi" })
  assert.strictEqual(linesOf(chat.messages)[1], "assistant: New.")
})

it.each(["model", "instructions"])(
  "retries an imported message with another body after %s has thrown",
  async (name) => {
    const value = name === "model" ? scripted([]) : "Be brief"
    const app = await open([], {
      body: ({ good }) => good,
      [name]: ({ body }: any) => (body ? value : assert.fail("no key"))
    })
    await app.chats.import("7", [said("Old")] as Messages, { owner: "ada" })
    const send = async (more: object) => (await app.post("", { id: "7", message: said("Old"), ...more })).text()
    assert.include(await send({ good: true, trigger: "regenerate-message" }), "Done.")
    const message = { ...said("New"), id: "n" }
    assert.include(await send({ message, good: false }), '"error"')
    assert.include(await send({ message, good: true }), "Done.")
  }
)

it("shows body every new message of an AG-UI run", async () => {
  const app = await open([], { body: (_, __, message) => assert.notInclude(JSON.stringify(message), "forbidden") })
  const messages = ["forbidden", "Hi"].map((content) => ({ id: content, role: "user", content }))
  assert.strictEqual(
    (await app.post("/ag-ui", { threadId: "7", runId: "r", tools: [], context: [], messages })).status,
    400
  )
})

it("imports its own messages as a copy", async () => {
  const list = tool({
    inputSchema: z.object({}),
    execute: () => ["a", "b"],
    toModelOutput: ({ output }) => ({ type: "text", value: output.join("+") })
  })
  const app = await open([[{ call: "list" }]], { tools: { list } })
  await app.useChat().sendMessage({ text: "List" })
  await app.chats.import("8", await app.chats.messages("7"), { owner: "ada" })
  await app.useChat({ id: "8" }).sendMessage({ text: "More" })
  assert.match(app.read(), /"role":"tool".*a\+b.*More/)
})
