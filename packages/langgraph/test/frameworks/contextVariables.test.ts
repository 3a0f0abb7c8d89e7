import { AsyncLocalStorageProviderSingleton as Ambient } from "@langchain/core/singletons"
import { ToolNode } from "@toolscope/langgraph"
import { expect, it } from "vitest"
import { graphOf, input, make, said, thread } from "./support.ts"

it("gives a tool its signal and the context variables of its caller", async () => {
  const variables = Symbol.for("lc:context_variables")
  const storage = () => Ambient.getInstance()
  const look = make("look", ({ signal }) => {
    const isAmbient = signal instanceof AbortSignal && Ambient.getRunnableConfig().signal === signal
    return `${isAmbient} ${storage().getStore()[variables].user}`
  })
  const graph = graphOf(new ToolNode([look]))
  const state = await storage().run({ [variables]: { user: "Ada" } }, () => graph.invoke(input("look"), thread()))
  expect(said(state)).toEqual(["true Ada"])
})
