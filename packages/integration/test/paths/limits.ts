/**
 * The rows about rate limits, `Agent.withLimits` and quotas.
 */
import { assert } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Log } from "@toolscope/core"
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

/** An answer costs 15 tokens. */
const paidSearch = (searchCost = 100) => {
  const paid = { answers: 0, searches: 0 }
  const setup: Setup = {
    tools: [
      { name: "search", contract: { effect: "none" }, cost: { tokens: searchCost }, execute: () => ++paid.searches }
    ],
    answer: { price: { tokens: 15 }, onAnswer: () => paid.answers++ }
  }
  return { paid, setup }
}

/** The model asks for three searches. */
const underBudget =
  (tokens: number, searchCost: number, searches: number): Rule["check"] =>
  async (path) => {
    const { paid, setup } = paidSearch(searchCost)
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
  },
  {
    name: "a quota counts paid tools across executions",
    cells: { ...inEffects, ...ownHandlers("a tool of effect/ai declares no cost") },
    check: async (path) => {
      const { paid, setup } = paidSearch(100_000)
      const quota = { id: "ada", costs: { tokens: 190_000 } }
      const inLog = Effect.provideService(Log.Current, Log.memory())
      const execute = () => inLog(Agent.withLimits(path.asEffect!(setup, [call("search")]).answer, { quota }))
      await run(execute())
      assert.propertyVal(await run(Effect.flip(execute())), "quota", "ada")
      const { tokens } = await run(inLog(Agent.quotaUsage(quota)))
      assert.deepStrictEqual(
        [paid.searches, tokens],
        [1, { limit: 190_000, used: 100_000 + 15 * paid.answers, reserved: 0 }]
      )
    }
  },
  {
    name: "a chat's quota holds a paid tool back until a top-up, and no model reads its id",
    cells: { ...everywhere, ...outsideChats("has no chat service, so Agent.withLimits takes its quota") },
    check: async (path) => {
      const { paid, setup } = paidSearch()
      const costs = { tokens: 280 }
      await using chat = await path.open({ ...setup, quota: () => ({ id: "secret-id", costs }) })
      await chat.turn(call("search", "a"))
      costs.tokens = 100 + 15 * paid.answers + 99
      await chat.turn(call("search", "b"))
      assert.strictEqual(paid.searches, 1)
      assert.include(chat.read(), "the usage limit has been reached")
      assert.notInclude(chat.read(), "secret-id")
      costs.tokens = 1_000
      await chat.turn(call("search", "b"))
      assert.strictEqual(paid.searches, 2)
    }
  }
]
