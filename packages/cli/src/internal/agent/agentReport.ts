/**
 * Reads the report of `toolscope agent`, whose plan is one call of the agent.
 */
import type { Report } from "@toolscope/core"

export type Call = Report.Json["calls"][number]

/** An agent calls its model as a tool of this name, which it refuses to other tools. */
export const modelTool = "model"

/** The tag of the agent's `End`, if it has ended by itself without an answer. */
export const endOf = ({ calls: [agent] }: Report.Json): unknown =>
  (agent?.error?.details as { readonly end?: unknown } | undefined)?.end

export const hasModelFailed = (report: Report.Json): boolean => endOf(report) === "ModelFailed"

/** The calls that the model has made, in all turns. */
export const toolCallsIn = ({ calls: [agent] }: Report.Json): ReadonlyArray<Call> =>
  (agent?.calls ?? []).filter(({ tool }) => tool !== modelTool)
