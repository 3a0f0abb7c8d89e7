/**
 * The rows about a model's turn as a whole: its time limit, its advice, and the writes that it may not repeat.
 */
import { assert } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import { contract } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import { run } from "./chats.ts"
import { call, sleep } from "./path.ts"
import { everywhere, hang, losing, onEffectAi, outsideChats, type Rule, runs, sayNo } from "./rules.ts"

const repeatsInHandler = "a handler repeats a write on purpose; finishedWrites.test.ts repeats the call around it"
const deniedBySdk = "the AI SDK asks its person, and words the denial itself"

export const turnRules: ReadonlyArray<Rule> = [
  {
    name: "a call that stays silent ends within ten minutes, although nobody has set a timeout",
    cells: { ...everywhere, restart: "the rule has a single action" },
    check: async (path) => {
      let hasEnded = false
      await using chat = await path.open({
        tools: [
          {
            name: "search",
            contract: contract.readOnly,
            hasDefaultTimeout: true,
            execute: (params, context) => (hang(params, context) as Promise<never>).finally(() => (hasEnded = true))
          }
        ]
      })
      await chat.turn(call("search"))
      assert.isFalse(hasEnded)
      await sleep(605_000)
      assert.isTrue(hasEnded)
      assert.include(chat.read(), "no answer within")
    }
  },
  {
    name: "after a denial, the model is told to ask before it repeats the call",
    cells: {
      ...everywhere,
      program: "a denial is an exception inside the program",
      aiSdk: deniedBySdk,
      route: deniedBySdk
    },
    check: async (path, { write }) => {
      await using chat = await path.open({
        tools: [write("pay")],
        authorize: ({ tool }) => (tool === "pay" ? "ask" : "allow")
      })
      await chat.turn(call("pay"))
      await chat.approve!(false)
      assert.include(chat.read(), "Ask before you repeat it.")
    }
  },
  {
    name: "a request that has succeeded is not repeated until the user writes again",
    cells: {
      ...everywhere,
      composite: repeatsInHandler,
      background: repeatsInHandler,
      program: "a program misses no result, so it repeats a write on purpose"
    },
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("mail", { contract: contract.request() })] })
      await chat.turn(call("mail"), call("mail"), call("mail", "b"))
      await sayNo(chat)
      assert.lengthOf(did, 2)
      await chat.turn(call("mail"))
      assert.lengthOf(did, 3)
    }
  },
  {
    name: "a command, and a write that can be undone, may be repeated after a success",
    cells: everywhere,
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("click", { contract: contract.command() }), write("book")] })
      await chat.turn(call("click"), call("click"), call("book"), call("book"))
      assert.sameMembers(did, ["click", "click", "book", "book"])
    }
  },
  {
    name: "a write in doubt blocks its repeat in the next job of its owner, and of no other",
    cells: {
      ...everywhere,
      ...outsideChats("its requests are no jobs, and its conversation blocks the repeat"),
      ...onEffectAi<typeof runs>(runs),
      restart: "each job opens the log anew",
      background: "only a chat service has such calls"
    },
    check: async (path, { did }) => {
      const log = Log.memory()
      const request = (id: string, owner: string) => {
        const { answer } = path.asEffect!({ tools: [losing(did)] }, [call("pay")])
        return run(Effect.exit(Session.run(answer, { id, log, owner })))
      }
      for (const id of ["1", "2"]) await request(id, "ada")
      assert.lengthOf(did, 1)
      await request("3", "bob")
      assert.lengthOf(did, 2)
    }
  }
]
