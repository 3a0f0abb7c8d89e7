import { assert, it } from "@effect/vitest"
import { ToolNode as Stock } from "@langchain/langgraph/prebuilt"
import { ToolNode, toolscopeMiddleware } from "@toolscope/langgraph"

it("refuses a LangGraph without its seams at start", () => {
  const methods = Stock.prototype as any
  const { runTool } = methods
  delete methods.runTool
  try {
    for (const start of [() => new ToolNode([]), toolscopeMiddleware])
      assert.throws(start, "which lacks ToolNode.runTool. Install")
  } finally {
    methods.runTool = runTool
  }
})
