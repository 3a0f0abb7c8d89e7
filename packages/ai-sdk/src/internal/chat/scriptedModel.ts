/**
 * `ScriptedModel.byPlace` as a model of the AI SDK, so that its calls take the same path as a provider's.
 */
import type { AiSdkModel } from "@toolscope/agent"
import { checkScript, nextIn, type Said, type Stubborn, turnAt } from "@toolscope/agent/internal/shared/script"
import type { Harness } from "@toolscope/core/internal/shared/sweep"
import type { ModelMessage } from "ai"

type Turn = string | ReadonlyArray<{ readonly call: string; readonly params?: unknown }>

export interface Scripted {
  readonly script?: ReadonlyArray<Turn> | undefined
  readonly stubborn?: Stubborn
}

const saidIn = ({ content, role }: ModelMessage): ReadonlyArray<Said> => {
  if (role === "tool") {
    const results = content.filter((part) => part.type === "tool-result")
    return [
      { failed: results.flatMap(({ output, toolCallId }) => (output.type.startsWith("error") ? toolCallId : [])) }
    ]
  }
  if (role !== "assistant") return []
  const calls = typeof content === "string" ? [] : content.filter((part) => part.type === "tool-call")
  return [
    { calls: calls.map(({ input, toolCallId, toolName }) => ({ id: toolCallId, call: toolName, params: input })) }
  ]
}

const finish = (unified: string): object => ({
  type: "finish",
  finishReason: { unified },
  usage: { inputTokens: { total: 10 }, outputTokens: { total: 5 } }
})

const partsOf = (turn: Turn, number: number): ReadonlyArray<object> => {
  const id = "text"
  if (typeof turn === "string")
    return [
      { type: "text-start", id },
      { type: "text-delta", id, delta: turn },
      { type: "text-end", id },
      finish("stop")
    ]
  const calls = turn.map(({ call, params = {} }, i) => ({
    type: "tool-call",
    toolCallId: `call_${number}_${i + 1}`,
    toolName: call,
    input: JSON.stringify(params)
  }))
  return [...calls, finish("tool-calls")]
}

export const scriptedModel = ({ script = [], stubborn }: Scripted, harness: Harness | undefined): AiSdkModel.Model => {
  checkScript("everyFault()", script, stubborn)
  const wrong = script.findIndex((turn) => typeof turn !== "string" && !Array.isArray(turn))
  if (wrong !== -1)
    throw new TypeError(`everyFault(): script[${wrong}] must be a text, or a list such as [{ call: "pay" }]`)
  const doStream = ({ prompt }: { readonly prompt: ReadonlyArray<ModelMessage> }): Promise<unknown> => {
    const { number, place, repeats } = nextIn(prompt.flatMap(saidIn), stubborn)
    const parts = partsOf(repeats.length > 0 ? repeats : turnAt(script, place, harness), number)
    return Promise.resolve({ stream: ReadableStream.from(parts) })
  }
  return { specificationVersion: "v4", provider: "toolscope", modelId: "script", doStream }
}
