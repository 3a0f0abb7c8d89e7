/**
 * Turns what a script or a model at the desk has answered into the response of a model.
 */
import * as z from "zod"

export const Answer = z.union([
  z.string(),
  z.array(z.object({ name: z.string(), arguments: z.unknown().optional() })).min(1)
])
export type Answer = z.infer<typeof Answer>

/** The response of a model that gives this text or makes these calls. */
export const streamAnswer = (answer: Answer, turn: number): never => {
  const isText = typeof answer === "string"
  const parts = isText
    ? ["start", "delta", "end"].map((step) => ({ type: `text-${step}`, id: "t", delta: answer }))
    : answer.map((call, index) => ({
        type: "tool-call",
        toolCallId: `c${turn}_${index}`,
        toolName: call.name,
        input: JSON.stringify(call.arguments ?? {})
      }))
  const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
  const finish = { type: "finish", finishReason: { unified: isText ? "stop" : "tool-calls" }, usage }
  return ReadableStream.from([...parts, finish]) as never
}
