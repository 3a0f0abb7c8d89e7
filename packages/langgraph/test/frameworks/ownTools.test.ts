import { assert, it } from "@effect/vitest"
import { contract, tool } from "@toolscope/promise"
import { ToolNode } from "../../src/index.ts"

it("refuses a promise tool by name, because the framework would never run it", () => {
  const pay = tool({ name: "pay", contract: contract.irreversible, execute: () => "paid" })
  assert.throws(() => new ToolNode([pay as never]), "pay is a tool of Toolscope")
})
