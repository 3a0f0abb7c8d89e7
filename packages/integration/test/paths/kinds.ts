/**
 * The rows of the presets `request` and `command`.
 */
import { assert } from "@effect/vitest"
import { contract } from "@toolscope/promise"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, type Rule, sayNo } from "./rules.ts"

const withStatus = (status: number) => Object.assign(new Error(`HTTP ${status}`), { status })

const failing = (did: Array<string>, given: Spec["contract"], ...faults: ReadonlyArray<unknown>): Spec => ({
  name: "act",
  contract: given,
  execute: async ({ id }) => {
    const fault = faults[did.push(id) - 1]
    await sleep(100)
    if (fault !== undefined) throw fault
    return "done"
  }
})

const step = (did: Array<string>, name: string, given: Spec["contract"], millis: number): Spec => ({
  name,
  contract: given,
  execute: async () => (await sleep(millis), did.push(name))
})

export const kinds: ReadonlyArray<Rule> = [
  {
    name: "a request may be sent again after a 429 or a 422, but not after a 502",
    cells: everywhere,
    check: async (path, { did }) => {
      const act = failing(did, contract.request(), withStatus(429), withStatus(422), withStatus(502))
      await using chat = await path.open({ tools: [act] })
      for (const _ of [1, 2, 3, 4]) await chat.turn(call("act"))
      await sayNo(chat)
      assert.lengthOf(did, 3)
    }
  },
  {
    name: "a command may be repeated after any error, and its failure alerts nobody",
    cells: everywhere,
    check: async (path, { did }) => {
      const act = failing(
        did,
        contract.command(),
        new Error("npm: the request timed out"),
        new TypeError("no such file")
      )
      await using chat = await path.open({ tools: [act] })
      for (const _ of [1, 2, 3]) await chat.turn(call("act"))
      assert.lengthOf(did, 3)
      assert.isEmpty((await chat.inbox?.()) ?? [])
    }
  },
  {
    name: "commands run in the model's order, and a read does not wait for them",
    cells: { ...everywhere, restart: "the rule has a single action" },
    check: async (path, { did }) => {
      const [build, test] = [step(did, "build", contract.command(), 300), step(did, "test", contract.command(), 100)]
      await using chat = await path.open({ tools: [build, step(did, "search", contract.readOnly, 10), test] })
      await chat.turn(call("build"), call("search"), call("test"))
      assert.deepStrictEqual(did, ["search", "build", "test"])
    }
  },
  {
    name: "a read that names the resource of the commands waits for them",
    cells: { ...everywhere, restart: "the rule has a single action", program: "a program orders its reads with await" },
    check: async (path, { did }) => {
      const list = step(did, "list", { effect: "none", resource: "commands" }, 10)
      await using chat = await path.open({ tools: [step(did, "build", contract.command(), 300), list] })
      await chat.turn(call("build"), call("list"))
      assert.deepStrictEqual(did, ["build", "list"])
    }
  }
]
