/**
 * `request`, `command` and `once` in a configuration, and at the gateway. The server's own record judges.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { connect, textOf } from "../gateway/host.ts"
import { newFile } from "../support.ts"

const once = { effect: "destructive", identity: ["order"], once: true } as const

const configOf = (tools: object, file = newFile()) => {
  const args = [`${import.meta.dirname}/../fixtures/shop.ts`, file]
  return { mcpServers: { shop: { command: process.execPath, args, toolscope: { tools } } } } as Config.Config
}
const open = (tools: object, file?: string) => Effect.flatMap(Config.decode(configOf(tools, file)), McpTools.connect)
const linesIn = (file: string) => readFileSync(file, "utf8").trim().split("\n")

/** A model makes one call three times, in a job. The first response is lost, unless the server refuses the order. */
const countRequests = Effect.fnUntraced(function* (contract: unknown, order: string) {
  const file = newFile()
  const tools = yield* open({ refund: contract }, file)
  const turn = [{ call: "shop__refund", params: { order } }]
  const model = ScriptedModel.layer([turn, turn, turn, "Done."])
  yield* Agent.run({ prompt: "Go", tools }).pipe(Session.resumable("job"), Effect.provide([model, Log.layerMemory]))
  return linesIn(file).length
})

it.live("each kind allows the repeats that it promises", () =>
  Effect.gen(function* () {
    const cases = [
      ["request", "7", 1],
      ["request", "unknown", 3],
      ["command", "7", 3],
      [once, "unknown", 1],
      [{ ...once, kind: "request" }, "unknown", 3],
      [{ ...once, repeat: "keyed", key: "idempotency_key" }, "7", 2]
    ] as const
    for (const [contract, order, requests] of cases)
      assert.strictEqual(yield* countRequests(contract, order), requests, JSON.stringify([contract, order]))
  })
)

it.live("a wrong once is refused before a server starts, and a wrong name before any call", () =>
  Effect.gen(function* () {
    const wrong = ["once", { kind: "once" }, { once: true }, { once: ["order"] }]
    for (const refund of wrong)
      for (const start of [Config.decode(configOf({ refund })), McpTools.connect(configOf({ refund }))])
        assert.match((yield* Effect.flip(start as ReturnType<typeof open>)).message, /tools\/refund.*"once": true/s)
    assert.include((yield* Effect.flip(open({ refund: { ...once, kind: "command" } }))).message, "remove kind")
    assert.include((yield* Effect.flip(open({ refund: { ...once, identity: ["id"] } }))).message, 'names "id"')
  })
)

it.live("two gateways on one log give their host one payment, with its image", () =>
  Effect.gen(function* () {
    const [file, log] = [newFile(), Log.memory()]
    const tools = yield* open({ refund: once }, file)
    const pay = (conversation: string) =>
      Effect.flatMap(connect(tools, { conversation, log }), ({ call }) => call("shop__refund", { order: "pictured" }))
    const [first, second, other] = [yield* pay("ada"), yield* pay("ada"), yield* pay("bob")]
    assert.deepStrictEqual(second.content.slice(0, -1), first.content)
    assert.match(textOf(second), /^\[image\]\n.*was not done again/)
    assert.match(textOf(other), /already happened/)
    assert.lengthOf(linesIn(file), 1)
  })
)

it.live("a gateway without a log does not start with once, and refuses such a call to a server", () =>
  Effect.gen(function* () {
    const Pay = Tool.make("pay", { contract: Contract.once(() => "one"), handler: () => Effect.void })
    const whyNot = (...given: Parameters<typeof connect>) =>
      Effect.map(Effect.flip(Effect.sandbox(connect(...given))), Cause.pretty)
    assert.include(yield* whyNot([Pay]), "give the gateway the options conversation and log")
    const parameters = Schema.Struct({ order: Schema.String })
    const Loose = Tool.make("pay", { parameters, contract: Contract.once(["order"]), handler: () => Effect.void })
    assert.include(yield* whyNot([Loose], { log: Log.memory(), conversation: "ada" }), "give order a pattern")
    assert.include(yield* whyNot([], { log: Log.memory() }), "log needs conversation")
    const file = newFile()
    const { call } = yield* connect([], { servers: yield* McpTools.open(configOf({ refund: once }, file)) })
    assert.include(textOf(yield* call("shop__refund", { order: "7" })), "give the gateway the options")
    assert.strictEqual(readFileSync(file, "utf8"), "")
  })
)
