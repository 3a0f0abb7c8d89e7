/**
 * The rows about the edges of the safeguards: what they must let through, and what they must not take for a value.
 */
import { assert } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import { registerMask } from "@toolscope/core/internal/shared/clients"
import { call as planCall, contract, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { run } from "./chats.ts"
import { type Call, call, sleep, type Spec } from "./path.ts"
import { everywhere, hang, losing, onEffectAi, outsideChats, ownHandlers, type Rule, runs } from "./rules.ts"

const post = (note: string): Call => ({ call: "post", params: { id: "ops", note } })
const [disk, backup, phones] = ["The disk is nearly full", "The nightly backup has failed", "The phones are down again"]

/** Posts each note, and loses the answer to the first. */
const posting = (did: Array<string>): Spec => ({
  name: "post",
  contract: contract.request({ resource: "channel", landsWithin: 0 }),
  execute: ({ note }) =>
    did.push(note!) === 1 ? Promise.reject(Object.assign(new Error("lost"), { status: 502 })) : "posted"
})

const stopsAtFailure = "its plan stops the other calls at the first failure"
const noHistory = "each turn of this path has a new history; masks.test.ts keeps one"
const noReplay = "nothing is replayed"

export const honestWork: ReadonlyArray<Rule> = [
  {
    name: "a lost write blocks no similar call of its own response",
    cells: {
      ...everywhere,
      restart: "the rule has a single action",
      plan: stopsAtFailure,
      composite: stopsAtFailure,
      program: stopsAtFailure,
      background: stopsAtFailure,
      gateway: stopsAtFailure,
      toolkit: "effect/ai starts each call by itself, so nothing tells its responses apart",
      guarded: "effect/ai starts each call by itself, so nothing tells its responses apart"
    },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [posting(did)] })
      await chat.turn(post(disk), post(backup), post(phones))
      assert.deepStrictEqual(did, [disk, backup, phones])
    }
  },
  {
    name: "a similar write is shown the lost one, and runs once its model or its person confirms that it differs",
    cells: everywhere,
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [posting(did)] })
      await chat.turn(post(disk))
      await chat.turn(post(backup))
      assert.deepStrictEqual(did, [disk])
      const asksPerson = chat.deploy !== undefined
      if (!asksPerson) assert.match(chat.read(), new RegExp(`${disk}.*make it again`))
      await (asksPerson ? chat.approve!(true) : chat.turn(post(backup)))
      assert.deepStrictEqual(did, [disk, backup])
    }
  },
  {
    name: "a write in doubt blocks the jobs of its owner for 20 hours",
    cells: {
      ...everywhere,
      ...outsideChats("its requests are no jobs"),
      ...onEffectAi<typeof runs>(runs),
      restart: "each job opens the log anew",
      background: "only a chat service has such calls"
    },
    check: async (path, { did }) => {
      const log = Log.memory()
      const requestAfter = async (hours: number) => {
        await sleep(hours * 3_600_000)
        const { answer } = path.asEffect!({ tools: [losing(did)] }, [call("pay")])
        await run(Effect.exit(Session.run(answer, { id: crypto.randomUUID(), log, owner: "ada" })))
        return did.length
      }
      assert.deepStrictEqual([await requestAfter(0), await requestAfter(19), await requestAfter(2)], [1, 1, 2])
    }
  },
  {
    name: "code may repeat a request that has succeeded",
    cells: {
      ...everywhere,
      ...outsideChats("the model makes each call itself"),
      restart: "the rule has a single action",
      direct: "the model makes each call itself",
      plan: "the model makes each call itself",
      subAgent: "the model makes each call itself"
    },
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("take", { contract: contract.request() })] })
      await chat.turn(call("take"), call("take"))
      assert.lengthOf(did, 2)
    }
  },
  {
    name: "a read that returns a client's outage has failed, but its 404 is a value",
    cells: everywhere,
    check: async (path, { write }) => {
      const execute: Spec["execute"] = ({ id }) => ({ data: null, error: { statusCode: Number(id) } })
      await using chat = await path.open({ tools: [write("look", { contract: contract.readOnly, execute })] })
      await chat.turn(call("look", "503"))
      assert.include(chat.read(), "failed with status 503")
      await chat.turn(call("look", "404"))
      assert.notInclude(chat.read(), "failed with status")
    }
  },
  {
    name: "a write with a mask that the model has read is refused, and one with a likeness of a mask runs",
    cells: { ...everywhere, route: noHistory, runCalls: noHistory, ownInRunCalls: noHistory },
    check: async (path, { did, write }) => {
      registerMask("[redacted env.PATHS_KEY]")
      const settings = write("settings", { contract: contract.readOnly, execute: () => "KEY=[redacted env.PATHS_KEY]" })
      await using chat = await path.open({ tools: [settings, write("save", { execute: ({ id }) => did.push(id) })] })
      await chat.turn(call("settings"))
      await chat.turn(call("save", "KEY=[redacted env.PATHS_KEY]"))
      assert.include(chat.read(), "only stands for a secret")
      await chat.turn(call("save", "KEY=[redacted env.EXAMPLE]"))
      assert.deepStrictEqual(did, ["KEY=[redacted env.EXAMPLE]"])
    }
  },
  {
    name: "the mask of a Redacted is not written as a value",
    cells: {
      ...everywhere,
      gateway: "no result of an MCP server has a Redacted",
      route: noHistory,
      runCalls: noHistory,
      ownInRunCalls: noHistory
    },
    check: async (path, { did, write }) => {
      const account = write("account", { contract: contract.readOnly, execute: () => ({ key: Redacted.make("real") }) })
      await using chat = await path.open({ tools: [account, write("save", { execute: ({ id }) => did.push(id) })] })
      await chat.turn(call("account"))
      await chat.turn(call("save", "<redacted>"))
      await chat.turn(call("save", "The log says <redacted> there"))
      assert.deepStrictEqual(did, ["The log says <redacted> there"])
    }
  },
  {
    name: "a value of Temporal keeps its methods in a replay",
    cells: { ...everywhere, ...outsideChats(noReplay) },
    check: async (path, { write }) => {
      const due = write("due", {
        contract: contract.readOnly,
        execute: () => ({ date: Reflect.get(globalThis, "Temporal").PlainDate.from("2027-01-08") }),
        toModelOutput: ({ date }) => String(date.add({ days: 30 }))
      })
      await using chat = await path.open({ tools: [due, write("ship", { approval: "always" })] })
      await chat.turn(call("due"), call("ship"))
      await chat.approve!(true)
      assert.include(chat.read(), "2027-02-07")
    }
  },
  {
    name: "the finally of a stopped promise tool releases its lock",
    cells: { ...everywhere, ...ownHandlers("its handlers are Effects"), restart: "a restart hands the call over" },
    check: async (path, { did, write }) => {
      const idempotent = (name: string) => tool({ name, contract: contract.idempotent, execute: () => did.push(name) })
      const work = tool({
        name: "work",
        contract: contract.readOnly,
        execute: (_, context) => hang({ id: "" }, context)
      })
      const [lock, unlock] = [idempotent("lock"), idempotent("unlock")]
      const execute: Spec["execute"] = async (_, { fanout }) => {
        await fanout(planCall(lock), { tools: [lock] })
        try {
          await fanout(planCall(work), { tools: [work] })
        } finally {
          await fanout(planCall(unlock), { tools: [unlock] })
        }
      }
      await using chat = await path.open({ tools: [write("export", { contract: contract.idempotent, execute })] })
      await chat.turn(call("export"))
      await chat.stop()
      assert.deepStrictEqual(did, ["lock", "unlock"])
    }
  }
]
