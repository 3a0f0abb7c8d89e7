import { assert, describe, it } from "@effect/vitest"
import { ToolNode, toolscopeMiddleware } from "@toolscope/langgraph"
import type { Authorize } from "@toolscope/promise"
import { AIMessage, createAgent, fakeModel, tool } from "langchain"
import * as z from "zod"
import { graphOf, said, thread } from "./support.ts"

const paths = {
  ToolNode: (tools: Array<any>, message: AIMessage, authorize: Authorize) =>
    graphOf(new ToolNode(tools, { authorize })).invoke({ messages: [message] }, thread()),
  middleware: (tools: Array<any>, message: AIMessage, authorize: Authorize) => {
    const model = fakeModel().respond(message).respond(new AIMessage("done"))
    const middleware = [toolscopeMiddleware({ authorize, gather: 60_000 })]
    return createAgent({ model, tools, middleware }).invoke({ messages: "go" })
  }
}

describe.each(Object.entries(paths))("authorize in %s", (_, play) => {
  const deployUnder = async (authorize: Authorize, ...inputs: Array<object>) => {
    const deployed: Array<string> = []
    const toCluster = async (target: string) => `${target.toLowerCase()}-1`
    const schema = z.object({ target: z.string().default("production").transform(toCluster) })
    const deploy = tool(({ target }) => (deployed.push(target), "deployed"), { name: "deploy", schema })
    const tool_calls = inputs.map((args, i) => ({ id: `c${i}`, name: "deploy", args }))
    return { deployed, results: said(await play([deploy], new AIMessage({ content: "", tool_calls }), authorize)) }
  }

  it("decides about the input after its defaults and transforms", async () => {
    const rule: Authorize = ({ params }: any) => (params.target === "production-1" ? "deny" : "allow")
    const { deployed } = await deployUnder(rule, { target: "Staging" }, { target: "Production" }, {})
    assert.deepStrictEqual(deployed, ["staging-1"])
  })

  it("sees the other calls of the turn in the same way", async () => {
    const seen: Array<unknown> = []
    await deployUnder(({ beside }) => (seen.push(beside[0]!.params), "allow"), { target: "A" }, {})
    assert.sameDeepMembers(seen, [{ target: "a-1" }, { target: "production-1" }])
  })

  it("leaves it to the tool to explain invalid input", async () => {
    const { deployed, results } = await deployUnder(() => "allow", { target: 1 })
    assert.isEmpty(deployed)
    assert.include(results[0], "did not match expected schema")
  })
})
