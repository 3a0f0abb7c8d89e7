/**
 * The manual's lines for Bun install the packages. They then run on Bun and in Workers, and on other SQL drivers.
 */
import { assert, beforeAll, describe, it, vi } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { startPostgres } from "../../../../durable/test/postgres.ts"
import { startNetwork } from "../../../../proof/outside/once/network.ts"
import { pages } from "../../manual/programs.ts"
import { installPrograms } from "../../install/platforms.ts"
import { succeed, write } from "../../install/project.ts"
import { newProject, packInto } from "../../install/ways.ts"

const cwd = newProject()
let folder: string
const sh = (commands: string) =>
  succeed("sh", ["-ec", `PATH='${folder}':$PATH DO_NOT_TRACK=1; export DO_NOT_TRACK; exec 2>&1; ${commands}`], cwd)

beforeAll(async () => {
  folder = dirname((await installPrograms())("bun"))
  const { bun, bunOverrides } = await packInto(cwd)
  write(cwd, [
    ["package.json", `{ "type": "module", ${bunOverrides} }`],
    ["shop.mjs", shop]
  ])
  const drivers = ["pg", "sqlite-bun", "sqlite-do", "libsql", "d1"].map((name) => `@effect/sql-${name}@~4.2.3`)
  await sh(`${bun} effect@~4.2.3; bun add zod ai@7 ${drivers.join(" ")}`)
}, 900_000)

/** Pays one order inside a transaction that is rolled back, and then 40 orders, each twice at once. */
const shop = `
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { SqlLog } from "@toolscope/durable"
import { Cause, Effect, Layer, Schema } from "effect"
import { SqlClient } from "effect/sql/SqlClient"

export const logOn = (client) => Layer.provideMerge(Layer.effect(Log.Current, SqlLog.make()), client)
export const shopOn = (client) => Effect.gen(function* () {
  let charges = 0
  const Pay = Tool.make("pay", { parameters: Schema.Struct({ order: Schema.Int }), contract: Contract.once(["order"]), handler: () => Effect.sync(() => ++charges) })
  const pay = (order) => Session.resumable(Fanout.call(Pay, { order }), crypto.randomUUID())
  console.log(yield* Session.resumable(Fanout.call(Tool.make("mail", { contract: Contract.request(), handler: () => Effect.succeed("mailed") })), "mail"))
  yield* Effect.all(Array.from({ length: 80 }, (_, i) => pay(i % 40)), { concurrency: "unbounded" })
  yield* Effect.exit((yield* SqlClient).withTransaction(Effect.andThen(pay(40), Effect.fail("rolled back"))))
  yield* pay(40)
  return charges + " charges"
}).pipe(Effect.provide(logOn(client)), Effect.catchCause((cause) => Effect.succeed(Cause.pretty(cause))), Effect.runPromise)`

const onClient = (runtime: string, driver: string, layer: string) => {
  const imports = `import * as Driver from "@effect/sql-${driver}"; import { shopOn } from "./shop.mjs"`
  write(cwd, [["client.mjs", `${imports}; console.log(await shopOn(Driver.${layer}))`]])
  return sh(`${runtime} client.mjs`)
}

describe("on Bun", () => {
  const plain = (text: string) => text.replaceAll(/["',\s]/g, "")

  it.each(pages.filter(({ name }) => name.startsWith("README")))("$name runs", async ({ code, prints }) => {
    write(cwd, [["example.ts", code]])
    const printed = plain(await sh("bun --no-install example.ts"))
    assert.include(printed, plain(prints![0]!))
  })

  it("a sweep under bun test finds a leak, and passes its repair", async () => {
    const code = `
      import { Sweep } from "@toolscope/testing"
      import { expect, test } from "bun:test"
      import { Effect } from "effect"
      const passes = (finish) => Effect.runPromise(Effect.isSuccess(Sweep.everyRace({
        setup: Effect.sync(() => ({ open: 0 })),
        actors: (pool) => ({ user: finish(Effect.sync(() => pool.open++), () => Effect.sleep(10), () => Effect.sync(() => void pool.open--)) }),
        invariant: (pool) => pool.open === 0
      })))
      test("leaks", async () => expect(await passes((open, use, close) => Effect.all([open, use(), close()]))).toBe(false), 60_000)
      test("holds", async () => expect(await passes(Effect.acquireUseRelease)).toBe(true), 60_000)`
    write(cwd, [["sweep.test.ts", code]])
    assert.include(await sh("bun test sweep.test.ts"), "2 pass")
  })

  it("a sweep under bun test lets timers and files land before it judges", async () => {
    const code = `
      import { Sweep } from "@toolscope/testing"
      import { test } from "bun:test"
      import { Effect } from "effect"
      import { writeFile } from "node:fs/promises"
      import { setTimeout as sleep } from "node:timers/promises"
      const waits = [() => new Promise((end) => setTimeout(end, 20)), () => sleep(20), () => Bun.sleep(20), () => writeFile("swept", "x".repeat(5e6))]
      for (const wait of waits) test(String(wait), () => Effect.runPromise(Sweep.everyRace({
        setup: Effect.sync(() => ({ open: 0 })),
        actors: (pool) => ({ user: Effect.promise(async () => { pool.open++; await wait(); pool.open-- }) }),
        invariant: (pool) => pool.open === 0
      })), 60_000)`
    write(cwd, [["waits.test.ts", code]])
    assert.include(await sh("bun test waits.test.ts"), "4 pass")
  })

  it("once holds on sqlite-bun", async () => {
    assert.include(
      await onClient("bun --no-install", "sqlite-bun", 'SqliteClient.layer({ filename: "bun.db" })'),
      "41 charges"
    )
  })

  it.each(["bun --no-install app.mjs", "bun build --compile app.mjs --outfile app; ./app"])(
    "an MCP server ends after a kill: %s",
    async (start) => {
      const server = `
      import { createInterface } from "node:readline"
      const tools = [{ name: "pid" + process.pid, inputSchema: { type: "object" } }]
      const result = { protocolVersion: "2025-06-18", capabilities: { tools: {} }, serverInfo: { name: "s", version: "1" }, tools }
      createInterface({ input: process.stdin }).on("line", (line) => {
        const { id } = JSON.parse(line)
        if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, result }))
      })
      setTimeout(() => {}, 60_000)`
      const app = `
      import { Config, McpTools } from "@toolscope/mcp"
      import { Effect } from "effect"
      import { writeFileSync } from "node:fs"
      if (process.argv[2] !== "first") process.exit(writeFileSync("second-copy", ""))
      await Effect.runPromise(Effect.scoped(Effect.gen(function* () {
        const [{ name }] = yield* McpTools.connect(yield* Config.decode({ mcpServers: { s: { command: "node", args: ["server.mjs"] } } }))
        writeFileSync("pid", name.replace("s__pid", ""))
        process.kill(process.pid, "SIGKILL")
      })))`
      write(cwd, [
        ["server.mjs", server],
        ["app.mjs", app],
        ["pid", ""]
      ])
      const printed = await sh(`${start} first || true`)
      const pid = readFileSync(join(cwd, "pid"), "utf8")
      assert.match(pid, /^\d+$/, printed)
      const commandOf = () => execFileSync("sh", ["-c", `ps -o args= -p ${pid} || true`], { encoding: "utf8" })
      await vi.waitFor(() => assert.notInclude(commandOf(), "server.mjs", printed), { timeout: 20_000, interval: 200 })
      assert.isFalse(existsSync(join(cwd, "second-copy")))
    }
  )
})

it("a sweep on Deno lets no timeout overtake a fetch", async () => {
  const code = `
    import { Sweep } from "@toolscope/testing"
    import { Effect, Exit } from "effect"
    const answerLate = () => new Promise((answer) => setTimeout(() => answer(new Response("ok")), 200))
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0 }, answerLate)
    const ask = Effect.promise(async () => (await fetch("http://127.0.0.1:" + server.addr.port)).text())
    const { summary } = await Effect.runPromise(Sweep.everyRace({
      setup: Effect.void,
      actors: () => ({ user: Effect.timeout(ask, "5 seconds") }),
      invariant: (_, { user }, { interrupted }) => interrupted.length > 0 || Exit.isSuccess(user)
    }, { slowBy: 100, steps: "own" }))
    console.log(summary)
    await server.shutdown()`
  write(cwd, [["fetch.mjs", code]])
  assert.include(await sh("deno run -A fetch.mjs"), "tried: 2 delays")
})

it("libSQL is refused, because it may lose steps", async () => {
  assert.match(
    await onClient("node", "libsql", 'LibsqlClient.layer({ url: "file:libsql.db" })'),
    /cannot hold a log.*SqliteLog or PostgresLog/
  )
})

it("D1 is refused before its first statement", async () => {
  assert.match(
    await onClient("node", "d1", "D1Client.layer({ db: {} })"),
    /cannot hold a log.*SqliteLog or PostgresLog/
  )
})

describe("in workerd", () => {
  /** Runs `test`, whose `A` and `B` are two isolates of the Worker. Returns what all three print. */
  const inWorkers = (worker: string, test: string, url = "") => {
    const common = (file: string) =>
      `compatibilityDate = "2026-07-01", compatibilityFlags = ["nodejs_compat"], modules = [(name = "main", esModule = embed "${file}")]`
    const objects = (key: string) =>
      `, (name = "SHOP", durableObjectNamespace = "Shop")], durableObjectNamespaces = [(className = "Shop", uniqueKey = "${key}", enableSql = true)], durableObjectStorage = (localDisk = "disk")`
    const isolate = (name: string) =>
      `(name = "${name}", worker = (${common("bundle.js")}, bindings = [(name = "DATABASE_URL", text = "${url}")${url === "" ? objects(name) : "]"}))`
    const services = [
      `(name = "test", worker = (${common("test.js")}, bindings = [(name = "A", service = "a"), (name = "B", service = "b")]))`,
      '(name = "internet", network = (allow = ["local"]))',
      '(name = "disk", disk = (path = "objects", writable = true))',
      ...["a", "b"].map(isolate)
    ]
    const ask =
      'const ask = async (to, body) => (await to.fetch("http://localhost/", { method: "POST", headers: { "request-id": crypto.randomUUID() }, body })).text()'
    mkdirSync(join(cwd, "objects"), { recursive: true })
    write(cwd, [
      ["worker.ts", worker],
      ["test.js", `${ask}; export default { async test(_, { A, B }) { ${test} } }`],
      [
        "worker.capnp",
        `using Workerd = import "/workerd/workerd.capnp"; const config :Workerd.Config = (services = [${services}]);`
      ]
    ])
    const flags = "--format=esm --conditions=workerd,worker,browser '--external:node:*' --log-level=error"
    return sh(`esbuild worker.ts --bundle ${flags} --outfile=bundle.js; workerd test worker.capnp`)
  }

  const model = `
    import { MockLanguageModelV4 } from "ai/test"
    const usage = { inputTokens: {}, outputTokens: {} }
    const parts = [{ type: "text-start", id: "1" }, { type: "text-delta", id: "1", delta: "Hello." }, { type: "text-end", id: "1" }, { type: "finish", finishReason: { unified: "stop" }, usage }]
    const model = new MockLanguageModelV4({ doStream: async () => (console.log("ASKED"), await scheduler.wait(3_000), { stream: ReadableStream.from(parts) }) })`

  it("the manual's Worker issues one receipt from two isolates, and neither takes over the other's running chat", async () => {
    await using postgres = await startPostgres()
    using network = await startNetwork(postgres.newDatabase())
    const { code } = pages.find(({ code, name }) => name.includes("install") && code.includes("openLogFrom"))!
    const clicks =
      'console.log(...new Set([await ask(A, "1"), ...await Promise.all([A, B, A, B].map((to) => ask(to, "1042")))]))'
    assert.match(await inWorkers(code, clicks, network.url), /^(\{"status":"succeeded","receipt":"[^"]+"\} ?){2}$/m)
    const chats = `${model}
      import { createChats } from "@toolscope/ai-sdk/chat"
      export default { async fetch(request, env, context) {
        const chats = await createChats({ model, log: env.DATABASE_URL, waitUntil: (work) => context.waitUntil(work) })
        await chats.work({ timeout: 500 })
        return new Response((await chats.send("7", "Hi", { owner: "ada", id: "1" }).finally(chats.close)).text)
      } }`
    const printed = await inWorkers(
      chats,
      "console.log(...await Promise.all([ask(A), scheduler.wait(1_500).then(() => ask(B))]))",
      network.url
    )
    assert.deepStrictEqual(printed.match(/ASKED|Hello/g), ["ASKED", "Hello", "Hello"], printed)
  })

  it("a Durable Object's SQLite holds once and a chat", async () => {
    const worker = `${model}
      import { SqliteClient } from "@effect/sql-sqlite-do"
      import { createChatsFrom } from "@toolscope/ai-sdk/chat"
      import { logOn, shopOn } from "./shop.mjs"
      export class Shop {
        constructor({ storage }) { this.client = SqliteClient.layer({ storage }) }
        async fetch() {
          const chats = await createChatsFrom(logOn(this.client), { model })
          await chats.work()
          const { text } = await chats.send("7", "Hi", { owner: "ada", id: "1" }).finally(chats.close)
          return new Response(text + await shopOn(this.client))
        }
      }
      export default { fetch: (request, { SHOP }) => SHOP.getByName("shop").fetch(request) }`
    const printed = await inWorkers(worker, "console.log(await ask(A))")
    assert.include(printed, "Hello.41 charges", printed)
    assert.notInclude(printed, "toolscope:")
  })
})
