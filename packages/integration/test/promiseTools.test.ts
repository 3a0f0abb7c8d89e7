/**
 * A tool of `@toolscope/promise` compiles and runs in the APIs for Effect.
 */
import { assert, expectTypeOf, it } from "@effect/vitest"
import { codeTool } from "@toolscope/code/promise"
import { Fanout, Log, Session, Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import { contract, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as z from "zod"

const double = tool({
  name: "double",
  parameters: z.object({ n: z.number() }),
  contract: contract.readOnly,
  execute: ({ n }) => 2 * n
})

it("keeps its types in a call, and requires no service", async () => {
  const value = await Effect.runPromise(
    Session.run(Fanout.call(double, { n: 2 }), { id: "s", log: Log.memory(), tools: [double] })
  )
  expectTypeOf(value).toEqualTypeOf<number>()
  assert.strictEqual(value, 4)
  // @ts-expect-error -- n is a number
  const wrong = Fanout.call(double, { n: "2" })
  assert.strictEqual((await Effect.runPromise(Effect.flip(wrong)))._tag, "PlanError")
})

it("fits the lists of tools", async () => {
  expectTypeOf([double, codeTool([double])]).toExtend<Tool.List>()
  const Outer = Tool.composite("outer", { tools: [double], handler: () => Fanout.call(double, { n: 3 }) })
  assert.strictEqual(await Effect.runPromise(Fanout.call(Outer)), 6)
  assert.include(JSON.stringify(Gateway.listed([double])), '"name":"double"')
})
