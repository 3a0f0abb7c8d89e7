/**
 * The rows of `once`.
 */
import { assert } from "@effect/vitest"
import { contract, type Done } from "@toolscope/promise"
import { Refusal } from "@toolscope/core"
import * as z from "zod"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, noLog, outsideChats, type Rule, runs } from "./rules.ts"

const withLog = { ...everywhere, ...outsideChats(noLog) } as const

const noRetry = "this table passes no `retry` to the tools of that path"

const paying = (did: Array<string>, ...faults: ReadonlyArray<unknown>): Spec => ({
  name: "pay",
  contract: contract.once(["id"]),
  execute: async ({ id }) => {
    const fault = faults[did.push(id) - 1]
    await sleep(100)
    if (fault !== undefined) throw fault
    return `receipt ${did.length}`
  }
})

export const once: ReadonlyArray<Rule> = [
  {
    name: "under once, a later call gets the first one's result, and another identity runs",
    cells: withLog,
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [paying(did)] })
      await chat.turn(call("pay"))
      await chat.turn(call("pay"))
      assert.include(chat.read(), "receipt 1")
      await chat.turn(call("pay", "b"))
      assert.deepStrictEqual([did, await chat.inbox!()], [["a", "b"], []])
    }
  },
  {
    name: "under once, the model reads that a result is shared",
    cells: { ...withLog, composite: "its handler decides what the model reads, and finds shared in the report" },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [paying(did)] })
      await chat.turn(call("pay"))
      assert.notInclude(chat.read(), "was not done again")
      await chat.turn(call("pay"))
      assert.include(chat.read(), "was not done again")
    }
  },
  {
    name: "under once, a shared result hides what toModelOutput hides",
    cells: { ...withLog, turns: "the framework turns a value into what its model reads" },
    check: async (path, { did }) => {
      const execute = () => ({ receipt: `receipt ${did.push("pay")}`, pin: "hidden" })
      await using chat = await path.open({
        tools: [{ ...paying(did), execute, toModelOutput: ({ receipt }) => receipt }]
      })
      for (const _ of [1, 2]) await chat.turn(call("pay"))
      assert.include(chat.read(), "receipt 1")
      assert.notInclude(chat.read(), "hidden")
    }
  },
  {
    name: "under once, equal calls of one turn take effect once",
    cells: { ...withLog, restart: "the rule has a single action" },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [paying(did)] })
      await chat.turn(call("pay"), call("pay"))
      assert.deepStrictEqual(did, ["a"])
      assert.notMatch(chat.read(), /already|not ended/)
    }
  },
  {
    name: "under once, a refusal frees the identity, and a lost response blocks it without asking anybody",
    cells: withLog,
    check: async (path, { did }) => {
      const pay = paying(did, new Refusal("declined"), Object.assign(new Error("Bad gateway"), { status: 502 }))
      await using chat = await path.open({ tools: [pay], asksRepeats: true })
      for (const _ of [1, 2, 3]) await chat.turn(call("pay"))
      assert.include(chat.read(), "an operator has to check it")
      assert.deepStrictEqual([did, (await chat.inbox!()).map(({ kind }) => kind)], [["a", "a"], ["doubt"]])
    }
  },
  {
    name: "under once, equal tries share one entry, and none is sent after keyLasts",
    cells: withLog,
    check: async (path, { did }) => {
      const down = Object.assign(new Error("Unavailable"), { status: 503 })
      const terms = contract.once(["id"], { repeat: "keyed", keyLasts: "2 minutes" })
      await using chat = await path.open({ tools: [{ ...paying(did, down, down), contract: terms }] })
      for (const _ of [1, 2]) await chat.turn(call("pay"))
      await sleep(120_000)
      await chat.turn(call("pay"))
      assert.deepStrictEqual([did, (await chat.inbox!()).map(({ kind }) => kind)], [["a", "a"], ["doubt"]])
    }
  },
  {
    name: "without once too, no retry is sent after keyLasts",
    cells: { ...everywhere, aiSdk: noRetry, turns: noRetry, route: noRetry, guarded: noRetry, runCalls: noRetry },
    check: async (path, { did }) => {
      const down = Object.assign(new Error("Unavailable"), { status: 503, retryAfterMillis: 3_000 })
      const sentUnder = async (keyLasts: "2 seconds" | "1 minute") => {
        const terms = contract.request({ repeat: "keyed", keyLasts })
        await using chat = await path.open({ tools: [{ ...paying(did, down), contract: terms, retry: 1 }] })
        await chat.turn(call("pay"))
        await sleep(10_000)
        return did.splice(0).length
      }
      assert.deepStrictEqual([await sentUnder("2 seconds"), await sentUnder("1 minute")], [1, 2])
    }
  },
  {
    name: "under once, a probe that fails while its request may arrive lets a later call run",
    cells: withLog,
    check: async (path, { did }) => {
      const isOld = ({ sentAt }: Done) => Date.now() >= sentAt! + 5_000
      const probe = (done: Done) => (isOld(done) ? false : Promise.reject(new Error("it may still arrive")))
      const pay = paying(did, Object.assign(new Error("Gateway timeout"), { status: 504 }))
      await using chat = await path.open({
        tools: [{ ...pay, contract: contract.once(["id"], { probe, probeSeesAll: true }) }]
      })
      await chat.turn(call("pay"))
      await sleep(10_000)
      await chat.turn(call("pay"))
      assert.deepStrictEqual([did, await chat.inbox!()], [["a", "a"], []])
    }
  },
  {
    name: "under once, a model cannot pay one order in two spellings",
    cells: {
      ...withLog,
      restart: "the rule has a single action",
      composite: "its handler chooses the parameters, and the model is not offered the inner tool",
      turns: "a hand-written loop describes no schemas"
    },
    check: async (path, { did }) => {
      const told = await path
        .open({ tools: [{ ...paying(did), parameters: z.object({ id: z.string() }) }] })
        .then(async (opened) => {
          await using chat = opened
          await chat.turn(call("pay", "1042"), call("pay", "#1042"))
          return chat.read()
        })
        .catch(String)
      assert.isAtMost(did.length, 1)
      // a sub-agent fails as a call, whose reason the developer gets and not the model
      if (told !== "") assert.match(told, /pattern|RegExp/)
    }
  },
  {
    name: "without a log, a tool with once never runs",
    cells: {
      direct: "a chat has a log",
      plan: "a chat has a log",
      composite: "a chat has a log",
      program: "a chat has a log",
      subAgent: "a chat has a log",
      background: "a chat has a log",
      restart: "a chat has a log",
      ...outsideChats(runs)
    },
    check: async (path, { did }) => {
      const told = await path
        .open({ tools: [paying(did)] })
        .then(async (opened) => {
          await using chat = opened
          await chat.turn(call("pay"))
          return chat.read()
        })
        .catch(String)
      assert.deepStrictEqual(did, path.hasLog === true ? ["a"] : [])
      assert.match(told, path.hasLog === true ? /receipt 1/ : /needs a log/)
    }
  }
]
