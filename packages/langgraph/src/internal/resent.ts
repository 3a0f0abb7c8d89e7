/**
 * Names a call so that a second delivery of its approval finds it. If a node before the tools has asked, each delivery stores a
 * checkpoint of its own, and its tasks have other ids. The model's message and the step are the same in both.
 *
 * - **Only a message of the graph's state counts.** A node that asks its model itself gets a new one each time it runs.
 * - **A later step is a new call.** A graph may route back to its tools, to try a refused call again. A parent may route back
 *   to its subgraph, whose steps then count from the start, so the name keeps the tasks of the parents.
 * - **Only a write that must not be doubled, with a log.** Any other call runs again when a graph goes back to a checkpoint.
 */
import type { ToolCall } from "@langchain/core/messages"
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { jsonOf, type Options } from "@toolscope/adapter"
import { contractOf } from "@toolscope/adapter/internal/shared/portable"
import { createHash } from "node:crypto"
import { isOfModel, messagesOf } from "./messages.ts"
import { inputOfTask } from "./private.ts"

/** The ids of providers and of LangGraph are longer. A shorter one was written by hand, and may come again. */
const shortestUniqueId = 20

const needsName = ({ contracts = {}, log }: Options, tool: string): boolean => {
  if (log === undefined || !Object.hasOwn(contracts, tool)) return false
  const { effect = "none", holdRepeats, once, repeat } = Object(contractOf(contracts[tool]))
  return effect !== "none" && repeat !== "natural" && holdRepeats !== false && once !== true
}

/** Returns `undefined` if only its task can name the call. */
export const nameByMessage = (options: Options, call: ToolCall, config: Config): string | undefined => {
  if (!needsName(options, call.name)) return undefined
  const message = messagesOf(inputOfTask(config)).findLast(isOfModel)
  const calls: ReadonlyArray<ToolCall> = message?.tool_calls ?? []
  const isInMessage = calls.filter(({ id }) => id === call.id).length === 1
  if (!isInMessage || String(message.id).length < shortestUniqueId) return undefined
  const { checkpoint_ns: namespace, thread_id: thread } = config.configurable!
  const path = String(namespace).replace(/:[^|]*$/, "")
  const step: unknown = config.metadata?.["langgraph_step"]
  const facts = [String(thread), path, step, message.id, call.id, call.name, jsonOf(call.args)]
  return createHash("sha256").update(JSON.stringify(facts)).digest("hex").slice(0, 32)
}
