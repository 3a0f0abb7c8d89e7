/**
 * The rows about rate limits and `Agent.withLimits`.
 */
import { assert } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { RateLimit } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { run } from "./chats.ts"
import { call, type Setup } from "./path.ts"
import { everywhere, onEffectAi, outsideChats, ownHandlers, type Rule, runs } from "./rules.ts"

const inEffects = {
  ...everywhere,
  ...outsideChats("runs outside the application's Effect"),
  ...onEffectAi<typeof runs>(runs),
  background: "only a chat service has such calls, and chat.send warns that it leaves the operator"
}

/** An answer costs 15 tokens. The model asks for three searches. */
const underBudget =
  (tokens: number, searchCost: number, searches: number): Rule["check"] =>
  async (path) => {
    const paid = { answers: 0, searches: 0 }
    const setup: Setup = {
      tools: [
        { name: "search", contract: { effect: "none" }, cost: { tokens: searchCost }, execute: () => ++paid.searches }
      ],
      answer: { price: { tokens: 15 }, onAnswer: () => paid.answers++ }
    }
    const { answer, continues } = path.asEffect!(
      setup,
      ["a", "b", "c"].map((id) => call("search", id))
    )
    const error = await run(Effect.flip(Agent.withLimits(answer, { budget: { costs: { tokens } } })))
    assert.instanceOf(error, Agent.LimitExceeded)
    assert.strictEqual(error.spent["tokens"], 15 * paid.answers + searchCost * paid.searches)
    assert.isAtMost(error.spent["tokens"]!, tokens)
    assert.isAtLeast(paid.searches, searches)
    if (!continues) return
    await run(answer)
    assert.strictEqual(paid.searches, 3)
  }

export const limits: ReadonlyArray<Rule> = [
  {
    name: "a rate limit spaces the calls, and their wait is no timeout",
    cells: { ...everywhere, ...ownHandlers("a tool of effect/ai has no limit: its handler has its own") },
    check: async (path) => {
      const times: Array<number> = []
      const limit = RateLimit.tool({ key: crypto.randomUUID(), limit: 1, window: 200 })
      const execute = () => times.push(Date.now())
      await using chat = await path.open({
        tools: [{ name: "search", contract: { effect: "none" }, timeout: 100, limit, execute }]
      })
      await chat.turn(call("search", "a"), call("search", "b"), call("search", "c"))
      assert.lengthOf(times, 3)
      for (const i of [1, 2]) assert.isAtLeast(times[i]! - times[i - 1]!, 200)
    }
  },
  {
    name: "Agent.withLimits counts models, and fails before it overspends",
    cells: inEffects,
    check: underBudget(15, 0, 0)
  },
  {
    name: "Agent.withLimits counts paid tools, and no model reads that it is spent",
    cells: { ...inEffects, ...ownHandlers("a tool of effect/ai declares no cost") },
    check: underBudget(290, 100, 2)
  }
]
