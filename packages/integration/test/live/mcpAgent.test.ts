/**
 * Agents that use the tools of MCP servers.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log, Questions, Session } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { fileURLToPath } from "node:url"
import { calls, resultsIn } from "../../../agent/test/support.ts"
import { config, everything, newFile, reads, serverOf } from "../../../mcp/test/support.ts"

describe("an agent", () => {
  it.live("can call a tool that its MCP server has added during the run", () =>
    Effect.gen(function* () {
      const server = {
        command: process.execPath,
        args: [fileURLToPath(new URL("../../../mcp/test/fixtures/changing.ts", import.meta.url)), newFile()],
        ...reads("change", "still")
      }
      const { tools } = yield* McpTools.open(config({ s: server }))
      const script = [
        calls(["1", "s__two"]),
        calls(["2", "s__change", { what: "add" }]),
        // the server answers in order, so its new list comes before this answer
        calls(["3", "s__still"]),
        calls(["4", "s__two"]),
        "Done."
      ]
      const end = yield* Effect.provide(Agent.run({ prompt: "go", tools }), ScriptedModel.layer(script))
      const results = resultsIn(end.history)
      assert.deepStrictEqual(
        results.map(({ isFailure }) => isFailure),
        [true, false, false, false]
      )
      assert.strictEqual(results[3]!.result, "two")
    })
  )

  it.live("passes on the question of an MCP server, and the answer", () =>
    Effect.gen(function* () {
      const tools = yield* McpTools.connect(config({ s: serverOf("newest.ts")("plain") }))
      const end = yield* Session.run(Agent.run({ prompt: "go", tools }), { id: "s", log: Log.memory() }).pipe(
        Effect.provide(ScriptedModel.layer([calls(["1", "s__asks"]), "Done."])),
        Effect.provide(Questions.answering(({ id }, { answer }) => answer(id, { room: 7 })))
      )
      assert.strictEqual(resultsIn(end.history)[0]!.result, 'accept: {"room":7}')
    })
  )

  it.live("shows the images of an MCP server to the model as files", () =>
    Effect.gen(function* () {
      const { tools } = yield* McpTools.open(config({ s: everything() }))
      const image = (yield* tools).find(({ name }) => /image/i.test(name))!
      const model = ScriptedModel.layer([calls(["1", image.name]), "Done."])
      const end = yield* Effect.provide(Agent.run({ prompt: "go", tools }), model)
      assert.containSubset(resultsIn(end.history)[0]!.modelOutput, [
        { type: "text" },
        { type: "file", mediaType: "image/png" }
      ])
    })
  )
})
