/**
 * A deferred tool stays out of the model's context until a search of the provider finds it. The agent only passes that mark on.
 */
import type { Tool } from "@toolscope/core"
import type { AiTool } from "../effectAi.ts"

/**
 * The provider's search tools for each deferred tool. The key is the tool's `failure` schema, because each conversion
 * makes a new one, and it survives when a guard copies the tool.
 */
const searchesByTool = new WeakMap<object, ReadonlyArray<AiTool.Any>>()

export const markDeferred = ({ failure }: Tool.Any, searches: ReadonlyArray<AiTool.Any>): void =>
  void searchesByTool.set(failure, searches)

export const isDeferred = ({ failure }: Tool.Any): boolean => searchesByTool.has(failure)

export const listSearchTools = (tools: ReadonlyArray<Tool.Any>): ReadonlyArray<AiTool.Any> => [
  ...new Set(tools.flatMap(({ failure }) => searchesByTool.get(failure) ?? []))
]

/** Whether this tool of a provider searches the deferred tools, such as `anthropic.tool_search_bm25_20251119`. */
export const isToolSearch = ({ id }: { readonly id: string }): boolean => id.includes(".tool_search")
