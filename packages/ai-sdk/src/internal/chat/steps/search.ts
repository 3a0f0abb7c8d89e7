/**
 * `toolSearch()` and `deferLoading` of the AI SDK. The SDK's own code ranks the tools, and reads from a conversation which ones were found.
 *
 * - **A search finds only what its step may use**, according to `activeTools` and `offer`.
 * - **Without a search, nothing is deferred**, because the model could never reach such a tool.
 *
 * A *deferred* tool is kept from the model until a search has found it. The `tracker` holds the state of the reply, and
 * a call finds it as the `steps` of its `Scene`.
 */
import { Scene } from "@toolscope/agent/internal/shared/chats"
import type { ModelMessage, ToolChoice, ToolExecutionOptions, ToolSet } from "ai"
import * as Fiber from "effect/Fiber"
import * as Record from "effect/Record"
import { createToolSearchState } from "../aiInternals.ts"
import type { ReplyTracker, ServiceParts } from "./replyTracker.ts"

export const isSearchTool = (tool: object): boolean => Symbol.for("vercel.ai.toolSearch") in tool

const findDeferredTools = (sdkTools: ServiceParts["sdkTools"]): ToolSet =>
  Object.fromEntries([...sdkTools].filter(([, { deferLoading }]) => deferLoading === true))

interface Step {
  readonly messages: ReadonlyArray<ModelMessage>
  readonly offered: ReadonlyArray<{ readonly name: string }>
  readonly toolChoice: ToolChoice<ToolSet> | undefined
}

/**
 * The deferred tools that neither the conversation nor a search of this reply has found, and that the step does not
 * force.
 */
export const listUnloadedTools = (
  tracker: ReplyTracker,
  { messages, offered, toolChoice }: Step
): ReadonlySet<string> => {
  const { sdkTools, options } = tracker.service
  const isDeferring = options.code === undefined && offered.some(({ name }) => isSearchTool(sdkTools.get(name) ?? {}))
  if (!isDeferring) return new Set()
  const deferred = findDeferredTools(sdkTools)
  const filterFoundTools = createToolSearchState({ tools: Object.fromEntries(sdkTools), toolCallers: undefined })
  const foundTools = filterFoundTools(deferred, { messages: [...tracker.messages, ...messages] })!
  const forcedName = typeof toolChoice === "object" ? toolChoice.toolName : undefined
  const isLoaded = (name: string): boolean =>
    Object.hasOwn(foundTools, name) || tracker.foundToolNames.has(name) || name === forcedName
  return new Set(Object.keys(deferred).filter((name) => !isLoaded(name)))
}

interface Matches {
  readonly tools: ReadonlyArray<{ readonly name: string }>
}

/** Gives a search its `execute`. */
export const bindSearch = (
  search: object,
  { activeTools, tools = {} }: ServiceParts["options"],
  isOffered: (name: string) => Promise<boolean>
): object => {
  const deferred = findDeferredTools(new Map(Object.entries(tools as ToolSet)))
  const execute = async (input: unknown, options: ToolExecutionOptions<unknown>): Promise<Matches> => {
    const { steps } = Fiber.getCurrent()?.getRef(Scene) ?? {}
    const tracker = steps as ReplyTracker | undefined
    const activeNames = tracker?.turn.searchableTools ?? activeTools
    const names = Object.keys(deferred).filter((name) => activeNames?.includes(name) ?? true)
    const isOfferedByIndex = await Promise.all(names.map(isOffered))
    const offered = new Set(names.filter((_, i) => isOfferedByIndex[i]))
    const searchableTools = {
      ...Record.filter(deferred, (_, name) => offered.has(name)),
      [searchKey]: search
    } as ToolSet
    const boundSearch = createToolSearchState({ tools: searchableTools, toolCallers: undefined })(searchableTools)![
      searchKey
    ]!
    const matches = (await boundSearch.execute!(input as never, options as never)) as Matches
    for (const { name } of matches.tools) tracker?.foundToolNames.add(name)
    return matches
  }
  return { ...search, execute }
}

/** The name under which the search joins the tools that it ranks. No other tool has this name. */
const searchKey = ""
