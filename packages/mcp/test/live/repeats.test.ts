/**
 * The fields of a configured contract that decide about a model's repeats. The server's own record judges.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Fanout } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { readFileSync } from "node:fs"
import { newFile } from "../support.ts"

const connect = (tools: object, file = newFile()) => {
  const shop = {
    command: process.execPath,
    args: [`${import.meta.dirname}/../fixtures/shop.ts`, file],
    toolscope: { tools }
  }
  return Effect.flatMap(Config.decode({ mcpServers: { shop } }), (config) => McpTools.connect(config))
}

/** A model calls the tool once with each of these parameters. The first answer is lost. */
const play = Effect.fnUntraced(function* (
  tool: string,
  contract: object,
  ...turns: ReadonlyArray<Record<string, string>>
) {
  const [file, warnings] = [newFile(), new Array<string>()]
  const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
  const tools = yield* Effect.provide(connect({ [tool]: contract }, file), logger)
  const model = ScriptedModel.layer([...turns.map((params) => [{ call: `shop__${tool}`, params }]), "Done."])
  yield* Effect.provide(Agent.run({ prompt: "Go", tools }), model)
  const got = readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, string>)
  return { got, tools, warnings }
})

const order = { order: "7" }

it.live("a lost answer blocks the duplicate even if a mask hides its words", () =>
  Effect.gen(function* () {
    const late = { order: "late" }
    const { got, tools } = yield* play("refund", { kind: "request", failure: "nothing" }, late, late)
    assert.lengthOf(got, 1)
    const refund = tools.find(({ name }) => name === "shop__refund")!
    const { message } = yield* Effect.flip(Fanout.call(refund, late as never) as Effect.Effect<unknown, Error>)
    assert.match(message, /McpAnswerLost.*<redacted>/)
    assert.notInclude(message, "hidden")
  })
)

it.live("`key` is hidden from the model, filled with a UUID, and the same in a repeat", () =>
  Effect.gen(function* () {
    const other = { order: "8", idempotency_key: "the model's own" }
    const { got, tools, warnings } = yield* play(
      "charge",
      { repeat: "keyed", key: "idempotency_key" },
      order,
      order,
      other
    )
    const keys = got.map((params) => params["idempotency_key"]!)
    for (const key of keys) assert.match(key, /^[\da-f-]{36}$/)
    assert.deepStrictEqual(
      keys.map((key) => key === keys[0]),
      [true, true, false]
    )
    const charge = tools.find(({ name }) => name === "shop__charge")!
    assert.notInclude(JSON.stringify(McpTools.entryOf(charge)!.inputSchema), "idempotency_key")
    assert.isEmpty(warnings)
  })
)

for (const [contract, fault] of [
  [{ repeat: "keyed" }, /refund: repeat is "keyed", but the server would get no key/],
  [{ key: "token" }, /refund\/key: key names "token", which is no parameter: the tool has "order"/],
  [{ identity: ["order", "ordre"] }, /refund\/identity: identity names "ordre"/],
  [{ key: "idempotency_key", identity: ["idempotency_key"] }, /identity names "idempotency_key"/],
  [{ identity: [] }, /refund\/identity/],
  [{ landsWithin: "soon" }, /refund\/landsWithin.*duration/],
  [{ landsWithin: -1 }, /refund\/landsWithin.*duration/]
] as const)
  it.live(`${JSON.stringify(contract)} is refused at the start`, () =>
    Effect.map(Effect.flip(connect({ refund: contract })), ({ message }) => assert.match(message, fault))
  )

it.live("`landsWithin` is read like the durations of a plan", () =>
  Effect.map(connect({ refund: { landsWithin: "90s" } }), ([refund]) =>
    assert.include(refund!.contract, { landsWithin: 90_000 })
  )
)

it.live("`identity` holds a repeat with other values, and lets another order through", () =>
  Effect.gen(function* () {
    const calls = [
      { order: "7", note: "a" },
      { order: "7", note: "b" },
      { order: "8", note: "a" }
    ]
    assert.deepStrictEqual((yield* play("refund", { identity: ["order"] }, ...calls)).got, [calls[0]!, calls[2]!])
  })
)

it.live("`holdRepeats: false` lets the repeat run", () =>
  Effect.map(play("refund", { holdRepeats: false }, order, order), ({ got }) => assert.lengthOf(got, 2))
)
