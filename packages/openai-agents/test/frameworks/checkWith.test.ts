import { Agent, Runner, tool as stock } from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { toolscope } from "@toolscope/openai-agents"
import { describe, expect, it } from "vitest"
import * as z from "zod"

const playing = (script: string) =>
  new ScriptedModel([
    ...script
      .split(" ")
      .map((turn) =>
        turn.split("+").map((name) => functionCall(name, { input: "a" }, { callId: crypto.randomUUID() }))
      ),
    [assistantMessage("Done.")]
  ])

describe.each(["made", "adopted"])("tools that are %s, and run one by one", (how) => {
  it.each([
    ["file search file", 2],
    ["file search file file", 2],
    ["file scout search file", 2],
    ["file search+file", 1],
    ["file scout file", 1],
    ["file search+scout+file", 1]
  ])("%s files %i times", async (script, count) => {
    const id = crypto.randomUUID()
    const { adopt, tool } = toolscope({
      conversation: () => id,
      contracts: { file: { effect: "additive", checkWith: ["search"], landsWithin: 0 }, search: "readOnly" }
    })
    let filed = 0
    const file = (): Promise<string> => (filed++, Promise.reject(Object.assign(new Error("down"), { status: 503 })))
    const tools = Object.entries({ file, search: async (): Promise<string> => "none" }).map(([name, execute]) => {
      const definition = { name, description: name, parameters: z.object({ input: z.string() }), execute }
      return how === "made" ? tool(definition) : adopt(stock(definition))
    })
    const scout = new Agent({ name: "Scout", model: playing("search"), tools }).asTool({ toolName: "scout" })
    const runner = new Runner({ tracingDisabled: true, toolExecution: { maxFunctionToolConcurrency: 1 } })
    await runner.run(new Agent({ name: "Desk", model: playing(script), tools: [...tools, scout] }), "File it")
    expect(filed).toBe(count)
  })
})
