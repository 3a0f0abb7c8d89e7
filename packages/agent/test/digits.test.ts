/**
 * A long integer that a model writes reaches its tool exactly, or not at all. A result without JSON fails no turn.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { suspendedBy } from "./chats.ts"
import { continueGolden } from "./golden.ts"
import { calls, resultsOf } from "./support.ts"

const id = 4100200300400500601n

const world = (approval: "always" | "never" = "never") => {
  const got: Array<unknown> = []
  const taking = (name: string, schema: Schema.Codec<unknown, unknown>) =>
    Tool.make(name, {
      parameters: Schema.Struct({ id: schema }),
      contract: Contract.irreversible,
      approval,
      handler: ({ id }) => Effect.sync(() => void got.push(id))
    })
  const tools = [taking("number", Schema.Number), taking("text", Schema.String), taking("big", Schema.BigInt)]
  const run = (turn: ScriptedModel.Turn, options: Pick<Agent.Options<typeof tools>, "repair"> = {}) =>
    Effect.provide(Agent.run({ prompt: "go", tools, ...options }), ScriptedModel.layer([turn, "Done."]))
  return { got, run, tools }
}

describe("a long integer from a model", () => {
  const written = `{"id":${id}}`

  it.effect("reaches the tools that can hold it, and the others are refused with its place", () =>
    Effect.gen(function* () {
      const { got, run } = world()
      const plan = `{"toolscope":1,"plan":{"call":"big","params":${written}}}`
      const end = yield* run(calls(["a", "number", written], ["b", "text", written], ["c", "fanout", plan]))
      assert.deepStrictEqual(got, [`${id}`, id])
      assert.match(resultsOf(end)["a"]!.result.message, /\/id: .*cannot hold 4100200300400500601/)
      // the model reads its own digits again
      assert.include(JSON.stringify(end.history), `"params":{"id":"${id}"}`)
    })
  )

  it.effect("is refused if the provider's package has already parsed it", () =>
    Effect.gen(function* () {
      const { got, run } = world()
      const end = yield* run(calls(["a", "number", JSON.parse(written)], ["b", "number", { id: 6.02e23 }]))
      assert.deepStrictEqual(got, [6.02e23])
      assert.include(resultsOf(end)["a"]!.result.message, "the number at /id is too long")
    })
  )

  it.effect("is refused if a repair has rounded it", () =>
    Effect.gen(function* () {
      const { got, run } = world()
      const broken = calls(["a", "text", `{"id":${id},}`])
      yield* run(broken, { repair: ({ text }) => JSON.parse(text.replace(",}", "}")) })
      yield* run(broken, { repair: ({ text }) => text.replace(",}", "}") })
      assert.deepStrictEqual(got, [`${id}`])
    })
  )

  it.effect("keeps its digits in a stored session", () =>
    Effect.gen(function* () {
      const { got, tools } = world("always")
      const log = Log.memory()
      const run = (script: ScriptedModel.Script) =>
        Effect.provide(Session.run(Agent.run({ prompt: "go", tools }), { id: "s", log }), ScriptedModel.layer(script))
      const [approval] = suspendedBy(yield* Effect.flip(run([calls(["a", "big", written])])))
      assert.deepStrictEqual(approval!.params, { id: `${id}` })
      yield* Session.answer(log, "s", approval!.id, true)
      yield* run(["Done."])
      assert.deepStrictEqual(got, [id])
    })
  )

  it.effect("replays as it ran in a session that 0e67a7d4 stored: rounded, or refused", () =>
    Effect.gen(function* () {
      const { got, tools } = world()
      const end = yield* continueGolden("0e67a7d4/longInteger", tools)
      assert.strictEqual(end._tag, "Answered")
      const results = resultsOf(end, 1)
      assert.deepStrictEqual(
        [results["a"]!.isFailure, results["b"]!.isFailure, results["c"]!.isFailure],
        [false, true, false]
      )
      assert.deepStrictEqual(got, [])
    })
  )
})

describe("a result with a bigint and a cycle", () => {
  it.effect("reaches the model as JSON", () =>
    Effect.gen(function* () {
      const row: Record<string, unknown> = { id }
      row["self"] = row
      const tools = [Tool.make("insert", { contract: Contract.irreversible, handler: () => Effect.succeed(row) })]
      const model = ScriptedModel.layer([calls(["a", "insert"]), "Done."])
      const end = yield* Effect.provide(Agent.run({ prompt: "go", tools }), model)
      assert.deepStrictEqual(resultsOf(end)["a"]!.result, { id: `${id}`, self: "[circular]" })
    })
  )
})
