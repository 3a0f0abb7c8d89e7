/**
 * Toolscope calls the tools of `library.py`. The server's ledger shows what has happened.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Fanout, PlanDocument, Questions, Report, type Tool } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePort } from "../llama/server.ts"
import type { Verdicts } from "./checks.ts"
import { type Library, offline, programIn, serve } from "./environments.ts"

export type Transport = "stdio" | "http"

export const contracts = {
  quote: "readOnly",
  shelve: "readOnly",
  count: "readOnly",
  renew: "readOnly",
  enrol: "request",
  lend: "request",
  bind: "request"
} as const

/** The entry of a configuration that starts the server. */
export const entryOf = ({ environment, module }: Library, ledger: string): Config.Stdio & { args: Array<string> } => ({
  command: programIn(environment),
  args: [join(import.meta.dirname, "library.py"), module, ledger],
  env: offline
})

type Tools = ReadonlyArray<Tool.Any>

interface Server {
  readonly tools: Tools
  /** The same tools, under the handshake of 2025. */
  readonly olderTools: Tools
  readonly timesOf: (line: string) => number
}

const start = (tools: Tools, name: string, params: object = {}) =>
  Effect.flatMap(PlanDocument.decode({ toolscope: 1, plan: { call: `library__${name}`, params } }, tools), (decoded) =>
    Fanout.start(decoded.plan, decoded.settings)
  )

const call = Effect.fnUntraced(function* (tools: Tools, name: string, params?: object) {
  const handle = yield* start(tools, name, params)
  return Report.toJson(yield* handle.report).calls[0]!
})

const until = (holds: () => boolean) => Effect.repeat(Effect.sleep("20 millis"), { until: holds })

const label = { author: "Brontë", language: "EN", shelf: "2/14", genre: "novel" }

const checksOf = ({ olderTools, timesOf, tools }: Server) => ({
  "nested models arrive with their defaults": Effect.gen(function* () {
    const { value } = yield* call(tools, "quote", { loan: { book: { title: "Emma" }, until: "2030-05-01" } })
    assert.deepEqual(value, { book: { title: "Emma", medium: "paper" }, until: "2030-05-01" })
  }),
  "patterns accept what Python accepts": Effect.gen(function* () {
    assert.match(JSON.stringify((yield* call(tools, "shelve", label)).value), /Brontë EN 2\/14 novel/)
  }),
  "patterns refuse what no dialect accepts": Effect.gen(function* () {
    const { message } = yield* Effect.flip(call(tools, "shelve", { ...label, author: "two words" }))
    assert.match(message, /author/)
  }),
  "a pattern in a result keeps a write successful": Effect.gen(function* () {
    assert.deepEqual((yield* call(tools, "enrol", { name: "Ægir" })).value, { name: "Ægir" })
  }),
  "a tool's error keeps its words": Effect.gen(function* () {
    assert.match(JSON.stringify((yield* call(tools, "renew")).error), /Another reader/)
  }),
  "a question is asked under the handshake of 2025": Effect.gen(function* () {
    assert.match(JSON.stringify((yield* call(olderTools, "lend")).value), /agreed/)
  }),
  "a write that cannot ask names the remedy, and is not repeated": Effect.gen(function* () {
    const { error, outcome } = yield* call(tools, "lend")
    if (outcome === "Succeeded") return
    assert.match(JSON.stringify(error), /2025-11-25/)
    const before = timesOf("lent")
    const lend = [{ call: "library__lend" }]
    yield* Effect.provide(Agent.make("clerk", { tools }).run("Lend it"), ScriptedModel.layer([lend, lend, "Sorry."]))
    assert.equal(timesOf("lent"), before + 1)
  }),
  "a stopped write has ended, or is left behind": Effect.gen(function* () {
    const handle = yield* start(tools, "bind")
    yield* until(() => timesOf("binding") === 1)
    yield* handle.stop()
    const { leftBehind } = Report.toJson(yield* handle.report).calls[0]!
    assert.ok(leftBehind || timesOf("bound") === 1, "the report says that a running write has ended")
    yield* until(() => timesOf("bound") === 1)
    assert.equal((yield* call(tools, "count")).outcome, "Succeeded")
  })
})

const agrees = Questions.answering(({ id }, { answer }) => answer(id, { agreed: true }))

export const checkServer = Effect.fnUntraced(
  function* (verdicts: Verdicts, folder: string, library: Library, transport: Transport) {
    const title = `server ${library.title} over ${transport}`
    const ledger = join(folder, title)
    writeFileSync(ledger, "")
    const local = entryOf(library, ledger)
    const port = yield* Effect.promise(freePort)
    if (transport === "http") yield* serve(local.command, [...local.args, String(port)], port)
    const entry = transport === "http" ? { url: `http://127.0.0.1:${port}/mcp` } : local
    const connect = (more: object) => {
      const toolscope = { tools: contracts, startTimeout: "2 minutes", ...more }
      return Effect.flatMap(Config.decode({ mcpServers: { library: { ...entry, toolscope } } }), McpTools.connect)
    }
    const tools = yield* connect({})
    const olderTools = transport === "http" ? yield* connect({ protocol: "2025-11-25" }) : tools
    const timesOf = (line: string): number =>
      readFileSync(ledger, "utf8")
        .split("\n")
        .filter((one) => one === line).length
    for (const [name, check] of Object.entries(checksOf({ tools, olderTools, timesOf })))
      yield* verdicts.check(`${title}: ${name}`, check)
  },
  Effect.scoped,
  Effect.provide(agrees)
)
