import { assert, it } from "@effect/vitest"
import { Agent, Runner, tool as stock } from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { toolscope } from "@toolscope/openai-agents"
import * as z from "zod"

it.each(["made", "adopted"])("authorize gets the transformed input of a tool that is %s", async (how) => {
  const deployed: Array<string> = []
  const { adopt, tool } = toolscope({
    authorize: ({ params }: any) => (params.target === "production" ? "deny" : "allow")
  })
  const definition = {
    name: "deploy",
    description: "Deploys",
    parameters: z.object({ target: z.string().toLowerCase() }),
    execute: ({ target }: { target: string }) => deployed.push(target)
  }
  const calls = ["Staging", "Production"].map((target) => functionCall("deploy", { target }, { callId: target }))
  const model = new ScriptedModel([calls, [assistantMessage("Done.")]])
  const tools = [how === "made" ? tool(definition) : adopt(stock(definition))]
  await new Runner({ tracingDisabled: true }).run(new Agent({ name: "Operator", model, tools }), "Deploy")
  assert.deepStrictEqual(deployed, ["staging"])
})

it("refuses an agent as a tool whose calls authorize may not see, unless it is listed as covered", () => {
  const inner = (toolName: string) => new Agent({ name: toolName }).asTool({ toolName })
  toolscope().adopt(inner("unruled"))
  const { adopt } = toolscope({ authorize: () => "allow", coveredAgents: ["poet"] })
  adopt(inner("poet"))
  assert.throws(() => adopt(inner("clerk")), /inside the agent tool "clerk"/)
  assert.throws(() => toolscope({ coveredAgents: "poet" as never }), /coveredAgents must be/)
})

it.each([
  [["pay_orders"], /contracts.pay_order names no tool/],
  [["pay_orders", "pay_order"], /^Done/],
  [["refund"], /^Done/]
])("with a contract for pay_order and the tools %j, the run ends with %s", async (names, end) => {
  const { tool } = toolscope({ contracts: { pay_order: "irreversible" } })
  const tools = names.map((name) => tool({ name, description: "", parameters: z.object({}), execute: () => "ok" }))
  const agent = new Agent({ name: "Clerk", model: new ScriptedModel([[assistantMessage("Done.")]]), tools })
  const run = new Runner({ tracingDisabled: true }).run(agent, "Pay")
  assert.match(await run.then(({ finalOutput }) => String(finalOutput), String), end)
})
