/**
 * Resources, prompts and log messages of servers reach the host of the gateway. One server speaks the newest revision and one an older one, and both have the same names.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  Client,
  InMemoryTransport,
  LOG_LEVEL_META_KEY,
  type Notification,
  StreamableHTTPClientTransport
} from "@modelcontextprotocol/client"
import { Gateway, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { isDeepStrictEqual } from "node:util"
import { config, serverOf, until } from "../support.ts"

const newest = serverOf("newest.ts")

const inMemory = (options: Gateway.Options) =>
  Effect.gen(function* () {
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    yield* Gateway.serve(ours, options)
    return theirs
  })

const overHttp = (options: Gateway.Options) =>
  Effect.map(
    Gateway.serveHttp(options),
    ({ fetch }) =>
      new StreamableHTTPClientTransport(new URL("http://127.0.0.1/mcp"), {
        fetch: (url, init) => fetch(new Request(url, init))
      })
  )

const connectOver = (transport: typeof inMemory | typeof overHttp, mode: "auto" | "legacy") =>
  Effect.gen(function* () {
    const servers = yield* McpTools.open(config({ a: newest("stdio"), b: newest("older") }))
    const theirs = yield* transport({ tools: yield* servers.tools, servers })
    const host = new Client({ name: "host", version: "1" }, { versionNegotiation: { mode } })
    const heard: Array<Notification> = []
    host.fallbackNotificationHandler = (notice) => {
      heard.push(notice)
      return Promise.resolve()
    }
    yield* Effect.acquireRelease(
      Effect.promise(() => host.connect(theirs)),
      () => Effect.promise(() => host.close())
    )
    return { heard, host }
  })

for (const [mode, transport, title] of [
  ["auto", inMemory, "2026-07-28"],
  ["legacy", inMemory, "2025-11-25"],
  ["auto", overHttp, "2026-07-28 over HTTP"],
  ["legacy", overHttp, "2025-11-25 over HTTP"]
] as const) {
  describe(`a host of ${title}`, () => {
    const connect = connectOver(transport, mode)
    it.live("reads the resources of all servers, also those with the same URI", () =>
      Effect.gen(function* () {
        const { host } = yield* connect
        yield* Effect.promise(async () => {
          const read = async (uri: string) => {
            const [content] = (await host.readResource({ uri })).contents
            return content !== undefined && "text" in content ? content.text : undefined
          }
          const { resources } = await host.listResources()
          assert.deepStrictEqual(
            resources.map(({ uri }) => uri),
            ["test://one", "toolscope://b/test://one"]
          )
          assert.strictEqual(await read("test://one"), "stdio: test://one")
          assert.strictEqual(await read("toolscope://b/test://one"), "older: test://one")
          const { resourceTemplates } = await host.listResourceTemplates()
          assert.deepStrictEqual(
            resourceTemplates.map(({ uriTemplate }) => uriTemplate),
            ["test://page/{n}", "toolscope://b/test://page/{n}"]
          )
          assert.strictEqual(await read("toolscope://b/test://page/7"), "older: test://page/7")
          // the connection of a host breaks at 10 MiB
          const big = await read("test://page/big").catch((error: unknown) => String(error))
          assert.include(big, "the answer has 12000")
        })
      })
    )

    it.live("uses the prompts of all servers, and completes their arguments", () =>
      Effect.gen(function* () {
        const { host } = yield* connect
        yield* Effect.promise(async () => {
          // the host remembers the name from its last connection
          const { messages } = await host.getPrompt({ name: "b__greet", arguments: { who: "Ada" } })
          assert.deepStrictEqual(messages[0]!.content, { type: "text", text: "older: greet Ada" })
          const { prompts } = await host.listPrompts()
          assert.deepStrictEqual(
            prompts.map(({ name }) => name),
            ["a__greet", "b__greet"]
          )
          const argument = { name: "who", value: "A" }
          const complete = async (ref: Parameters<Client["complete"]>[0]["ref"]) =>
            (await host.complete({ ref, argument })).completion.values
          assert.deepStrictEqual(await complete({ type: "ref/prompt", name: "b__greet" }), ["older: greet A"])
          const template = { type: "ref/resource", uri: "toolscope://b/test://page/{n}" } as const
          assert.deepStrictEqual(await complete(template), ["older: test://page/{n} A"])
          const unknown = await host.getPrompt({ name: "b__gone" }).catch((error: unknown) => String(error))
          assert.include(unknown, 'no server offers "b__gone"')
        })
      })
    )

    it.live("sees the icons and the metadata of tools, and what servers say about all their tools", () =>
      Effect.gen(function* () {
        const { host } = yield* connect
        const { tools } = yield* Effect.promise(() => host.listTools())
        assert.deepInclude(tools[0], {
          name: "a__hello",
          icons: [{ src: "data:image/gif;base64,R0lG" }],
          _meta: { "example.org/group": "test" }
        })
        assert.include(tools.at(-1)!.description, 'Server "b" says about its tools: "Count from one."')
      })
    )

    it.live("hears of changes and log messages", () =>
      Effect.gen(function* () {
        const { heard, host } = yield* connect
        const uris = ["test://one", "toolscope://b/test://one"]
        yield* Effect.promise(async () => {
          await host.listResources()
          await host.listPrompts()
          if (mode === "legacy") for (const uri of uris) await host.subscribeResource({ uri })
          else {
            await host.listen({ promptsListChanged: true, resourcesListChanged: true, resourceSubscriptions: uris })
          }
        })
        const has = (method: string, params: object = {}) =>
          heard.some((one) => {
            const { _meta, ...said } = one.params ?? {}
            return one.method === method && isDeepStrictEqual(said, params)
          })
        // a server of the newest revision reports only what it was asked for, a moment later
        // oxlint-disable-next-line typescript/no-deprecated -- the protocol still has it
        const _meta = mode === "legacy" ? {} : { [LOG_LEVEL_META_KEY]: "info" }
        const change = setInterval(() => {
          for (const name of ["a__change", "b__change"]) void host.callTool({ name, _meta }).catch(() => {})
        }, 100)
        yield* until(
          () =>
            uris.every((uri) => has("notifications/resources/updated", { uri })) &&
            has("notifications/resources/list_changed") &&
            has("notifications/prompts/list_changed") &&
            ["a/shelf", "b/shelf"].every((logger) =>
              has("notifications/message", { level: "warning", data: "changed", logger })
            )
        ).pipe(
          Effect.ensuring(
            Effect.sync(() => {
              clearInterval(change)
            })
          )
        )
      })
    )
  })
}
