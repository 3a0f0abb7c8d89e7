import { assert, it } from "@effect/vitest"
import { all, atomic, call, contract, run, tool } from "@toolscope/promise"
import { AsyncLocalStorage } from "node:async_hooks"

const account = new AsyncLocalStorage<string>()

it("runs handlers, rules, probes and undos in the context of the plan's owner, whoever wakes the engine", async () => {
  const seen = new Set<string>()
  const note = (what: string) => void seen.add(`${what} as ${account.getStore()}`)
  const book = tool({
    name: "book",
    approval: "always",
    contract: { effect: "additive", compensate: () => note("undo"), probe: () => (note("probe"), true) },
    execute: () => (note("handler"), Promise.reject(new Error("lost")))
  })
  await account.run("customer", () =>
    run(atomic(call(book)), {
      authorize: () => (note("rule"), "allow"),
      onQuestion: ({ id }, { answer }) =>
        void account.run("reviewer", () => setTimeout(() => void answer(id, true), 10))
    })
  )
  assert.sameMembers(
    [...seen],
    ["rule", "handler", "probe", "undo"].map((what) => `${what} as customer`)
  )
})

it("runs the queued calls of each tenant in its own context, although they share an engine", async () => {
  const whose = tool({
    name: "whose",
    contract: contract.readOnly,
    execute: () => new Promise((resolve) => setTimeout(resolve, 5, account.getStore()))
  })
  const plan = all([call(whose), call(whose), call(whose)])
  const batch = tool({
    name: "batch",
    contract: contract.readOnly,
    execute: (_, { fanout }) =>
      Promise.all(
        ["a", "b"].map((tenant) =>
          account.run(tenant, async () => (await fanout(plan, { concurrency: 1 })).value?.join(""))
        )
      )
  })
  assert.deepStrictEqual((await run(call(batch))).value, ["aaa", "bbb"])
})
