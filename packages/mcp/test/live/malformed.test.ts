/**
 * Invalid answers, and schemas that take forever to check: only their own call fails, and it does not wait for its timeout.
 */
import { assert, describe, it } from "@effect/vitest"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { Gateway, McpTools } from "@toolscope/mcp"
import { Client } from "@modelcontextprotocol/sdk/client/index.js"
import { InMemoryTransport } from "@modelcontextprotocol/sdk/inMemory.js"
import * as Effect from "effect/Effect"
import { config, errorOf, outcomesOf, reads, reportOf, serverOf } from "../support.ts"

const raw = serverOf("raw.ts")
const connected = () =>
  McpTools.connect(config({ s: raw("plain", undefined, reads("noResult", "noError", "batch", "deep")) }))

describe("an answer", () => {
  it.live("that is not valid JSON-RPC ends its call at once", () =>
    Effect.gen(function* () {
      const tools = yield* connected()
      for (const name of ["noResult", "noError"]) {
        const report = yield* reportOf(tools, { call: `s__${name}` })
        assert.deepStrictEqual(outcomesOf(report), ["Failed"])
        assert.strictEqual(errorOf(report)?._tag, "McpAnswerLost")
        assert.include(errorOf(report)?.message, "it is not valid JSON-RPC")
      }
    })
  )

  it.live("may come in a batch", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* reportOf(yield* connected(), { call: "s__batch" })).value, "fine")
    })
  )

  it.live("that is nested too deeply fails its call, and the host gets an error", () =>
    Effect.gen(function* () {
      const tools = yield* connected()
      const report = yield* reportOf(tools, { call: "s__deep" })
      assert.deepStrictEqual(outcomesOf(report), ["Failed"])
      assert.include(errorOf(report)?.message, "nested too deeply")
      const [ours, theirs] = InMemoryTransport.createLinkedPair()
      const host = new Client({ name: "host", version: "1.0.0" })
      yield* Gateway.serve(ours, { tools })
      yield* Effect.promise(() => host.connect(theirs))
      const { content, isError } = yield* Effect.promise(() => host.callTool({ name: "s__deep" }))
      assert.isTrue(isError)
      assert.include(JSON.stringify(content), "nested too deeply")
    })
  )
})

describe("a schema of a server", () => {
  for (const name of ["pattern", "references", "unique"]) {
    it.live(`that takes forever to check blocks us for a moment only (${name})`, () =>
      Effect.gen(function* () {
        const report = yield* reportOf(yield* connected(), { call: `s__${name}` })
        assert.strictEqual(errorOf(report)?.reason?._tag, "MalformedResult")
        assert.include(JSON.stringify(errorOf(report)), "more than 2000 ms")
        // the tool has answered, and may have acted
        assert.notStrictEqual(report.calls[0]!.outcome._tag, "Cancelled")
      })
    )
  }

  it.live("has descriptions without control characters, and unchanged values", () =>
    Effect.gen(function* () {
      const tool = (yield* connected()).find((one) => one.name === "s__words")!
      const { properties } = parametersJsonSchemaOf(tool) as { properties: { default: Record<string, unknown> } }
      assert.strictEqual(properties.default.description, "turned")
      assert.deepStrictEqual(properties.default.enum, ["\u202eturned\u{e0041}\u001b[31m"])
      assert.deepStrictEqual(McpTools.entryOf(tool)?.inputSchema, parametersJsonSchemaOf(tool))
    })
  )

  it.live("that is nested too deeply makes only its own tool unusable", () =>
    Effect.gen(function* () {
      const { leftOut, tools } = yield* McpTools.open(config({ s: raw("deepList") }))
      assert.deepStrictEqual(leftOut, [{ server: "s", kind: "tool", name: "deep", why: "it is nested too deeply" }])
      assert.deepStrictEqual(
        (yield* tools).map(({ name }) => name),
        ["s__ok"]
      )
    })
  )
})
