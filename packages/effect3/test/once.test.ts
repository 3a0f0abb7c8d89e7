import { call, contract, openLog, run, tool } from "@toolscope/effect3"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { assert, expect, it } from "vitest"

const parameters = Schema.standardSchemaV1(Schema.Struct({ order: Schema.String }))

it("a tool with once pays in one of two sessions, and is refused outside any", async () => {
  await using log = await openLog()
  let charges = 0
  const handler = () => Effect.sync(() => ++charges)
  const pay = await Effect.runPromise(tool({ name: "pay", parameters, contract: contract.once(["order"]), handler }))
  const click = (session?: { id: string; log: typeof log }) =>
    Effect.runPromise(run(call(pay, { order: "7" }), { tools: [pay], ...(session && { session }) }))
  assert.include(JSON.stringify(await click()), "needs a log")
  const reports = await Promise.all(["a", "b"].map((id) => click({ id, log })))
  assert.sameMembers(
    reports.map(({ calls }) => calls[0]!.shared),
    [undefined, true]
  )
  assert.strictEqual(charges, 1)
})

it("a name that is no field of a struct is refused", async () => {
  const made = tool({ name: "pay", parameters, contract: contract.once(["id"]), handler: () => Effect.void })
  await expect(Effect.runPromise(made)).rejects.toThrow('names "id"')
})
