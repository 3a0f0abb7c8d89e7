import { assert, describe, it, vi } from "@effect/vitest"
import { AgentTool, FunctionTool } from "@google/adk"
import { ToolscopePlugin } from "@toolscope/adk"
import * as z from "zod"
import { agentOf, make, modelOf, play } from "./support.ts"

describe.each([false, true])("authorize (long-running tool: %s)", (isLongRunning) => {
  const deployUnder = async (options: ConstructorParameters<typeof ToolscopePlugin>[0], ...inputs: Array<object>) => {
    const deployed: Array<string> = []
    const deploy = new FunctionTool({
      name: "deploy",
      description: "Deploys",
      isLongRunning,
      parameters: z.object({ target: z.string().toLowerCase().default("production") }) as any,
      execute: ({ target }: any) => void deployed.push(target)
    })
    const model = modelOf(inputs.map((args) => ({ name: "deploy", args })))
    const responses = await play(agentOf([deploy], { model }), [new ToolscopePlugin(options)])
    return { deployed, response: responses["deploy"] }
  }

  it("decides about the input after its defaults and transforms", async () => {
    const { deployed, response } = await deployUnder(
      { authorize: ({ params }: any) => (params.target === "production" ? "deny" : "allow") },
      { target: "Staging" },
      { target: "PRODUCTION" },
      {}
    )
    assert.deepStrictEqual([deployed, response.outcome], [["staging"], "Denied"])
  })

  it.each([true, false])("follows the answer of a person: %s", async (answer) => {
    const { deployed } = await deployUnder({ authorize: () => "ask", onApproval: () => answer }, {})
    assert.deepStrictEqual(deployed, answer ? ["production"] : [])
  })

  it("changes nothing if it allows every call", async () => {
    assert.deepStrictEqual(await deployUnder({ authorize: () => "allow" }, {}), await deployUnder({}, {}))
  })
})

it("warns that authorize cannot see the calls inside an AgentTool, if there can be any", async () => {
  const logged = vi.spyOn(console, "error").mockImplementation(() => {})
  const offering = (name: string, tools: Array<object>) =>
    agentOf([new AgentTool({ agent: agentOf(tools, { name }) })], { model: modelOf([]) })
  await play(offering("unruled", [make("pay", () => 1)]), [new ToolscopePlugin()])
  await play(offering("poet", []), [new ToolscopePlugin({ authorize: () => "allow" })])
  await play(offering("clerk", [make("pay", () => 1)]), [new ToolscopePlugin({ authorize: () => "allow" })])
  const lines = logged.mock.calls.map(String)
  logged.mockRestore()
  assert.lengthOf(lines, 1)
  assert.include(lines[0], 'authorize cannot see the calls inside the AgentTool "clerk"')
})
