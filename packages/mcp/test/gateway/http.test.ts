/**
 * The gateway over HTTP, for hosts of every revision. They call its `fetch` directly.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- hosts of 2024-11-05 have no other transport than the one with SSE */
import { assert, describe, it } from "@effect/vitest"
import {
  type CallToolResult,
  Client as Newer,
  type ElicitResult,
  type Notification,
  SSEClientTransport as NewerSse,
  StreamableHTTPClientTransport as NewerHttp
} from "@modelcontextprotocol/client"
import { SSEClientTransport as OlderSse } from "@modelcontextprotocol/sdk/client/sse.js"
import { Client as Older } from "@modelcontextprotocol/sdk/client/index.js"
import { StreamableHTTPClientTransport as OlderHttp } from "@modelcontextprotocol/sdk/client/streamableHttp.js"
import { ElicitRequestSchema, ToolListChangedNotificationSchema } from "@modelcontextprotocol/sdk/types.js"
import { Contract, Journal, Tool } from "@toolscope/core"
import { Gateway, McpTools } from "@toolscope/mcp"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { until } from "../support.ts"
import { changing } from "./host.ts"

const parameters = Schema.Struct({})
const success = Schema.String
const plain = (name: string) =>
  Tool.make(name, { parameters, success, contract: Contract.readOnly, handler: () => Effect.succeed(name) })
const asking = Tool.fromPromise("asking", {
  parameters,
  success,
  contract: Contract.irreversible,
  execute: async (_, { ask }) => String(await ask({ prompt: "Which room?", schema: Schema.Number, mayHaveActed: true }))
})
const counting = Tool.fromPromise("counting", {
  parameters,
  success,
  contract: Contract.readOnly,
  execute: (_, { progress }) => {
    for (const done of [1, 2, 3]) progress({ done, total: 3 })
    return Promise.resolve("three")
  }
})

type Fetch = (url: string | URL, init?: RequestInit) => Promise<Response>
type Answer = () => ElicitResult

interface Host {
  readonly call: (name: string, options?: object) => Promise<CallToolResult>
  readonly close: () => Promise<void>
  readonly names: () => Promise<ReadonlyArray<string>>
  readonly revision: string | undefined
}

interface Wanted {
  readonly answer?: Answer
  readonly onListChanged?: () => void
}

const url = new URL("http://127.0.0.1/mcp")
const info = { name: "host", version: "1" }
const form = { elicitation: { form: {} } }
const namesOf = ({ tools }: { readonly tools: ReadonlyArray<{ readonly name: string }> }) =>
  tools.map(({ name }) => name)

/** The SDK's first generation always asks for its newest revision, so we write another one into the request. */
const older =
  (revision: string, Http: typeof OlderHttp | typeof OlderSse = OlderHttp) =>
  async (fetch: Fetch, { answer, onListChanged }: Wanted): Promise<Host> => {
    const host = new Older(info, { capabilities: answer === undefined ? {} : form })
    if (answer !== undefined) host.setRequestHandler(ElicitRequestSchema, answer)
    if (onListChanged !== undefined) host.setNotificationHandler(ToolListChangedNotificationSchema, onListChanged)
    let agreed: string | undefined
    const transport = new Http(url, {
      fetch: (to, init = {}) => {
        agreed = new Headers(init.headers).get("mcp-protocol-version") ?? agreed
        const body = typeof init.body === "string" ? init.body : undefined
        const asked = body?.replace(/"protocolVersion":"[^"]*"/, `"protocolVersion":"${revision}"`)
        return fetch(to, asked === undefined ? init : { ...init, body: asked })
      }
    })
    await host.connect(transport)
    return {
      call: (name, options) => host.callTool({ name }, undefined, options) as Promise<CallToolResult>,
      close: () => host.close(),
      names: async () => namesOf(await host.listTools()),
      get revision() {
        return agreed
      }
    }
  }

const newer =
  (revision: string, Http: typeof NewerHttp | typeof NewerSse = NewerHttp) =>
  async (fetch: Fetch, { answer, onListChanged }: Wanted): Promise<Host> => {
    const host = new Newer(info, {
      capabilities: answer === undefined ? {} : form,
      supportedProtocolVersions: [revision],
      versionNegotiation: { mode: revision === "2026-07-28" ? "auto" : "legacy" },
      ...(onListChanged === undefined
        ? {}
        : { listChanged: { tools: { autoRefresh: false, debounceMs: 0, onChanged: onListChanged } } })
    })
    if (answer !== undefined) host.setRequestHandler("elicitation/create", answer)
    await host.connect(new Http(url, { fetch }))
    return {
      call: (name, options) => host.callTool({ name }, options),
      close: () => host.close(),
      names: async () => namesOf(await host.listTools()),
      revision: host.getNegotiatedProtocolVersion()
    }
  }

const revisions = ["2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25"]
const sse = "2024-11-05 over HTTP with SSE"
const hosts = [
  { connect: older("2024-11-05", OlderSse), revision: sse, sdk: "first" },
  { connect: newer("2024-11-05", NewerSse), revision: sse, sdk: "second" },
  ...revisions.map((revision) => ({ connect: older(revision), revision, sdk: "first" })),
  ...[...revisions, "2026-07-28"].map((revision) => ({ connect: newer(revision), revision, sdk: "second" }))
]

const serve = (options: Gateway.Options) =>
  Effect.map(Gateway.serveHttp(options), (gateway) => ({
    ...gateway,
    fetch: ((to, init) => gateway.fetch(new Request(to, init))) satisfies Fetch
  }))

const textOf = ({ content }: CallToolResult) => content.map((part) => (part.type === "text" ? part.text : "")).join()

for (const { connect, revision, sdk } of hosts) {
  describe(`a host of ${revision}, on the ${sdk} generation of the SDK`, () => {
    const open = (options: Gateway.Options, wanted: Wanted = {}) =>
      Effect.gen(function* () {
        const gateway = yield* serve(options)
        const host = yield* Effect.acquireRelease(
          Effect.promise(() => connect(gateway.fetch, wanted)),
          (host) => Effect.promise(() => host.close())
        )
        return { gateway, host }
      })

    it.live("agrees on its revision, lists the tools and calls them", () =>
      Effect.gen(function* () {
        const { host } = yield* open({ tools: [plain("a")] })
        yield* Effect.promise(async () => {
          assert.deepStrictEqual(await host.names(), ["a", "fanout"])
          assert.strictEqual(textOf(await host.call("a")), "a")
        })
        assert.strictEqual(host.revision, revision.slice(0, 10))
      })
    )

    it.live("asks its user a question of a tool", () =>
      Effect.gen(function* () {
        const answer = (): ElicitResult => ({ action: "accept", content: { answer: 7 } })
        const { host } = yield* open({ tools: [asking] }, { answer })
        assert.strictEqual(textOf(yield* Effect.promise(() => host.call("asking"))), "7")
      })
    )

    it.live("hears of progress", () =>
      Effect.gen(function* () {
        const { host } = yield* open({ tools: [counting] })
        const heard: Array<number> = []
        const onprogress = ({ progress }: { readonly progress: number }) => heard.push(progress)
        assert.strictEqual(textOf(yield* Effect.promise(() => host.call("counting", { onprogress }))), "three")
        // the SDK forgets progress that arrives together with the answer
        assert.deepStrictEqual(heard, [1, 2, 3].slice(0, heard.length))
        assert.isNotEmpty(heard)
      })
    )

    it.live("stops a call when it cancels its request", () =>
      Effect.gen(function* () {
        const began = yield* Deferred.make<void>()
        const stopped = yield* Deferred.make<void>()
        const slow = Tool.make("slow", {
          parameters,
          success,
          contract: Contract.readOnly,
          handler: () =>
            Effect.andThen(Deferred.succeed(began, undefined), Effect.never).pipe(
              Effect.onInterrupt(() => Deferred.succeed(stopped, undefined))
            )
        })
        const { host } = yield* open({ tools: [slow] })
        const stop = new AbortController()
        const call = host.call("slow", { signal: stop.signal }).catch(() => "cancelled")
        yield* Deferred.await(began)
        stop.abort()
        yield* Deferred.await(stopped)
        assert.strictEqual(yield* Effect.promise(() => call), "cancelled")
      })
    )

    it.live("hears of tools that come later", () =>
      Effect.gen(function* () {
        const { servers, set } = yield* changing(() => Effect.void)
        yield* set([plain("first")])
        const changed = yield* Deferred.make<void>()
        const onListChanged = () => {
          Deferred.doneUnsafe(changed, Effect.void)
        }
        const { host } = yield* open({ tools: [], servers }, { onListChanged })
        assert.deepStrictEqual(yield* Effect.promise(() => host.names()), ["first", "fanout"])
        // the host opens its stream for changes behind its first request
        yield* Effect.sleep("1 second")
        yield* set([plain("second")])
        yield* Deferred.await(changed)
        assert.deepStrictEqual(yield* Effect.promise(() => host.names()), ["second", "fanout"])
      })
    )
  })
}

describe("a host that is silent for a day", () => {
  for (const { connect, revision, sdk } of hosts.filter(({ revision }) => [sse, "2025-11-25"].includes(revision))) {
    it.live(`stays connected while it is there: ${revision}, ${sdk} generation`, () =>
      Effect.gen(function* () {
        const { fetch } = yield* serve({ tools: [plain("a")] })
        const host = yield* Effect.promise(() => connect(fetch, {}))
        yield* Effect.sleep("25 hours")
        assert.strictEqual(textOf(yield* Effect.promise(() => host.call("a"))), "a")
      })
    )
  }

  it.live("loses its session if it has gone", () =>
    Effect.gen(function* () {
      const { fetch } = yield* serve({ tools: [plain("a")] })
      const headers = { "content-type": "application/json", accept: "application/json, text/event-stream" }
      const post = (method: string, more: object) =>
        Effect.promise(() => {
          const params = { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: info }
          return fetch(url, {
            method: "POST",
            headers: { ...headers, ...more },
            body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params })
          })
        })
      const session = { "mcp-session-id": (yield* post("initialize", {})).headers.get("mcp-session-id")! }
      yield* Effect.sleep("23 hours")
      assert.strictEqual((yield* post("tools/list", session)).status, 200)
      yield* Effect.sleep("25 hours")
      assert.strictEqual((yield* post("tools/list", session)).status, 404)
    })
  )
})

describe("a host whose connection breaks during a call", () => {
  /** Breaks the connection of a call when told. */
  const breaking =
    (fetch: Fetch, told: Deferred.Deferred<void>): Fetch =>
    async (to, init) => {
      const response = await fetch(to, init)
      if (typeof init?.body !== "string" || !init.body.includes("tools/call")) return response
      const { readable, writable } = new TransformStream()
      const broken = new AbortController()
      void Effect.runPromise(Deferred.await(told)).then(() => {
        broken.abort(new Error("the connection broke"))
      })
      void response.body!.pipeTo(writable, { signal: broken.signal }).catch(() => {})
      return new Response(readable, response)
    }

  // older hosts can resume only behind an event that they have read, such as progress
  for (const { connect, revision, sdk } of hosts.filter(({ revision }) => ![sse, "2026-07-28"].includes(revision))) {
    for (const answers of ["before", "after"] as const) {
      it.live(`gets the answer that came ${answers} it was back: ${revision}, ${sdk} generation`, () =>
        Effect.gen(function* () {
          const [told, goOn, heard] = [
            yield* Deferred.make<void>(),
            yield* Deferred.make<void>(),
            yield* Deferred.make<void>()
          ]
          const slow = Tool.fromPromise("slow", {
            parameters,
            success,
            contract: Contract.irreversible,
            execute: (_, { progress }) => {
              progress({ done: 1, total: 2 })
              return Effect.runPromise(Effect.as(Deferred.await(goOn), "booked"))
            }
          })
          const { fetch } = yield* serve({ tools: [slow] })
          const host = yield* Effect.promise(() => connect(breaking(fetch, told), {}))
          const onprogress = () => {
            Deferred.doneUnsafe(heard, Effect.void)
          }
          const call = host.call("slow", { onprogress })
          yield* Deferred.await(heard)
          yield* Deferred.succeed(told, undefined)
          if (answers === "after") yield* Effect.sleep("5 seconds")
          yield* Deferred.succeed(goOn, undefined)
          assert.strictEqual(textOf(yield* Effect.promise(() => call)), "booked")
        })
      )
    }
  }
})

describe("a request that is no MCP", () => {
  const envelope = {
    "io.modelcontextprotocol/protocolVersion": "2026-07-28",
    "io.modelcontextprotocol/clientCapabilities": {}
  }
  const listen = (notifications: unknown) => ({
    jsonrpc: "2.0",
    id: 1,
    method: "subscriptions/listen",
    params: { notifications, _meta: envelope }
  })
  const newest = { "mcp-protocol-version": "2026-07-28", "mcp-method": "subscriptions/listen" }

  it.live("is refused, and disturbs no other host", () =>
    Effect.gen(function* () {
      const { servers } = yield* changing(() => Effect.void)
      const { fetch } = yield* serve({ tools: [plain("a")], servers })
      const refused: ReadonlyArray<readonly [body: string | undefined, headers?: object, to?: string]> = [
        [undefined],
        [undefined, { accept: "text/event-stream", "mcp-session-id": "gone" }],
        ...["", "{", "null", "[]", "7", '{"jsonrpc":"2.0"}', "x".repeat(5_000_000)].map((body) => [body] as const),
        [JSON.stringify({ jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: "a" } })],
        ['{"jsonrpc":"2.0","id":1,"method":"ping"}', {}, "?session=gone"],
        ...["{", "null", "[]"].map((body) => [body, newest] as const)
      ]
      for (const [body, more = {}, to = ""] of refused) {
        const headers = { "content-type": "application/json", accept: "application/json", ...more }
        const init = body === undefined ? { headers } : { method: "POST", body, headers }
        const { status } = yield* Effect.promise(() => fetch(url.href + to, init))
        assert.isTrue(status >= 400 && status < 500, `${status} for ${body?.slice(0, 60)}`)
      }
      for (const notifications of [null, 7, { resourceSubscriptions: 7 }, { resourceSubscriptions: [null] }]) {
        const headers = { "content-type": "application/json", accept: "application/json, text/event-stream", ...newest }
        const body = JSON.stringify(listen(notifications))
        const said = yield* Effect.promise(async () => (await fetch(url, { method: "POST", body, headers })).text())
        assert.include(said, "-32602")
      }
      const host = yield* Effect.promise(() => newer("2026-07-28")(fetch, {}))
      assert.strictEqual(textOf(yield* Effect.promise(() => host.call("a"))), "a")
    })
  )

  it.live("answers its running calls when it stops, although its journal is slow", () =>
    Effect.gen(function* () {
      const began = yield* Deferred.make<void>()
      const handler = () => Effect.andThen(Deferred.succeed(began, undefined), Effect.never)
      const mail = Tool.make("mail", { parameters, contract: Contract.irreversible, handler })
      const journal = Journal.make({ write: () => {}, flush: Effect.sleep(20) })
      const { fetch, stop } = yield* Effect.provideService(serve({ tools: [mail] }), Journal.Current, journal)
      const host = yield* Effect.promise(() => newer("2025-11-25")(fetch, {}))
      const call = host.call("mail", { timeout: 5_000 })
      yield* Effect.andThen(Deferred.await(began), stop("SIGTERM"))
      assert.include(textOf(yield* Effect.promise(() => call)), "OUTCOME UNKNOWN")
    })
  )

  it.live("tells each host only of its own resources, and of log messages at its own level", () =>
    Effect.gen(function* () {
      const notices = yield* Queue.unbounded<Notification>()
      const passed: Array<string> = []
      const pass = ({ method }: { readonly method: string }) => Promise.resolve({ _meta: { n: passed.push(method) } })
      const servers = { ...(yield* McpTools.open({ mcpServers: {} })), notices: Stream.fromQueue(notices), pass }
      const { fetch } = yield* serve({ tools: [], servers })
      const connect = async (level: "debug" | "error") => {
        const [host, heard] = [new Older(info), [] as Array<string>]
        host.fallbackNotificationHandler = async ({ method }) => void heard.push(method.slice("notifications/".length))
        await host.connect(new OlderSse(url, { fetch }))
        await host.setLoggingLevel(level)
        await host.subscribeResource({ uri: "file:///a" })
        return { heard, host }
      }
      const [ada, bob] = yield* Effect.promise(() => Promise.all([connect("debug"), connect("error")]))
      yield* Effect.promise(() => bob.host.unsubscribeResource({ uri: "file:///a" }))
      yield* Queue.offerAll(notices, [
        { method: "notifications/resources/updated", params: { uri: "file:///a" } },
        { method: "notifications/message", params: { level: "debug", data: "" } },
        { method: "notifications/prompts/list_changed" }
      ])
      yield* until(() => [ada, bob].every(({ heard }) => heard.includes("prompts/list_changed")))
      assert.includeMembers(ada.heard, ["resources/updated", "message"])
      assert.deepStrictEqual(bob.heard, ["prompts/list_changed"])
      assert.notInclude(passed, "resources/unsubscribe")
      yield* Effect.promise(() => Promise.all([ada.host.close(), bob.host.close()]))
    })
  )

  it.live("stops the calls of a host with SSE when its stream breaks", () =>
    Effect.gen(function* () {
      const began = yield* Deferred.make<void>()
      const stopped = yield* Deferred.make<void>()
      const slow = Tool.make("slow", {
        parameters,
        success,
        contract: Contract.readOnly,
        handler: () =>
          Effect.andThen(Deferred.succeed(began, undefined), Effect.never).pipe(
            Effect.onInterrupt(() => Deferred.succeed(stopped, undefined))
          )
      })
      const { fetch } = yield* serve({ tools: [slow] })
      const host = yield* Effect.promise(() => newer("2024-11-05", NewerSse)(fetch, {}))
      const call = host.call("slow").catch(() => "lost")
      yield* Deferred.await(began)
      yield* Effect.promise(() => host.close())
      yield* Deferred.await(stopped)
      assert.strictEqual(yield* Effect.promise(() => call), "lost")
    })
  )
})
