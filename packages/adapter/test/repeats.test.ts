import { assert, describe, it } from "@effect/vitest"
import { currentContext, Reply, type Request, Turns } from "@toolscope/adapter"

const setUp = (contract: object = { effect: "destructive" }, options = {}) => {
  const keys: Array<string> = []
  const turns = new Turns("test", { contracts: { pay: contract as never, clerk: "readOnly" }, ...options })
  const run = async () => {
    if (keys.push(currentContext()!.idempotencyKey) === 1) throw new Error("socket hang up")
  }
  const pay = (more: Partial<Request> = {}) =>
    turns.join({ conversation: "c", turn: {}, id: "a", tool: "pay", input: {}, prompt: () => 1, run, ...more })
  return { keys, pay, turns }
}

describe("a repeat of a change in doubt", () => {
  it("is refused in every branch of its conversation, until its doubt is closed", async () => {
    const { keys, pay, turns } = setUp()
    await pay()
    assert.include((await pay({ branch: "other" })).message, "Not run: an equal call may already have happened")
    await pay()
    assert.lengthOf(keys, 1)
    assert.isTrue((await pay({ conversation: "another" })).stands)
    assert.isFalse((await pay({ prompt: () => 2 })).stands)
    assert.deepStrictEqual(
      [turns.closeDoubt("other", "notHappened"), turns.closeDoubt(keys[0]!, "notHappened")],
      [false, true]
    )
    assert.isTrue((await pay()).stands)
  })

  it("needs its reviewer after the yes of onRepeat", async () => {
    const answers = [true, false]
    const { keys, pay } = setUp(undefined, {
      authorize: () => ({ decision: "ask", approver: "reviewer" }),
      onApproval: () => answers.shift(),
      onRepeat: () => true
    })
    await pay()
    assert.deepStrictEqual([(await pay()).outcome, keys.length], ["Denied", 1])
  })

  it("runs once for each yes of onRepeat", async () => {
    const [answers, warnings] = [[false, true, "yes"], [] as Array<string>]
    const { keys, pay } = setUp(undefined, {
      onRepeat: async ({ warning }: any) => (warnings.push(warning), answers.shift())
    })
    await pay()
    const outcomes = [await pay(), await pay(), await pay({ prompt: () => 2 }), await pay({ prompt: () => 2 })].map(
      ({ outcome }) => outcome
    )
    assert.deepStrictEqual([outcomes, keys.length], [["Denied", "Denied", "Succeeded", "Denied"], 2])
    assert.include(warnings[0], `may have happened`)
  })

  it("is refused for a tool that has only an approval", async () => {
    const { keys, pay, turns } = setUp()
    turns.describe("send", { parameters: () => ({}), needsApproval: true })
    for (const tool of ["send", "send"]) await pay({ tool })
    assert.lengthOf(keys, 1)
  })

  it("has an identity that must name parameters", () => {
    const { turns } = setUp({ effect: "additive", identity: ["ordr"] })
    const parameters = () => ({ properties: { order: {} } })
    assert.throws(() => turns.describe("pay", { parameters }), /contracts.pay: identity names "ordr"/)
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
