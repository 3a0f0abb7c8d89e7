/**
 * With `closingAnswer`, a budget of calls ends in an answer.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { resultsIn } from "./support.ts"

const Search = Tool.make("search", { contract: Contract.readOnly, handler: () => Effect.succeed("found") })

/** Searches until it is told to answer. */
const greedy = (width: number) =>
  ScriptedModel.layer((prompt) =>
    JSON.stringify(prompt).includes("Answer now")
      ? "So far."
      : Array.from({ length: width }, () => ({ call: "search" }))
  )

it.live.each(["calls", "attempts", "cohorts"])("every budget of %s keeps one for the answer", (name) =>
  Effect.gen(function* () {
    for (const width of [1, 8])
      for (let limit = 1; limit <= 6; limit++) {
        const run = Agent.run({
          prompt: "Go",
          tools: [Search],
          closingAnswer: true,
          session: { budget: { [name]: limit } }
        })
        const end = yield* Effect.provide(run, greedy(width))
        assert.deepInclude(end, { text: "So far." })
        assert.include([limit - 1, limit], end.usage[name]!.used)
      }
  })
)

it.live("sub-agents that share a budget each keep their answer", () =>
  Effect.gen(function* () {
    const tools = [
      Agent.asTool("scout", { description: "", tools: [Search], closingAnswer: true, languageModel: greedy(3) })
    ]
    for (let calls = 11; calls < 25; calls++) {
      const model = ScriptedModel.layer([["a", "b", "c"].map((task) => ({ call: "scout", params: { task } })), "Done."])
      const end = yield* Effect.provide(
        Agent.run({ prompt: "Go", tools, closingAnswer: true, session: { budget: { calls } } }),
        model
      )
      const answers = resultsIn(end.history).filter(({ isFailure }) => !isFailure)
      assert.deepStrictEqual([end._tag, answers.length], ["Answered", 3], `${calls} calls`)
    }
  })
)

it.live("an agent that answers early gives the kept call back to its session", () =>
  Effect.gen(function* () {
    const session = yield* Session.make({ budget: { calls: 2 } })
    yield* Effect.provide(
      Agent.run({ prompt: "Go", tools: [], closingAnswer: true, session }),
      ScriptedModel.layer(["Hi."])
    )
    assert.strictEqual(yield* session.fanout(Plan.call(Search)), "found")
  })
)
