/**
 * `npm run outside mcp:servers`: runs eight real servers through the client and the gateway, with hosts of both generations of the SDK and the command line of the
 * MCP inspector, and kills a busy gateway at twenty random moments. Exit 1 if a server cannot be used or is left behind. Only Linux can tell which processes
 * are left.
 */
import { Client as Newer } from "@modelcontextprotocol/client"
import { StdioClientTransport as NewerStdio } from "@modelcontextprotocol/client/stdio"
import { Client as Older } from "@modelcontextprotocol/sdk/client/index.js"
import { StdioClientTransport as OlderStdio } from "@modelcontextprotocol/sdk/client/stdio.js"
import { Fanout, PlanDocument } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import assert from "node:assert"
import { execFile } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { createRequire } from "node:module"
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { here, install } from "./install.ts"

const kills = 20
install()

const folder = mkdtempSync(join(tmpdir(), "toolscope-servers-"))

/** Stands in for the web services behind three servers, and never answers a request for "slow". */
const service = createServer((request, response) => {
  if (!request.url!.includes("slow")) response.setHeader("content-type", "application/json").end("[]")
})
await once(service.listen(0, "127.0.0.1").unref(), "listening")
const api = `http://127.0.0.1:${(service.address() as AddressInfo).port}`

/** `reads`: the tools that the plan calls. None of them changes anything here. */
const server = (bin: string, reads: ReadonlyArray<string>, args: ReadonlyArray<string> = [], env: object = {}) => ({
  command: join(here, "node_modules/.bin", bin),
  args,
  env,
  toolscope: { tools: Object.fromEntries(reads.map((name) => [name, "readOnly"])) }
})
const supabase = ["--access-token", "sbp_none", "--features", "database,development", "--api-url", api]
const json = {
  mcpServers: {
    everything: server("mcp-server-everything", ["echo", "trigger-long-running-operation"], ["stdio"]),
    files: server("mcp-server-filesystem", ["list_directory"], [folder]),
    memory: server("mcp-server-memory", ["read_graph"], [], { MEMORY_FILE_PATH: join(folder, "memory.jsonl") }),
    thinking: server("mcp-server-sequential-thinking", ["sequentialthinking"]),
    notion: server("notion-mcp-server", ["API-get-user"], [], { NOTION_TOKEN: "ntn_none", BASE_URL: api }),
    browser: server("playwright-mcp", ["browser_close"], ["--headless"]),
    supabase: server("mcp-server-supabase", ["list_migrations"], supabase),
    docs: server("context7-mcp", ["query-docs"], [], { CONTEXT7_API_URL: api })
  }
}
const names = Object.keys(json.mcpServers)
const config = join(folder, "mcp.json")
writeFileSync(config, JSON.stringify(json))

const slow = { call: "everything__trigger-long-running-operation", params: { duration: 60, steps: 60 } }
const thought = { thought: "hello", thoughtNumber: 1, totalThoughts: 1, nextThoughtNeeded: false }
const webCalls = (word: string) => [
  { id: `${word}User`, call: "notion__API-get-user", params: { user_id: word } },
  { id: `${word}Migrations`, call: "supabase__list_migrations", params: { project_id: word } },
  { id: `${word}Docs`, call: "docs__query-docs", params: { libraryId: "/a/b", query: word } }
]
/** Every server has to answer one call. The four slow calls are then stopped in the middle. */
const plan = {
  quorum: 8,
  of: [
    // first, so that they have started before the quorum is reached
    { id: "slow", ...slow },
    ...webCalls("slow"),
    { id: "echo", call: "everything__echo", params: { message: "hello" } },
    { id: "list", call: "files__list_directory", params: { path: folder } },
    { id: "graph", call: "memory__read_graph" },
    { id: "think", call: "thinking__sequentialthinking", params: thought },
    // answers with an error if no browser is installed
    { id: "close", settled: { call: "browser__browser_close" } },
    ...webCalls("quick")
  ]
}
const succeeded = /The plan succeeded(?:.*cancelled without an effect){4}/

/** The processes of the servers that still run. */
const left = (): ReadonlyArray<string> =>
  readdirSync("/proc").filter((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(join(here, "node_modules"))
    } catch {
      return false
    }
  })

/** Returns the milliseconds until no server runs any more. */
const ended = async (): Promise<number> => {
  const from = performance.now()
  while (left().length > 0) {
    assert.ok(performance.now() - from < 10_000, `left behind: ${left().join(", ")}`)
    await sleep(10)
  }
  return Math.round(performance.now() - from)
}

const check = (how: string, tools: ReadonlyArray<string>) => {
  for (const name of names)
    assert.ok(
      tools.some((tool) => tool.startsWith(`${name}__`)),
      `${how}: no tools of ${name}`
    )
}

await Effect.gen(function* () {
  const tools = yield* McpTools.connect(yield* Config.decode(json))
  check(
    "client",
    tools.map(({ name }) => name)
  )
  const decoded = yield* PlanDocument.decode({ toolscope: 1, plan }, tools)
  const report = yield* (yield* Fanout.start(decoded.plan, decoded.settings)).report
  assert.deepStrictEqual(
    [report.status, ...report.calls.slice(0, 4).map(({ outcome }) => outcome._tag)],
    ["succeeded", "Cancelled", "Cancelled", "Cancelled", "Cancelled"],
    JSON.stringify(report.calls.map(({ outcome }) => outcome))
  )
  console.log(
    `client: ${tools.length} tools of ${names.length} servers; each answered, and four slow calls were stopped`
  )
}).pipe(Effect.scoped, Effect.runPromise)
console.log(`client: no server left after ${await ended()} ms`)

const bin = fileURLToPath(new URL("../../cli/src/bin.ts", import.meta.url))
const gateway = {
  command: process.execPath,
  args: ["--conditions=@toolscope/source", bin, "mcp", "--mcp", config],
  stderr: "ignore" as const
}
const info = { name: "host", version: "1" }
const older = async () => {
  const host = new Older(info)
  const transport = new OlderStdio(gateway)
  await host.connect(transport)
  return { host, transport }
}
const newer = async () => {
  const host = new Newer(info, { versionNegotiation: { mode: "auto" } })
  const transport = new NewerStdio(gateway)
  await host.connect(transport)
  return { host, transport }
}

/** The first list may come before the slowest server is ready. */
const listed = async (host: { listTools: () => Promise<{ tools: ReadonlyArray<{ name: string }> }> }) => {
  for (let tries = 0; ; tries++) {
    const tools = (await host.listTools()).tools.map(({ name }) => name)
    if (tries === 60 || names.every((name) => tools.some((tool) => tool.startsWith(`${name}__`)))) return tools
    await sleep(1_000)
  }
}

for (const [how, connect] of Object.entries({ "host of the first SDK": older, "host of the second SDK": newer })) {
  const { host } = await connect()
  check(how, await listed(host))
  const { resources } = await host.listResources()
  assert.ok(resources.length > 0, `${how}: no resources`)
  const { prompts } = await host.listPrompts()
  assert.ok(
    prompts.some(({ name }) => name === "everything__simple-prompt"),
    `${how}: ${JSON.stringify(prompts)}`
  )
  const result = await host.callTool({ name: "fanout", arguments: { plan } })
  assert.match(JSON.stringify(result.content), succeeded)
  void host.callTool({ name: slow.call, arguments: slow.params }).catch(() => {})
  await sleep(100)
  await host.close()
  console.log(`${how}: listed, called and stopped; no server left after ${await ended()} ms`)
}

const bins = createRequire(new URL("../../cli/package.json", import.meta.url))
// it looks for its own package.json from the folder in which it is started
const inspector = join(dirname(bins.resolve("@modelcontextprotocol/inspector-cli/package.json")), "build")
const inspect = async (...args: ReadonlyArray<string>) => {
  const how = ["cli.js", "--cli", gateway.command, ...gateway.args, ...args]
  const { stderr, stdout } = await promisify(execFile)(process.execPath, how, {
    cwd: inspector,
    encoding: "utf8",
    maxBuffer: 2 ** 26
  })
  assert.match(stdout, /^\{/m, stderr)
  return JSON.parse(stdout.slice(stdout.search(/^\{/m))) as {
    readonly tools: ReadonlyArray<{ readonly name: string; readonly description: string }>
    readonly content: unknown
  }
}
const { tools } = await inspect("--method", "tools/list")
for (const name of names) {
  // a slow server is named in the description of fanout until its tools have come
  const isListed = tools.some((tool) => tool.name.startsWith(`${name}__`))
  assert.ok(
    isListed || tools.at(-1)!.description.includes(`"${name}" is still starting`),
    `inspector: nothing of ${name}`
  )
}
const called = await inspect(
  "--method",
  "tools/call",
  "--tool-name",
  "fanout",
  "--tool-arg",
  `plan=${JSON.stringify(plan)}`
)
assert.match(JSON.stringify(called.content), succeeded)
console.log(`inspector: listed ${tools.length} tools, and ran the plan; no server left after ${await ended()} ms`)

const times: Array<number> = []
for (let i = 0; i < kills; i++) {
  const { host, transport } = await (i % 2 === 0 ? older() : newer())
  host.onerror = () => {}
  for (const name of ["fanout", slow.call]) {
    void host.callTool({ name, arguments: name === "fanout" ? { plan } : slow.params }).catch(() => {})
  }
  await sleep(Math.random() * 5_000)
  process.kill(transport.pid!, "SIGKILL")
  times.push(await ended())
}
console.log(`gateway killed at ${kills} random moments: no server left after ${Math.max(...times)} ms at most`)
