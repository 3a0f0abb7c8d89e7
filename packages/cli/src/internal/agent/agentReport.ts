/**
 * Reads the report of `toolscope agent`, whose plan is one call of the agent.
 */
import type { Report } from "@toolscope/core"

type Call = Report.Json["calls"][number]

/** An agent calls its model as a tool of this name, which it refuses to other tools. */
export const modelTool = "model"

/** The tag of the agent's `End`, if it has ended by itself without an answer. */
export const endOf = ({ calls: [agent] }: Report.Json): unknown =>
  (agent?.error?.details as { readonly end?: unknown } | undefined)?.end

export const hasModelFailed = (report: Report.Json): boolean => endOf(report) === "ModelFailed"

export type ToolCall = Call & { readonly turn: number }

/** The calls that the model has made. Their ids are unique only within a turn. */
export const toolCallsIn = ({ calls: [agent] }: Report.Json): ReadonlyArray<ToolCall> => {
  const made: Array<ToolCall> = []
  let turn = 0
  for (const call of agent?.calls ?? []) {
    if (call.tool === modelTool) turn++
    else made.push({ ...call, turn })
  }
  return made
}
