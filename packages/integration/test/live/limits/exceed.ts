/** Exceeds each limit, and prints the refusals as JSON. `table.test.ts` runs this under a cap on memory and time. */
import { Runner, Server } from "@toolscope/cluster"
import { CodeMode } from "@toolscope/code"
import { Contract, Fanout, Plan, PlanDocument, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Gateway, McpTools } from "@toolscope/mcp"
import { Http, Isolated, Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type { Scope } from "effect/Scope"
import assert from "node:assert"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { Readable } from "node:stream"
import { json } from "node:stream/consumers"
import { makeConsole } from "toolscope/ui"
import { freePort } from "../../../../cluster/test/chaos/proxy.ts"
import { chatTrials, say, sendTwoScans } from "./chats.ts"
import { emptyObjects, megabyte, megabytes, nested, postJson, readWithStatus, type Trials } from "./inputs.ts"

const run = (trial: Effect.Effect<string, unknown, Scope>): Promise<string> => Effect.runPromise(Effect.scoped(trial))

const refusalOf = (effect: Effect.Effect<unknown, { readonly message: string }, Scope>): Promise<string> =>
  run(Effect.match(effect, { onFailure: ({ message }) => message, onSuccess: () => "accepted" }))

function* repeatForever(chunk: Buffer): Generator<Buffer> {
  for (;;) yield chunk
}

const bodies: Readonly<Record<string, () => Iterable<Buffer | string>>> = {
  bytes: () => repeatForever(megabyte),
  values: () => [emptyObjects(3_600_000)],
  levels: () => [nested(600)],
  lines: () => repeatForever(Buffer.from(`data:${megabyte.toString()}\n`)),
  comments: () => repeatForever(Buffer.from(`:${megabyte.toString()}\n\n`))
}

interface McpRequest {
  readonly id?: number
  readonly method: string
  readonly params?: { readonly name?: string }
}

const mcpResults: Readonly<Record<string, object>> = {
  initialize: { protocolVersion: "2025-11-25", capabilities: { tools: {} }, serverInfo: { name: "s", version: "1" } },
  "tools/list": {
    tools: Object.keys(bodies).map((name) => ({ name, inputSchema: { type: "object" } }))
  }
}

function* mcpAnswer(id: number, name: string): Generator<Buffer | string> {
  yield `{"jsonrpc":"2.0","id":${id},"result":{"content":[],"structuredContent":{"value":`
  yield* bodies[name]!()
  yield "}}}"
}

/** A page of a list that never ends. */
const endlessList = (page: number, descriptionLength: number): object => ({
  tools: [{ name: `t${page}`, description: "x".repeat(descriptionLength), inputSchema: { type: "object" } }],
  nextCursor: String(page)
})

/** Sends the body that the path names, or as an MCP server the one that the tool's name does. */
const service = createServer((request, response) => {
  const send = (type: string, chunks: Iterable<Buffer | string>) =>
    void Readable.from(chunks).pipe(response.writeHead(200, { "content-type": type }))
  const [path = "", descriptionLength] = request.url!.slice(1).split("?")
  if (path !== "mcp") return send("application/json", bodies[path]!())
  if (request.method !== "POST") return void response.writeHead(405).end()
  void json(request).then((message) => {
    const { id, method, params: { name = "" } = {} } = message as McpRequest
    if (id === undefined) return void response.writeHead(202).end()
    if (name === "lines" || name === "comments") return send("text/event-stream", bodies[name]!())
    if (name !== "") return send("application/json", mcpAnswer(id, name))
    const isEndless = method === "tools/list" && descriptionLength !== undefined
    const result = isEndless ? endlessList(id, Number(descriptionLength)) : mcpResults[method]
    const answer = result === undefined ? { error: { code: -32601, message: "unknown method" } } : { result }
    send("application/json", [JSON.stringify({ jsonrpc: "2.0", id, ...answer })])
  })
})
await once(service.listen(0, "127.0.0.1"), "listening")
const serviceUrl = `http://127.0.0.1:${(service.address() as AddressInfo).port}`

const call = (tool: Tool.Any) => Fanout.run(Plan.call(tool as Tool.Tool<string, {}, unknown, unknown, never>, {}))

const callHttp = (name: string) => () =>
  refusalOf(call(Http.tool("get", { contract: Contract.readOnly, request: () => ({ url: `${serviceUrl}/${name}` }) })))

const callMcp = (name: string) => () =>
  refusalOf(
    Effect.flatMap(McpTools.connect({ mcpServers: { s: { url: `${serviceUrl}/mcp` } } }), (tools) =>
      call(tools.find((tool) => tool.name.endsWith(name))!)
    )
  )

const listMcp = (descriptionLength: number) => () =>
  refusalOf(McpTools.connect({ mcpServers: { s: { url: `${serviceUrl}/mcp?${descriptionLength}` } } }))

const askConsole = (): Promise<string> =>
  run(
    Effect.flatMap(SqliteLog.make(":memory:"), (log) => {
      const { fetch } = makeConsole({ log, user: () => "ada" })
      const request = postJson("http://localhost/", megabytes(5), { "x-toolscope-console": "1" })
      return Effect.promise(() => readWithStatus(413, fetch(request)))
    })
  )

const callIsolated = async (): Promise<string> => {
  const folder = mkdtempSync(`${tmpdir()}/limits-`)
  const module = `${folder}/large.mjs`
  writeFileSync(module, 'export const large = () => "x".repeat(70e6)')
  const Large = Isolated.tool("large", { module, export: "large", contract: Contract.readOnly })
  return refusalOf(call(Large)).finally(() => rmSync(folder, { recursive: true }))
}

const flood = "yes | head -c 20000000"

const countShellOutput = (): Promise<string> =>
  run(Effect.map(Fanout.call(Shell.tool("shell"), { command: flood }), ({ output }) => String(output.length)))

const countShellStream = (): Promise<string> => {
  const handler = () => Effect.map(Effect.orDie(Shell.run(flood)), ({ stdout }) => String(stdout.length))
  return run(Fanout.call(Tool.make("flood", { contract: Contract.command(), handler })))
}

const parsePlan = (plan: () => string) => () => refusalOf(PlanDocument.parse(`{"toolscope":1,"plan":${plan()}}`, []))

const askGateway = (chunks: ReadonlyArray<Buffer | string>): Promise<string> =>
  run(
    Effect.flatMap(Gateway.serveHttp({ tools: [] }), ({ fetch }) =>
      Effect.promise(() => readWithStatus(413, fetch(postJson("http://localhost/mcp", chunks))))
    )
  )

const askServer = async (params: string): Promise<string> => {
  const port = await freePort()
  const token = "a-token-of-this-test-that-is-long-enough"
  const server = Server.layer({ port, tools: [], tokens: [["test", Redacted.make(token)]] })
  const request = async () => {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
    const body = `{"document":{"toolscope":1,"plan":{"call":"a","params":${params}}}}`
    return (await fetch(`http://127.0.0.1:${port}/v1/sessions/s/run`, { method: "POST", headers, body })).text()
  }
  return run(Effect.andThen(Layer.build(Layer.provide(server, Runner.sqlite(":memory:"))), Effect.promise(request)))
}

const runCode = (code: string) => () => refusalOf(Fanout.run(Plan.call(CodeMode.tool([]), { code })))

const countCallsAtOnce = async (): Promise<string> => {
  let running = 0
  let most = 0
  const read = Effect.promise(async () => {
    most = Math.max(most, ++running)
    await new Promise(setImmediate)
    running--
  })
  await Effect.runPromise(Fanout.run(Plan.all(Array.from({ length: 50 }, () => Plan.effect(read, Contract.readOnly)))))
  return String(most)
}

const trials: Trials = {
  ...chatTrials,
  "a plan document": [
    parsePlan(() => " ".repeat(34_000_000)),
    parsePlan(() => emptyObjects(3_600_000)),
    parsePlan(() => nested(3_000)),
    parsePlan(() => `{"all":[${'{"call":"a"},'.repeat(100_001)}]}`),
    parsePlan(() => `{"all":${emptyObjects(600_002)}}`)
  ],
  "an answer to `Http.tool`": [callHttp("bytes"), callHttp("values"), callHttp("levels")],
  "an MCP server's answer": [callMcp("bytes"), callMcp("values"), callMcp("levels")],
  "an MCP server's stream": [callMcp("lines"), callMcp("comments")],
  "an MCP server's list of tools, resources or prompts": [listMcp(1), listMcp(4e6)],
  "a request to the console": [askConsole],
  "a result of `Isolated.tool`": [callIsolated],
  "the output of `Shell.tool`": [countShellOutput],
  "a stream of `Shell.run`": [countShellStream],
  "a message to the gateway": [() => askGateway(megabytes(17)), () => askGateway([emptyObjects(1_100_000)])],
  "a request to `toolscope serve`": [() => askServer(`"${megabyte.toString()}"`), () => askServer(nested(600))],
  "a program of code mode": [
    runCode(`return 1 // ${"x".repeat(100_000)}`),
    runCode('const kept = []; for (;;) kept.push("x".repeat(1e6) + kept.length, new ArrayBuffer(8e6))'),
    runCode('return "x".repeat(2e6)')
  ],
  "a fan-out": [countCallsAtOnce]
}

for (const reply of await sendTwoScans()) assert.match(reply, /Read \d+ characters/)
const refusalsByInput: Record<string, Array<string>> = {}
for (const [input, trialsOfInput] of Object.entries(trials))
  for (const trial of trialsOfInput) (refusalsByInput[input] ??= []).push((await trial()).slice(-2_000))
assert.match(await say("Hello"), /Read \d+ characters/)
process.stdout.write(`\n${JSON.stringify(refusalsByInput)}\n`, () => process.exit(0))
