/**
 * Reads the report of `toolscope agent`, whose plan is one call of the agent.
 */
import type { Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"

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

/** A refusal and the exit code of a command are answers, although their contract may leave the write in doubt. */
export const isUnknownWrite = ({ changes, isRefused, mayStillAct }: Judgement.Judgement): boolean =>
  mayStillAct || (changes === "inDoubt" && isRefused !== true)

export const hasUnknownWrite = (report: Report.Json): boolean =>
  toolCallsIn(report).some((call) => isUnknownWrite(Judgement.of(call)))
