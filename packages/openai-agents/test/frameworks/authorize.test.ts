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
