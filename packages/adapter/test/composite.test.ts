/**
 * A tool may list the tools that it calls in place of a contract.
 */
import { assert, it } from "@effect/vitest"
import { currentContext, Reply, type Request, Turns } from "@toolscope/adapter"
import { call, contract, type Tool, tool, unwrap } from "@toolscope/promise"

const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => "sent" })
const look = tool({ name: "look", contract: contract.readOnly, execute: () => Promise.reject(new Error("down")) })
const pay = tool({ name: "pay", contract: contract.irreversible, approval: "always", execute: () => "paid" })
const turns = () => new Turns("test", { contracts: { settle: { tools: [mail, look, pay] } } })
const settle = (run: Request["run"], within = turns()) =>
  within.join({ conversation: "chat", turn: "1", id: "a", tool: "settle", input: {}, run })
const calling =
  (...tools: Array<Tool<string, {}>>) =>
  async () => {
    for (const each of tools) unwrap(await currentContext()!.fanout(call(each)))
    return "settled"
  }

it("tells the model what each call inside a failed tool did", async () => {
  const { mayHaveActed, message } = await settle(calling(mail, look))
  assert.isTrue(mayHaveActed)
  assert.include(message, "Its calls:\n- mail: succeeded; its change remains\n- look: failed")
})

it("knows that the tool has changed nothing if none of its calls has", async () => {
  assert.isFalse((await settle(calling(look))).mayHaveActed)
})

it("ends a call whose inner call asks a person, and runs the next turn", async () => {
  const within = turns()
  assert.include((await settle(calling(mail, pay), within)).message, "it asks a person, but nobody can answer here")
  assert.strictEqual((await settle(calling(mail), within)).value, "settled")
})

it("lets the framework pause such a tool, or refuse its input", async () => {
  assert.strictEqual((await settle(async () => new Reply("paused", "question"))).reply?.value, "question")
  assert.strictEqual((await settle(async () => new Reply("invalid", "wrong"))).reply?.value, "wrong")
})

it("refuses a list of tools beside the fields of a contract", () => {
  const contracts = { settle: { effect: "none", tools: [mail] } } as const
  assert.throws(() => new Turns("test", { contracts }), /contracts.settle lists tools, so its contract follows/)
})
