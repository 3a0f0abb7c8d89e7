/**
 * The rows about a first contract, which says only that a tool writes.
 */
import { assert } from "@effect/vitest"
import { isPlainRefusal, Refusal } from "@toolscope/promise"
import axios, { type AxiosAdapter, AxiosError } from "axios"
import { call, type Conversation, type Params, sleep, type Spec } from "./path.ts"
import { everywhere, onlyJson, outsideChats, type Rule, sayNo } from "./rules.ts"

const paying = (did: Array<string>, answer: () => unknown): Spec => ({
  name: "pay",
  contract: { effect: "destructive" },
  execute: ({ id }) => (did.push(id), answer())
})

const paged = async ({ inbox }: Conversation) => ((await inbox?.()) ?? []).filter(({ kind }) => kind === "doubt")

const request = (status: number, isReturned = false) => {
  const adapter: AxiosAdapter = async (config) => {
    const response = { status, statusText: "", data: "the body", headers: {}, config }
    if (status === 200 || isReturned) return response
    throw new AxiosError("refused", "ERR_BAD_REQUEST", config, undefined, response)
  }
  return axios.get("/", { adapter, params: { appid: "planted" }, headers: { "x-shop": "planted" } })
}

const noReplay = "nothing is replayed"

export const defaults: ReadonlyArray<Rule> = [
  {
    name: "a Refusal holds nothing back and pages nobody, whatever its words",
    cells: everywhere,
    check: async (path, { did }) => {
      const refusal = new Refusal("The offer has timed out")
      await using chat = await path.open({ tools: [paying(did, () => Promise.reject(refusal))] })
      for (const _ of [1, 2]) await chat.turn(call("pay"))
      assert.include(chat.read(), "The offer has timed out")
      assert.notMatch(chat.read(), /may (still )?have|does not say|rejected:/)
      assert.deepStrictEqual([did, await paged(chat)], [["a", "a"], []])
    }
  },
  {
    name: "a plain Error pages nobody and is told calmly, but its repeat is held, even after another write",
    cells: { ...everywhere, guarded: "a handler of effect/ai declares its errors, which reach the model as they are" },
    check: async (path, { did, write }) => {
      const pay = paying(did, () => Promise.reject(new Error("Could not save")))
      await using chat = await path.open({ tools: [pay, write("card")] })
      await chat.turn(call("pay"))
      assert.include(chat.read(), "does not say whether anything was changed")
      assert.notMatch(chat.read(), /may (still )?have|repeat it|\(key /)
      assert.isEmpty(await paged(chat))
      await chat.turn(call("card"))
      await chat.turn(call("pay"))
      await sayNo(chat)
      assert.deepStrictEqual(did, ["a", "card"])
    }
  },
  {
    name: "a returned failure that shows a loss is in doubt, whatever the contract says of failures",
    cells: everywhere,
    check: async (path, { did }) => {
      const pay = paying(did, () => ({ data: null, error: { statusCode: 502 } }))
      await using chat = await path.open({
        tools: [{ ...pay, contract: { effect: "destructive", failure: "nothing" } }]
      })
      for (const _ of [1, 2]) await chat.turn(call("pay"))
      await sayNo(chat)
      assert.deepStrictEqual(did, ["a"])
    }
  },
  {
    name: "a write that returns a refusal has failed, so the model may make it again, and reads no request",
    cells: { ...everywhere, ...onlyJson },
    check: async (path, { did }) => {
      const pay = paying(did, () => request(did.length === 1 ? 402 : 200, true))
      await using chat = await path.open({
        tools: [{ ...pay, contract: { effect: "destructive", identity: ["id"], isAnswer: isPlainRefusal } }]
      })
      await chat.turn(call("pay"))
      assert.include(chat.read(), "failed with status 402")
      assert.notInclude(`${chat.read()} ${await chat.page?.()}`, "planted")
      await chat.turn(call("pay"))
      assert.deepStrictEqual([did, await paged(chat)], [["a", "a"], []])
    }
  },
  {
    name: "the model reads no request in a client's error or response",
    cells: { ...everywhere, ...onlyJson },
    check: async (path, { write }) => {
      await using chat = await path.open({ tools: [write("ask", { execute: ({ id }) => request(Number(id)) })] })
      for (const [status, word] of [
        ["200", "the body"],
        ["404", "refused"]
      ]) {
        await chat.turn(call("ask", status))
        assert.include(chat.read(), word!)
        assert.notInclude(chat.read(), "planted")
      }
    }
  },
  {
    name: "neither the model nor the page reads a request in a client's error that a tool has caught and returned",
    cells: { ...everywhere, ...onlyJson },
    check: async (path, { write }) => {
      class Result {
        readonly ok = false
      }
      const forms: Record<string, (error: AxiosError) => unknown> = {
        bare: (error) => error,
        nested: (error) => ({ ok: false, errors: [error] }),
        instance: (error) => Object.assign(new Result(), { error }),
        wrapped: (error) => ({ error: Object.assign(new Error("failed"), { inner: error }) })
      }
      await using chat = await path.open({
        tools: [write("ask", { execute: ({ id }) => request(404).catch(forms[id]) })]
      })
      for (const form of Object.keys(forms)) {
        await chat.turn(call("ask", form))
        assert.include(chat.read(), "404", form)
        assert.notInclude(`${chat.read()} ${await chat.page?.()}`, "planted", form)
      }
    }
  },
  {
    name: "a timeout in any spelling works",
    cells: everywhere,
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("pay", { timeout: "30s" as never })] })
      await chat.turn(call("pay"))
      assert.deepStrictEqual(did, ["pay"])
    }
  },
  {
    name: "a replay shows no more of a library's error than the first run did",
    cells: { ...everywhere, ...outsideChats(noReplay) },
    check: async (path, { write }) => {
      const error = Object.assign(new AxiosError("declined"), { headers: {}, intent: { secret: "planted" } })
      const execute = ({ id }: Params) => (id === "thrown" ? Promise.reject(error) : { error })
      await using chat = await path.open({
        tools: [write("ask", { execute }), write("mail")],
        authorize: ({ tool }) => (tool === "mail" ? "ask" : "allow")
      })
      for (const form of ["returned", "thrown"]) {
        await chat.turn(call("ask", form), call("mail", form))
        // inside a composite tool, the failure has withdrawn the question
        await chat.approve!(true).catch((error: unknown) => assert.strictEqual(form, "thrown", String(error)))
        const seen = [chat.read(), await chat.page?.(), await chat.inbox?.()]
        assert.notInclude(JSON.stringify(seen), "planted")
      }
    }
  },
  {
    name: "an open approval does not keep a read of its turn waiting",
    cells: everywhere,
    check: async (path, { did, write }) => {
      await using chat = await path.open({
        tools: [write("pay"), write("look", { contract: { effect: "none" } })],
        authorize: ({ tool }) => (tool === "pay" ? "ask" : "allow")
      })
      await chat.turn(call("pay"), call("look"))
      await sleep(1_000)
      assert.deepStrictEqual(did, ["look"])
    }
  },
  {
    name: "beside a write that was left behind, reads run, and writes are refused until it ends",
    cells: {
      ...everywhere,
      restart: "a restart ends that write",
      background: "each call has a session of its own",
      guarded: "the handler has its own timeout, which waits for its end. Its own tests abandon a call"
    },
    check: async (path, { did, write }) => {
      const deaf = write("deaf", { contract: { effect: "destructive" }, timeout: 10, execute: () => sleep(60_000) })
      await using chat = await path.open({
        tools: [deaf, write("look", { contract: { effect: "none" } }), write("pay")]
      })
      await chat.turn(call("deaf"))
      await sleep(5_000)
      await chat.turn(call("pay"))
      const told = chat.read()
      await chat.turn(call("look"))
      assert.deepStrictEqual(did, ["look"])
      // inside a handler or a program, the model reads the error of the inner call
      assert.match(told, /Until it has ended, you can only read|(steps|run_code|Failed).*deaf.*may still/s)
      await sleep(60_000)
      await chat.turn(call("pay"))
      assert.deepStrictEqual(did, ["look", "pay"])
    }
  }
]
