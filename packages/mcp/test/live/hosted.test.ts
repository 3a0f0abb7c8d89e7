/**
 * Logins and tokens that expire, judged by what a strict authorization server and its MCP server have seen.
 */
import { assert, describe, it, onTestFinished, vi } from "@effect/vitest"
import { ClientCredentialsProvider } from "@modelcontextprotocol/client"
import { CodeMode } from "@toolscope/code"
import { Report, type Tool } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { type Hosted, hosted, type Rules } from "../fixtures/hosted.ts"
import { connect as connectHost } from "../gateway/host.ts"
import { errorOf, newFile, outcomesOf, reportOf, run, until } from "../support.ts"

const open = (rules: Rules = {}) => {
  process.env.XDG_CONFIG_HOME = `${newFile()}-config`
  return Effect.acquireRelease(
    Effect.promise(() => hosted({ ...rules })),
    ({ close }) => Effect.sync(close)
  )
}

const visit = (_: string, url: string) => void fetch(url)

const serversAt = ({ url }: Hosted, entry: object = {}, options: McpTools.Options = { login: visit }) =>
  Effect.flatMap(Config.decode({ mcpServers: { s: { url, ...entry } } }), (config) => McpTools.open(config, options))

const connect = (...args: Parameters<typeof serversAt>) => Effect.flatMap(serversAt(...args), ({ tools }) => tools)

const five = { settled: ["a", "b", "c", "d", "e"].map((id) => ({ id, call: "s__find" })) }
const allFive = Array<string>(5).fill("Succeeded")
const outcomes = (tools: ReadonlyArray<Tool.Any>, plan: object) => Effect.map(reportOf(tools, plan), outcomesOf)
const failure = (tools: ReadonlyArray<Tool.Any>, call: string) =>
  Effect.map(reportOf(tools, { call }), (report) => errorOf(report)!.message)

const loginFile = () => {
  const folder = join(process.env.XDG_CONFIG_HOME!, "toolscope", "mcp-login")
  return join(
    folder,
    readdirSync(folder).find((name) => name.endsWith(".json"))!
  )
}

describe.each([true, false])("a login (older protocol: %s)", (isOlder) => {
  it.live("is refreshed once for parallel calls, each time it expires", () =>
    Effect.gen(function* () {
      const site = yield* open({ isOlder, onRefresh: () => sleep(50) })
      const tools = yield* connect(site)
      for (const refreshes of [1, 2]) {
        site.expire()
        assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
        assert.deepStrictEqual([site.seen.refreshes, site.seen.pages.length], [refreshes, 1])
      }
    })
  )

  it.live("that has ended is renewed on one page, and each call runs once", () =>
    Effect.gen(function* () {
      const site = yield* open({ isOlder })
      const tools = yield* connect(site)
      site.revoke()
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      const { calls, pages, refreshes, registrations } = site.seen
      assert.deepStrictEqual([calls.length, pages.length, refreshes, registrations], [5, 2, 1, 2])
    })
  )

  for (const interruption of ["beforeCommit", "never"]) {
    it.live(`never sends a write that is stopped during the refresh (interruption: ${interruption})`, () =>
      Effect.gen(function* () {
        const gate = Promise.withResolvers<void>()
        const site = yield* open({ isOlder, onRefresh: () => gate.promise })
        const tools = yield* connect(site, { toolscope: { tools: { file: { interruption } } } })
        site.expire()
        const handle = yield* run(tools, { call: "s__file" })
        yield* until(() => site.seen.refreshes === 1)
        yield* handle.stop("no longer needed")
        const [call] = (yield* handle.report).calls
        assert.deepStrictEqual([call!.outcome._tag, call!.leftBehind], ["Cancelled", false])
        gate.resolve()
        assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
        assert.notInclude(
          site.seen.calls.map(({ tool }) => tool),
          "file"
        )
      })
    )
  }

  it.live("never sends a write that is stopped while the application looks for its token", () =>
    Effect.gen(function* () {
      const site = yield* open({ isOlder })
      const { access_token } = site.grant()
      let gate = Promise.resolve()
      const tools = yield* connect(site, { authProvider: { token: () => gate.then(() => access_token) } })
      const slow = Promise.withResolvers<void>()
      gate = slow.promise
      const handle = yield* run(tools, { call: "s__file" })
      yield* Effect.sleep("20 millis")
      yield* handle.stop("no longer needed")
      assert.deepStrictEqual(outcomesOf(yield* handle.report), ["Cancelled"])
      slow.resolve()
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.strictEqual(site.seen.calls.length, 5)
    })
  )
})

describe("a person's login", () => {
  it.live("is refreshed once for three processes", () =>
    Effect.gen(function* () {
      const site = yield* open()
      yield* connect(site)
      const others = [1, 2, 3].map(() => {
        const args = ["--conditions=@toolscope/source", join(import.meta.dirname, "../fixtures/loggedIn.ts"), site.url]
        const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] })
        return { child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() }
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => others.forEach(({ child }) => child.kill())))
      const nextLines = Effect.promise(() => Promise.all(others.map(async ({ lines }) => (await lines.next()).value)))
      yield* nextLines
      const refusals = site.seen.refusals + 9
      site.rules.onRefresh = () => Effect.runPromise(until(() => site.seen.refusals >= refusals))
      site.expire()
      for (const { child } of others) child.stdin.end("go\n")
      assert.deepStrictEqual(yield* nextLines, Array(3).fill("Succeeded,Succeeded,Succeeded"))
      assert.strictEqual(site.seen.refreshes, 1)
    })
  )

  it.live("is refreshed although a killed process has left its lock", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const tools = yield* connect(site)
      const lock = `${loginFile()}.lock0`
      writeFileSync(lock, "")
      utimesSync(lock, 0, 0)
      site.expire()
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.lengthOf(readdirSync(join(lock, "..")), 1)
    })
  )

  it.live("keeps the tokens of a refresh that runs while its servers close", () =>
    Effect.gen(function* () {
      const site = yield* open({ onRefresh: () => sleep(100) })
      const servers = yield* serversAt(site)
      site.expire()
      yield* run(yield* servers.tools, { call: "s__find" })
      yield* until(() => site.seen.refreshes === 1)
      yield* servers.close("1 minute")
      assert.lengthOf(site.seen.tokens, 4)
      assert.include(readFileSync(loginFile(), "utf8"), site.seen.tokens.at(-1)!)
    })
  )

  it.live("holds a call beyond its timeout, and never sends one that is stopped meanwhile", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const pages: Array<string> = []
      const login = (server: string, url: string) => (pages.push(url) === 1 ? visit(server, url) : undefined)
      const tools = yield* connect(site, {}, { login })
      site.revoke()
      const patient = yield* Effect.forkChild(outcomes(tools, { call: "s__find", timeout: 2_500 }))
      const stopped = yield* run(tools, { call: "s__file" })
      yield* until(() => pages.length === 2)
      yield* Effect.sleep("3 seconds")
      yield* stopped.stop("no longer needed")
      assert.deepStrictEqual(outcomesOf(yield* stopped.report), ["Cancelled"])
      visit("s", pages[1]!)
      assert.deepStrictEqual(yield* Fiber.join(patient), ["Succeeded"])
      assert.deepStrictEqual(
        site.seen.calls.map(({ tool }) => tool),
        ["find"]
      )
    })
  )

  it.live("holds a call until its totalTimeout, and after an unanswered page only until its timeout", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const pages: Array<string> = []
      const login = (server: string, url: string) => (pages.push(url) === 1 ? visit(server, url) : undefined)
      const tools = yield* connect(site, {}, { login })
      site.revoke()
      const fiveMinutes = new AbortController()
      const timeout = AbortSignal.timeout.bind(AbortSignal)
      const clock = vi.spyOn(AbortSignal, "timeout")
      onTestFinished(() => clock.mockRestore())
      clock.mockImplementation((millis) => (millis === 300_000 ? fiveMinutes.signal : timeout(millis)))
      const endOf = (limits: object) =>
        Effect.map(reportOf(tools, { call: "s__find", ...limits }), (report) => JSON.stringify(report.calls))
      const first = yield* Effect.forkChild(endOf({}))
      yield* until(() => pages.length === 2)
      assert.match(yield* endOf({ totalTimeout: 300 }), /TimedOut|Timeout/)
      clock.mockRestore()
      fiveMinutes.abort()
      assert.include(yield* Fiber.join(first), "nobody logged in")
      assert.match(yield* Effect.timeout(endOf({ timeout: 2_000 }), "30 seconds"), /TimedOut|Timeout/)
      yield* until(() => pages.length === 3)
      visit("s", pages[2]!)
      assert.deepStrictEqual(yield* outcomes(tools, { call: "s__find" }), ["Succeeded"])
    })
  )

  it.live("is renewed for a prompt, too", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const { pass } = yield* serversAt(site)
      const get = Effect.promise((signal) => pass({ method: "prompts/get", params: { name: "s__greet" } }, signal))
      yield* get
      site.revoke()
      assert.deepInclude(yield* get, { messages: [] })
    })
  )

  it.live("gets a missing scope, and keeps those that it had", () =>
    Effect.gen(function* () {
      const site = yield* open({ scope: "write" })
      const tools = yield* connect(site)
      assert.deepStrictEqual(yield* outcomes(tools, { call: "s__file" }), ["Succeeded"])
      site.revoke()
      assert.deepStrictEqual(yield* outcomes(tools, { call: "s__file" }), ["Succeeded"])
      assert.deepStrictEqual(
        site.seen.pages.map((page) => page.get("scope")),
        ["read", "read write", "read write"]
      )
    })
  )

  it.live("outlasts a denied scope, for which nobody is asked again", () =>
    Effect.gen(function* () {
      const site = yield* open({ scope: "write" })
      const tools = yield* connect(site)
      site.rules.denies = true
      for (const _ of [1, 2]) assert.match(yield* failure(tools, "s__file"), /HTTP 403.*login.*access_denied/)
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.lengthOf(site.seen.pages, 2)
    })
  )

  it.live("that was denied opens no page again, names no headers, and works once another process has logged in", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const tools = yield* connect(site)
      site.revoke()
      site.rules.denies = true
      for (const _ of [1, 2]) {
        const message = yield* failure(tools, "s__file")
        assert.match(message, /the login is missing or has ended.*access_denied/)
        assert.notInclude(message, "headers")
      }
      assert.deepStrictEqual([site.seen.pages.length, site.seen.refreshes], [2, 1])
      site.rules.denies = false
      yield* connect(site)
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
    })
  )

  for (const [rules, pages] of [
    [{ denies: true }, 1],
    [{ refusesAll: true }, 2]
  ] as const) {
    it.live(`is not asked for again while a gateway retries the server: ${JSON.stringify(rules)}`, () =>
      Effect.gen(function* () {
        const site = yield* open(rules)
        const servers = yield* serversAt(site, {}, { login: visit, unusable: "retry" })
        yield* servers.ready
        const [first] = servers.failures
        yield* until(() => servers.failures[0]!.reason !== first!.reason)
        assert.include(servers.failures[0]!.reason.message, "restart Toolscope to be asked again")
        assert.lengthOf(site.seen.pages, pages)
      })
    )
  }

  it.live("outlasts an outage of its service, which opens no page", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const tools = yield* connect(site)
      site.expire()
      site.rules.isDown = true
      assert.include(yield* failure(tools, "s__find"), "cannot be refreshed now")
      site.rules.isDown = false
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.lengthOf(site.seen.pages, 1)
    })
  )

  it.live("shows its token in no error", () =>
    Effect.gen(function* () {
      const report = yield* reportOf(yield* connect(yield* open()), { call: "s__echo", params: { fails: true } })
      assert.strictEqual(errorOf(report)!.message, "you sent [redacted token]")
    })
  )

  it.live("is named as the cause if nobody can be asked", () =>
    Effect.gen(function* () {
      const site = yield* open()
      for (const refused of [connect(site, {}, {}), connect(site, { oauth: false })])
        assert.include((yield* Effect.flip(refused)).message, "the server wants a login or a token")
      assert.isEmpty(site.seen.pages)
    })
  )
})

describe("an entry with oauth", () => {
  const listening = Effect.acquireRelease(
    Effect.promise(async () => {
      const server = createServer().listen(0, "127.0.0.1")
      await once(server, "listening")
      return { server, port: (server.address() as { port: number }).port }
    }),
    ({ server }) => Effect.sync(() => server.close())
  )

  it.live("logs in and refreshes as its registered client, whose secret is not stored", () =>
    Effect.gen(function* () {
      const site = yield* open({ client: "ours:open-sesame" })
      assert.include((yield* Effect.flip(connect(site))).message, 'add "oauth" with the "clientId"')
      process.env.HOSTED_SECRET = "open-sesame"
      const { port, server } = yield* listening
      const oauth = { clientId: "ours", clientSecret: "${HOSTED_SECRET}", callbackPort: port, scopes: "read mail" }
      assert.include((yield* Effect.flip(connect(site, { oauth }))).message, `"callbackPort" ${port} is in use`)
      yield* Effect.promise(() => once(server.close(), "close"))
      const tools = yield* connect(site, { oauth })
      site.expire()
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.deepStrictEqual(
        site.seen.pages.map((page) => ["client_id", "redirect_uri", "scope"].map((key) => page.get(key))),
        [["ours", `http://localhost:${port}/callback`, "read mail"]]
      )
      assert.notInclude(readFileSync(loginFile(), "utf8"), "sesame")
    })
  )

  it.live("is refused with the place of its fault", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const token = async () => "x"
      for (const [entry, words] of [
        [{ oauth: { callbackPort: 70_000 } }, "/s/oauth/callbackPort"],
        [{ oauth: { clientID: "x" } }, "/s/oauth/clientID: unknown key"],
        [{ oauth: { clientSecret: "x" } }, "/s/oauth/clientId: missing"],
        [{ oauth: {}, authProvider: { token } }, "remove one"],
        [{ authProvider: token }, "/s/authProvider: Expected a provider"]
      ] as const)
        assert.include((yield* Effect.flip(connect(site, entry))).message, words)
    })
  )
})

describe("an authProvider", () => {
  it.live("with client credentials gets one token for parallel calls, and a missing scope", () =>
    Effect.gen(function* () {
      const site = yield* open({ client: "service:secret", scope: "write" })
      const client = { clientId: "service", clientSecret: "secret", expectedIssuer: site.origin }
      const tools = yield* connect(site, { authProvider: new ClientCredentialsProvider(client) })
      site.expire()
      assert.deepStrictEqual(yield* outcomes(tools, five), allFive)
      assert.lengthOf(site.seen.tokens, 4)
      assert.deepStrictEqual(yield* outcomes(tools, { call: "s__file" }), ["Succeeded"])
      assert.isEmpty(site.seen.pages)
    })
  )

  it.live("is refreshed once, also if each connection has its own object for the login", () =>
    Effect.gen(function* () {
      const site = yield* open()
      let stored = site.grant().access_token
      let refreshes = 0
      const make = () => ({
        token: async () => stored,
        onUnauthorized: async () => {
          refreshes++
          await sleep(50)
          stored = site.grant().access_token
        }
      })
      const both = [yield* connect(site, { authProvider: make() }), yield* connect(site, { authProvider: make() })]
      site.expire()
      const all = yield* Effect.forEach(both, (tools) => outcomes(tools, five), { concurrency: 2 })
      assert.deepStrictEqual([all, refreshes], [[allFive, allFive], 1])
    })
  )

  it.live("shows its token in no result and no error, even in one of its own", () =>
    Effect.gen(function* () {
      const site = yield* open()
      const { access_token } = site.grant()
      const onUnauthorized = () => Promise.reject(new TypeError(`cannot refresh ${access_token}`))
      const authProvider = { token: async () => access_token, onUnauthorized, self: {} }
      authProvider.self = authProvider
      assert.isEmpty(McpTools.inputs({ mcpServers: { s: { url: site.url, authProvider } } }))
      const tools = yield* connect(site, { authProvider })
      assert.strictEqual((yield* reportOf(tools, { call: "s__echo" })).value, "you sent [redacted token]")
      site.expire()
      const report = yield* reportOf(tools, { call: "s__file" })
      assert.include(errorOf(report)!.message, '"authProvider" has failed (TypeError)')
      assert.isEmpty(report.calls[0]!.effects)
      assert.notInclude(JSON.stringify(Report.toJson(report)), access_token)
    })
  )
})

it.live("a header's `Bearer $NAME` is that variable, if it is set", () =>
  Effect.gen(function* () {
    const site = yield* open()
    const entry = { headers: { Authorization: "Bearer $HOSTED_TOKEN" }, _meta: { titles: {} } }
    assert.include((yield* Effect.flip(connect(site, entry))).message, 'the token in "headers"')
    process.env.HOSTED_TOKEN = site.grant().access_token
    assert.deepStrictEqual(yield* outcomes(yield* connect(site, entry), five), allFive)
  })
)

it.live("the gateway gives a host's _meta to each call: alone, in a plan, and in a program", () =>
  Effect.gen(function* () {
    const site = yield* open()
    const tools = yield* connect(site)
    const direct = yield* connectHost(tools)
    const coded = yield* connectHost(tools, { code: CodeMode.tool })
    const requests = [
      [direct, "s__find", {}],
      [direct, "fanout", { plan: five }],
      [coded, "run_code", { code: "await tools.s__find({})" }]
    ] as const
    for (const [{ host }, name, args] of requests)
      yield* Effect.promise(() => host.callTool({ name, arguments: args, _meta: { traceparent: name } }))
    assert.deepStrictEqual(
      site.seen.calls.map(({ meta }) => meta.traceparent),
      ["s__find", ...Array<string>(5).fill("fanout"), "run_code"]
    )
  })
)
