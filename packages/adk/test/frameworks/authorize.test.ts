import { assert, describe, it } from "@effect/vitest"
import { AgentTool, FunctionTool, SequentialAgent } from "@google/adk"
import { ToolscopePlugin } from "@toolscope/adk"
import * as z from "zod"
import { agentOf, make, modelOf, play, sessionOf } from "./support.ts"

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

/** ADK turns the error of a plugin into an event that ends the run. */
const errorsOf = async (agent: any, options: ConstructorParameters<typeof ToolscopePlugin>[0]): Promise<string> => {
  const session = await sessionOf(agent, [new ToolscopePlugin(options)])
  await session.send()
  return (await session.stored()).events.map(({ errorMessage = "" }) => errorMessage).join("")
}

it("refuses an AgentTool whose calls authorize cannot see, if there can be any", async () => {
  const offering = (agent: any) => agentOf([new AgentTool({ agent })], { model: modelOf([]) })
  const clerk = (more = {}) => agentOf([make("pay", () => 1)], { name: "clerk", ...more })
  const sequence = (agent: any) => new SequentialAgent({ name: "steps", subAgents: [agent] })
  const ruled = (agent: any) => errorsOf(offering(agent), { authorize: () => "allow" })
  assert.isEmpty(await errorsOf(offering(clerk()), {}))
  assert.isEmpty(await ruled(sequence(agentOf([], { name: "poet" }))))
  assert.isEmpty(await ruled(clerk({ beforeToolCallback: () => undefined })))
  for (const agent of [clerk(), sequence(clerk())])
    assert.include(await ruled(agent), `cannot see the calls inside the AgentTool "${agent.name}"`)
})

it("refuses a misspelt key of contracts, and accepts the key of another agent's tool", async () => {
  const paid: Array<number> = []
  const playWith = (key: string) =>
    errorsOf(agentOf([make("pay_order", () => paid.push(1))]), { contracts: { [key]: "irreversible" } })
  assert.include(await playWith("payOrder"), "contracts.payOrder names no tool")
  assert.isEmpty(paid)
  assert.deepStrictEqual([await playWith("refund"), paid], ["", [1]])
})
