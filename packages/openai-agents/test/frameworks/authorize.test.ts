import { assert, it } from "@effect/vitest"
import { Agent, Runner, tool as stock } from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { toolscope } from "@toolscope/openai-agents"
import { vi } from "vitest"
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

it("warns that authorize may not see the calls of an agent as a tool, unless it is listed as covered", () => {
  const logged = vi.spyOn(console, "error").mockImplementation(() => {})
  const inner = (toolName: string) => new Agent({ name: toolName }).asTool({ toolName })
  toolscope().adopt(inner("unruled"))
  const { adopt } = toolscope({ authorize: () => "allow", coveredAgents: ["poet"] })
  adopt(inner("poet"))
  adopt(inner("clerk"))
  const lines = logged.mock.calls.map(String)
  logged.mockRestore()
  assert.lengthOf(lines, 1)
  assert.include(lines[0], 'inside the agent tool "clerk"')
  assert.throws(() => toolscope({ coveredAgents: "poet" as never }), /coveredAgents must be/)
})
