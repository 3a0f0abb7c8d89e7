/**
 * Everything that we read or write of LangGraph's private state, and the checks that this version has it.
 */
import * as LangGraph from "@langchain/langgraph"
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { ToolNode } from "@langchain/langgraph/prebuilt"

const unsupported = (missing: ReadonlyArray<string>): Error =>
  new Error(
    `@toolscope/langgraph does not support this version of @langchain/langgraph, which lacks ${missing.join(", ")}. Install @langchain/langgraph 1.7.5, or a newer @toolscope/langgraph`
  )

/** Throws if the installed LangGraph is not the one that we know. */
export const checkVersion = (): void => {
  const exported: Record<string, unknown> = LangGraph
  const methods = ToolNode.prototype as unknown as Record<string, unknown>
  const missing = [
    // the error came with `__pregel_strict_resume`
    ...["task", "RunControl", "UnknownInterruptError"].filter((name) => exported[name] === undefined),
    ...["run", "runTool"].filter((name) => typeof methods[name] !== "function").map((name) => `ToolNode.${name}`),
    // an interrupt shows these only when it is answered, which is too late
    ...["nullResume", "__pregel_checkpointer"].filter((key) => !String(exported["interrupt"]).includes(key))
  ]
  if (missing.length > 0) throw unsupported(missing)
}

/** Throws if a graph runs the node without the keys that we need. Call it before any tool starts. */
export const checkConfig = ({ configurable = {}, metadata }: Config): void => {
  if (metadata?.["langgraph_node"] === undefined) return
  const keys = ["__pregel_task_id", "__pregel_scratchpad", "checkpoint_map", "checkpoint_ns"]
  const missing = keys.filter((key) => !(key in configurable))
  if (missing.length > 0) throw unsupported(missing)
}

/** Makes LangGraph refuse an answer that names no open question, or that has no id while several are open. */
export const strictAnswers = { __pregel_strict_resume: true }

/** The id of the task, if a checkpointer stores it. LangGraph runs a task again under the same id. */
export const storedTaskOf = ({ configurable }: Config): string | undefined =>
  configurable?.["__pregel_checkpointer"] ? configurable["__pregel_task_id"] : undefined

/** Lets `getCurrentTaskInput()` in the task of a call return the input of its node. */
export const shareInput = (node: Config, task: Config): void => {
  task.configurable!["__pregel_scratchpad"].currentTaskInput =
    node.configurable!["__pregel_scratchpad"].currentTaskInput
}

/**
 * LangGraph offers an answer without an id to every task, and again with later answers that have ids. It is meant for the first open question
 * alone.
 */
export const limitBareAnswer = ({ configurable }: Config, isFirst: boolean): void => {
  if (!isFirst || configurable!["__pregel_resume_map"]) delete configurable!["__pregel_scratchpad"].nullResume
}
