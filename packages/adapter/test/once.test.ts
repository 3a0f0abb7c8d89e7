import { assert, it } from "@effect/vitest"
import { contract, openLog } from "@toolscope/promise"
import * as z from "zod"
import { type Request, Turns } from "../src/index.ts"

const contracts = { pay: contract.once(["order"]) }
const paying = (more: Partial<Request>): Request => ({
  ...{ conversation: "7", turn: {}, id: "a", tool: "pay", input: { order: "7" }, run: async () => "paid" },
  ...more
})

it("is refused at the start without a log", () => {
  assert.throws(() => new Turns("loop", { contracts }), TypeError, 'loop: "pay" has once, and needs a log: pass the')
})

it("a shared result is the output of the framework, and not the answer that was checked", async () => {
  await using log = await openLog()
  const turns = new Turns("loop", { contracts, log, settings: { pay: { result: z.array(z.number()) } } })
  const output = { body: [1, 2], status: 201 }
  const join = () => turns.join(paying({ run: async () => output, answerOf: ({ body }) => body }))
  const [first, second] = [await join(), await join()]
  assert.deepStrictEqual([first.value, second.value, second.report!.value], [output, output, [1, 2]])
  assert.deepStrictEqual([first.report!.shared, second.report!.shared], [undefined, true])
})

it("an identity counts as the tool's schema parses it", async () => {
  await using log = await openLog()
  const turns = new Turns("loop", { contracts, log })
  const schema = z.object({ order: z.string().toUpperCase() })
  let charges = 0
  for (const order of ["a7", "A7"])
    await turns.join(
      paying({ input: { order }, parse: () => schema.parseAsync({ order }), run: async () => ++charges })
    )
  assert.strictEqual(charges, 1)
})

it("checks an identity against a JSON Schema that the framework may not check", async () => {
  await using log = await openLog()
  const turns = new Turns("loop", { contracts, log })
  const $defs = { Order: { anyOf: [{ type: "STRING", pattern: "^[1-9]\\d*$" }, { const: "next" }] } }
  turns.describe("pay", { parameters: () => ({ properties: { order: { $ref: "#/$defs/Order" } }, $defs }) })
  const paid: Array<unknown> = []
  for (const order of ["#7", 7, "7", "next"])
    await turns.join(paying({ input: { order }, run: async () => paid.push(order) }))
  assert.deepStrictEqual(paid, ["7", "next"])
})
