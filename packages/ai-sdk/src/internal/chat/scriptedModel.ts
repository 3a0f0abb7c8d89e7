/**
 * A scripted model of the AI SDK, for fault injection tests. Its calls take the same path as a provider's.
 *
 * Like `ScriptedModel.byPlace`, it finds its position in the script from the conversation, so a restart does not
 * confuse it. `stubborn` makes it repeat a call that has failed. The `Harness` is the simulated process of the test.
 */
import type { AiSdkModel } from "@toolscope/agent"
import {
  checkScript,
  findNextScriptStep,
  type ConversationEntry,
  type Stubborn,
  scriptedTurnAt
} from "@toolscope/agent/internal/shared/script"
import type { Harness } from "@toolscope/core/internal/shared/sweep"
import type { ModelMessage } from "ai"

type ScriptedTurn = string | ReadonlyArray<{ readonly call: string; readonly params?: unknown }>

export interface Scripted {
  readonly script?: ReadonlyArray<ScriptedTurn> | undefined
  readonly stubborn?: Stubborn
}

/** What the script needs to know of a message: the calls that it has made, or the ids of those that have failed. */
const summarizeMessage = ({ content, role }: ModelMessage): ReadonlyArray<ConversationEntry> => {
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

const makeFinishPart = (finishReason: string): object => ({
  type: "finish",
  finishReason: { unified: finishReason },
  usage: { inputTokens: { total: 10 }, outputTokens: { total: 5 } }
})

const toStreamParts = (turn: ScriptedTurn, turnNumber: number): ReadonlyArray<object> => {
  const id = "text"
  if (typeof turn === "string")
    return [
      { type: "text-start", id },
      { type: "text-delta", id, delta: turn },
      { type: "text-end", id },
      makeFinishPart("stop")
    ]
  const calls = turn.map(({ call, params = {} }, i) => ({
    type: "tool-call",
    toolCallId: `call_${turnNumber}_${i + 1}`,
    toolName: call,
    input: JSON.stringify(params)
  }))
  return [...calls, makeFinishPart("tool-calls")]
}

export const scriptedModel = ({ script = [], stubborn }: Scripted, harness: Harness | undefined): AiSdkModel.Model => {
  checkScript("everyFault()", script, stubborn)
  const invalidIndex = script.findIndex((turn) => typeof turn !== "string" && !Array.isArray(turn))
  if (invalidIndex !== -1)
    throw new TypeError(`everyFault(): script[${invalidIndex}] must be a text, or a list such as [{ call: "pay" }]`)
  const doStream = ({ prompt }: { readonly prompt: ReadonlyArray<ModelMessage> }): Promise<unknown> => {
    const {
      number: turnNumber,
      place: scriptPosition,
      repeats: repeatedCalls
    } = findNextScriptStep(prompt.flatMap(summarizeMessage), stubborn)
    const parts = toStreamParts(
      repeatedCalls.length > 0 ? repeatedCalls : scriptedTurnAt(script, scriptPosition, harness),
      turnNumber
    )
    return Promise.resolve({ stream: ReadableStream.from(parts) })
  }
  return { specificationVersion: "v4", provider: "toolscope", modelId: "script", doStream }
}
