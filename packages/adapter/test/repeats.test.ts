import { assert, describe, it } from "@effect/vitest"
import { currentContext, Reply, type Request, Turns } from "@toolscope/adapter"

const setUp = (contract: object = { effect: "destructive" }) => {
  const keys: Array<string> = []
  const turns = new Turns("test", { contracts: { pay: contract as never, clerk: "readOnly" } })
  const run = async () => {
    if (keys.push(currentContext()!.idempotencyKey) === 1) throw new Error("socket hang up")
  }
  const pay = (more: Partial<Request> = {}) =>
    turns.join({ conversation: "c", turn: {}, id: "a", tool: "pay", input: {}, prompt: () => 1, run, ...more })
  return { keys, pay }
}

describe("a repeat of a change in doubt", () => {
  it("is refused in every branch of its conversation, until the user has written", async () => {
    const { keys, pay } = setUp()
    await pay()
    assert.include((await pay({ branch: "other" })).message, "not started: an equal call may already have happened")
    await pay()
    assert.lengthOf(keys, 1)
    assert.isTrue((await pay({ conversation: "another" })).stands)
    assert.isTrue((await pay({ prompt: () => 2 })).stands)
  })

  it("is refused inside a call, whose task is no message of the user", async () => {
    const { keys, pay } = setUp()
    await pay()
    await pay()
    await pay({ tool: "clerk", run: () => pay({ conversation: "inner", prompt: () => "the task" }) })
    assert.lengthOf(keys, 1)
  })

  it("keeps its key if it is keyed", async () => {
    const { keys, pay } = setUp({ effect: "additive", repeat: "keyed" })
    await pay()
    assert.isTrue((await pay()).stands)
    assert.deepStrictEqual(keys, [keys[0], keys[0]])
  })

  it("is none if the framework has denied the first call", async () => {
    const { pay } = setUp()
    await pay({ run: async () => new Reply("denied", "denied", "a guardrail said no") })
    assert.isTrue((await pay({ run: async () => "paid" })).stands)
  })
})
