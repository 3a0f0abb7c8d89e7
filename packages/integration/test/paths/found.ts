/**
 * The rows of a probe that supplies a lost result.
 */
import { assert } from "@effect/vitest"
import { contract } from "@toolscope/promise"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, hang, noLog, outsideChats, type Rule } from "./rules.ts"

const withLog = { ...everywhere, ...outsideChats(noLog) } as const

const probe = () => contract.found("ticket 17")

/** Opens a ticket, and loses the response. */
const opening = (did: Array<string>, more: Partial<Spec>): Spec => ({
  name: "open",
  contract: contract.request({ probe }),
  execute: async ({ id }) => {
    did.push(id)
    await sleep(100)
    throw Object.assign(new Error("Bad gateway"), { status: 502 })
  },
  ...more
})

export const found: ReadonlyArray<Rule> = [
  {
    name: "after a lost response, the model reads the result that the probe has found",
    cells: { ...everywhere, restart: "the rule has a single action" },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [opening(did, {})] })
      await chat.turn(call("open"))
      assert.include(chat.read(), "ticket 17")
      assert.notMatch(chat.read(), /Bad gateway|may have/)
      assert.deepStrictEqual([did, (await chat.inbox?.()) ?? []], [["a"], []])
    }
  },
  {
    name: "after a timeout, the model reads the result that the probe has found",
    cells: { ...everywhere, restart: "the rule has a single action" },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [opening(did, { execute: hang, timeout: 200 })] })
      await chat.turn(call("open"))
      assert.include(chat.read(), "ticket 17")
      assert.notMatch(chat.read(), /timed out|may have/i)
    }
  },
  {
    name: "under once, a later call shares the result that the probe has found",
    cells: withLog,
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [opening(did, { contract: contract.once(["id"], { probe }) })] })
      for (const _ of [1, 2]) await chat.turn(call("open"))
      assert.include(chat.read(), "ticket 17")
      assert.deepStrictEqual([did, await chat.inbox!()], [["a"], []])
    }
  },
  {
    name: "under once, a later call gets the result that the probe finds only then",
    cells: withLog,
    check: async (path, { did }) => {
      let isVisible = false
      const lateProbe = () => (isVisible ? probe() : Promise.reject(new Error("it may still arrive")))
      const terms = contract.once(["id"], { probe: lateProbe, probeSeesAll: true })
      await using chat = await path.open({ tools: [opening(did, { contract: terms })] })
      await chat.turn(call("open"))
      assert.notInclude(chat.read(), "ticket 17")
      isVisible = true
      await sleep(10_000)
      await chat.turn(call("open"))
      assert.include(chat.read(), "ticket 17")
      assert.deepStrictEqual([did, await chat.inbox!()], [["a"], []])
    }
  }
]
