/**
 * The row about rate limits.
 */
import { assert } from "@effect/vitest"
import { RateLimit } from "@toolscope/node"
import { call } from "./path.ts"
import { everywhere, ownHandlers, type Rule } from "./rules.ts"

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
  }
]
