/**
 * OpenAI Agents with `@toolscope/openai-agents`. Claims come from `onReport`, because after an abort the SDK's own items only say "aborted".
 */
import { Agent, run, RunState, setTracingDisabled } from "@openai/agents"
import * as z from "zod"
import { capabilities } from "../src/internal/runnerChecks.ts"
import { Claims, describe, make, type Returned, type Turn, versionOf } from "./common.ts"
import { callOf, idOf, optionsOf, settings, statusOf } from "./toolscope-shared.ts"

const { toolscope } = await import("@toolscope/openai-agents")
setTracingDisabled(true)

const usage = { requests: 1, inputTokens: 1, outputTokens: 1, totalTokens: 2 }
const done = {
  type: "message",
  role: "assistant",
  status: "completed",
  content: [{ type: "output_text", text: "done" }]
}

const modelOf = ({ calls }: Turn, forEver: boolean): any => ({
  async *getStreamedResponse({ input }: any) {
    const output =
      forEver || !JSON.stringify(input).includes("function_call")
        ? calls.map(({ id, tool }) => ({
            type: "function_call",
            callId: idOf(id),
            name: tool,
            arguments: "{}",
            status: "completed"
          }))
        : [done]
    yield { type: "response_done", response: { id: crypto.randomUUID(), output, usage } }
  }
})

const play = async (turn: Turn, inputOf: (agent: Agent) => any, forEver = false): Promise<Returned> => {
  const claims = new Claims()
  const { drained, tool } = toolscope({
    ...optionsOf(turn),
    onReport: ({ calls }) => {
      for (const { id, isRunning, outcome, value } of calls)
        claims.add({ call: callOf(id), status: statusOf[outcome], value, running: isRunning })
    }
  })
  const tools = turn.tools.map(({ asks, description, execute, name }) =>
    tool({
      name,
      description,
      parameters: z.object({}),
      needsApproval: asks,
      execute: (params, _, details) => execute(params, { signal: details?.signal })
    })
  )
  const agent = new Agent({ name: "eval", model: modelOf(turn, forEver), tools })
  const stream = await run(agent, await inputOf(agent), { stream: true, signal: turn.signal })
  let error: string | undefined
  try {
    for await (const _ of stream);
    await stream.completed
  } catch (failed) {
    error = describe(failed)
  }
  await drained()
  // calls that ran in no turn of this request: refused ones, and those with an earlier result
  for (const { output, rawItem } of stream.newItems as Array<any>) {
    if (rawItem?.type !== "function_call_result") continue
    const call = callOf(rawItem.callId)
    if (claims.all.some((claim) => claim.call === call)) continue
    if (JSON.stringify(output).includes("not approved")) claims.add({ call, status: "denied" })
    else if (output?.text === call) claims.add({ call, status: "succeeded", value: output })
  }
  const questions = (stream.interruptions ?? []).map(({ rawItem }: any) => ({
    id: rawItem.callId,
    call: callOf(rawItem.callId)
  }))
  for (const { call } of questions) claims.add({ call, status: "waiting" })
  return { claims: claims.all, questions, state: String(stream.state), error }
}

export default make({
  name: "OpenAI Agents with Toolscope",
  version: versionOf("@openai/agents"),
  settings,
  can: capabilities,
  turn: (turn) => play(turn, () => "go"),
  loop: (turn) => play(turn, () => "go", true),
  resume: (turn, state, answers) =>
    play(turn, async (agent) => {
      const restored = await RunState.fromString(agent, state as string)
      for (const [id, isApproved] of answers) {
        const item = restored.getInterruptions().find(({ rawItem }: any) => rawItem.callId === id)
        if (item === undefined) throw new Error(`no such interruption: ${id}`)
        if (isApproved) restored.approve(item)
        else restored.reject(item)
      }
      return restored
    })
})
