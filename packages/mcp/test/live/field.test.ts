/**
 * Servers as they really are: they write what no SDK would, and their tools can be used all the same.
 */
import { assert, describe, it } from "@effect/vitest"
import { Client, InMemoryTransport, type ProgressCallback } from "@modelcontextprotocol/client"
import { Gateway, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { writeFileSync } from "node:fs"
import { config, errorOf, newFile, outcomesOf, reads, reportOf, serverOf, web } from "../support.ts"

const field = serverOf("field.ts")
const open = (extra = {}) => McpTools.open(config({ s: field("plain", undefined, { ...reads(), ...extra }) }))

describe("a list of tools", () => {
  it.live("offers the tools that can be used, and names the others", () =>
    Effect.gen(function* () {
      const { leftOut, tools } = yield* open()
      const names = (yield* tools).map(({ name }) => name)
      assert.includeMembers(names, ["s__noDescription", "s__noType", "s__list", "s__screenshot"])
      assert.notInclude(names, "s__odd")
      assert.deepStrictEqual(
        leftOut.map(({ name, server }) => [server, name]),
        [["s", "odd"]]
      )
      assert.include(leftOut[0]!.why, "inputSchema")
    })
  )

  it.live("keeps its resources and prompts beside odd ones, which are named", () =>
    Effect.gen(function* () {
      const servers = yield* open()
      const listed = yield* Effect.promise(() => {
        const { signal } = new AbortController()
        const methods = ["resources/list", "resources/templates/list", "prompts/list"] as const
        return Promise.all(methods.map((method) => servers.pass({ method, params: {} }, signal)))
      })
      assert.deepStrictEqual(listed, [
        { resources: [{ uri: "test://fine", name: "fine" }] },
        { resourceTemplates: [{ uriTemplate: "test://{n}", name: "fine" }] },
        { prompts: [{ name: "s__fine" }] }
      ])
      assert.deepStrictEqual(
        servers.leftOut.map(({ kind, name }) => [kind, name]),
        [
          ["tool", "odd"],
          ["resource", "test://odd"],
          ["resource template", "odd"],
          ["prompt", "odd"]
        ]
      )
    })
  )

  it.live("has only the tools that the configuration wants", () =>
    Effect.gen(function* () {
      const names = (servers: McpTools.Servers) => Effect.map(servers.tools, (tools) => tools.map(({ name }) => name))
      assert.deepStrictEqual(yield* names(yield* open({ includeTools: ["list", "noType"], excludeTools: ["list"] })), [
        "s__noType"
      ])
      const own = yield* open({ includeTools: ["list", "noType"], toolscope: { tools: { noType: false } } })
      assert.deepStrictEqual(yield* names(own), ["s__list"])
    })
  )
})

describe("an answer", () => {
  const values = (tool: string, params = {}) =>
    Effect.gen(function* () {
      const { tools } = yield* open()
      return yield* reportOf(yield* tools, { call: `s__${tool}`, params, timeout: "20 seconds" })
    })

  for (const [tool, what, value] of [
    ["idAsText", "with its id as text", "fine"],
    ["behindText", "behind other text on its line", "fine"],
    ["list", "that is a list, as the schema says", ["a", "b"]],
    ["screenshot", "to a call without a parameter that has a default", "png"],
    [
      "partly",
      "with a part that cannot be read",
      "page 1\n[part 2 of the answer cannot be read: mimeType: Invalid input: expected string, received undefined]"
    ],
    [
      "chart",
      "with an image beside its data",
      { structuredContent: { points: 12 }, content: [{ type: "image", data: "R0lG", mimeType: "image/gif" }] }
    ]
  ] as const) {
    it.live(`${what} is the value`, () =>
      Effect.map(values(tool), (report) => {
        assert.deepStrictEqual([outcomesOf(report), report.value], [["Succeeded"], value])
      })
    )
  }

  it.live("that is no JSON ends its call at once, if it tells which one", () =>
    Effect.map(values("broken"), (report) => {
      assert.deepStrictEqual(outcomesOf(report), ["Unknown"])
      assert.include(errorOf(report)!.message, "it is not valid JSON")
    })
  )

  it.live("gives the reason of a failure also in its data", () =>
    Effect.map(values("failsInData"), (report) => {
      assert.strictEqual(errorOf(report)!.message, '{"why":"a bracket is missing"}')
    })
  )
})

describe("progress", () => {
  it.live("keeps a call alive that works for longer than its time limit", () =>
    Effect.gen(function* () {
      const { tools } = yield* open()
      const report = yield* reportOf(yield* tools, { call: "s__works", timeout: "2 seconds" })
      assert.deepStrictEqual([outcomesOf(report), report.value], [["Succeeded"], "encoded"])
    })
  )
})

describe("the host of a gateway", () => {
  const hostOf = (servers: McpTools.Servers) =>
    Effect.gen(function* () {
      const [ours, theirs] = InMemoryTransport.createLinkedPair()
      yield* Gateway.serve(ours, { tools: [], servers })
      const host = new Client({ name: "host", version: "1" })
      yield* Effect.promise(() => host.connect(theirs))
      return host
    })

  it.live("gets images of a plan as images, and progress without a total", () =>
    Effect.gen(function* () {
      const host = yield* hostOf(yield* open())
      const fanout = (tool: string, onprogress: ProgressCallback = () => {}) =>
        Effect.promise(() =>
          host.callTool({ name: "fanout", arguments: { plan: { call: `s__${tool}` } } }, { onprogress })
        )
      const { content } = yield* fanout("chart")
      assert.deepInclude(content, { type: "image", data: "R0lG", mimeType: "image/gif" })
      const steps: Array<number> = []
      yield* fanout("steps", ({ progress }) => steps.push(progress))
      assert.isAtLeast(steps.length, 3)
    })
  )

  it.live("gets data that only looks like a content block, and the images of a plan that failed", () =>
    Effect.gen(function* () {
      const host = yield* hostOf(yield* open())
      const fanout = (plan: object) => Effect.promise(() => host.callTool({ name: "fanout", arguments: { plan } }))
      assert.include(JSON.stringify((yield* fanout({ call: "s__machine" })).content), "vm1")
      const { content } = yield* fanout({
        all: [
          { id: "a", call: "s__chart" },
          { id: "b", call: "s__failsInData" }
        ]
      })
      assert.deepInclude(content, { type: "image", data: "R0lG", mimeType: "image/gif" })
      assert.lengthOf(JSON.stringify(content).match(/R0lG/g)!, 1)
    })
  )

  it.live("gets the tool's own error when the outcome is unknown", () =>
    Effect.gen(function* () {
      const host = yield* hostOf(yield* open())
      const { content } = yield* Effect.promise(() => host.callTool({ name: "s__timesOut" }))
      assert.deepStrictEqual(content[0], { type: "text", text: "Timeout while clicking" })
      assert.include(JSON.stringify(content[1]), "OUTCOME UNKNOWN")
    })
  )

  it.live("gets only the beginning of a log message that would close its connection", () =>
    Effect.gen(function* () {
      const host = yield* hostOf(yield* open())
      const logged = new Promise((resolve) => {
        host.setNotificationHandler("notifications/message", resolve)
      })
      yield* Effect.promise(() => host.callTool({ name: "s__logs" }))
      assert.isBelow(JSON.stringify(yield* Effect.promise(() => logged)).length, 1_000_000)
    })
  )

  it.live("is greeted while a server is still starting, and gets its tools later", () =>
    Effect.gen(function* () {
      const file = newFile()
      const servers = yield* McpTools.open(config({ fast: field("plain"), slow: field("slow", file) }), {
        unusable: "retry"
      })
      const host = yield* hostOf(servers)
      const names = (tools: ReadonlyArray<{ readonly name: string }>) => tools.map(({ name }) => name)
      const first = (yield* Effect.promise(() => host.listTools())).tools
      assert.notInclude(names(first), "slow__noType")
      assert.include(first.at(-1)!.description, 'Server "slow" is still starting')
      const call = host.callTool({ name: "slow__noType" })
      writeFileSync(file, "start")
      assert.deepStrictEqual((yield* Effect.promise(() => call)).content, [{ type: "text", text: "fine" }])
      assert.include(names((yield* Effect.promise(() => host.listTools())).tools), "slow__noType")
    })
  )

  it.live("gets the tools of a server that was down when the gateway started", () =>
    Effect.gen(function* () {
      const { port, url } = yield* Effect.scoped(web(""))
      const servers = yield* McpTools.open(config({ web: { url } }), { unusable: "retry" })
      const host = yield* hostOf(servers)
      const names = async () => (await host.listTools()).tools.map(({ name }) => name)
      assert.deepStrictEqual(yield* Effect.promise(names), ["fanout"])
      assert.deepStrictEqual(
        servers.failures.map(({ reason }) => reason._tag),
        ["Unreachable"]
      )
      yield* web(`port=${port}`)
      yield* Stream.runHead(Stream.filter(servers.changes, (tools) => tools.length > 0))
      assert.include(yield* Effect.promise(names), "web__slow")
    })
  )
})
