import { assert, describe, it } from "@effect/vitest"
import {
  advisory,
  all,
  answer,
  atomic,
  call,
  contract,
  deadline,
  firstSuccess,
  openLog,
  quorum,
  run,
  settled,
  tool
} from "@toolscope/promise"

const says = (name: string, value = name) => tool({ name, contract: contract.readOnly, execute: () => value })

describe("run without a list of tools", () => {
  it("finds the tools below every policy", async () => {
    const of = (name: string) => call(says(name))
    const twice = says("twice")
    const plan = all({
      a: deadline(atomic(of("a")), "1 minute"),
      b: advisory(of("b")),
      c: quorum(1, [of("c")]),
      d: firstSuccess({ only: of("d") }),
      e: settled(of("e")),
      f: all([call(twice), call(twice)])
    })
    const { status, value } = await run(plan)
    assert.strictEqual(status, "succeeded")
    assert.deepStrictEqual(
      [value?.a, value?.b, value?.c, value?.d, value?.f],
      ["a", "b", ["c"], "d", ["twice", "twice"]]
    )
  })

  it("finds the tools of a fan-out inside a handler", async () => {
    const outer = tool({
      name: "outer",
      contract: contract.readOnly,
      execute: async (_, { fanout }) => (await fanout(call(says("inner")))).value
    })
    assert.strictEqual((await run(call(outer))).value, "inner")
  })

  it("continues a stored session", async () => {
    await using log = await openLog()
    const pay = tool({ name: "pay", contract: contract.irreversible, approval: "always", execute: () => "paid" })
    const session = { id: "order", log }
    const { questions } = await run(call(pay), { session })
    await answer(log, "order", questions[0]!.id, true)
    assert.strictEqual((await run(call(pay), { session })).value, "paid")
  })

  it("refuses two tools with one name, and a plan that went through JSON", async () => {
    const faultsOf = async (plan: ReturnType<typeof call>) => {
      const report = await run(plan)
      return report.status === "refused" ? report.faults.map(({ _tag }) => _tag) : []
    }
    assert.deepStrictEqual(await faultsOf(all([call(says("a", "one")), call(says("a", "two"))]) as never), [
      "DuplicateTool"
    ])
    assert.deepStrictEqual(await faultsOf(JSON.parse(JSON.stringify(call(says("a"))))), ["UnknownTool"])
  })
})

it("run with a list of tools allows only those", async () => {
  assert.strictEqual((await run(call(says("a")), { tools: [says("b")] })).status, "refused")
})
