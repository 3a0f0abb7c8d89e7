/**
 * `toolSearch()` and `deferLoading` of the AI SDK. The SDK's own code ranks the tools, and reads from a conversation which ones were found.
 *
 * - **A search finds only what its step may use**, according to `activeTools` and `offer`.
 * - **Without a search, nothing is deferred**, because the model could never reach such a tool.
 */
import { Scene } from "@toolscope/agent/internal/shared/chats"
import type { ModelMessage, ToolChoice, ToolExecutionOptions, ToolSet } from "ai"
import * as Fiber from "effect/Fiber"
import * as Record from "effect/Record"
import { createToolSearchState } from "../aiInternals.ts"
import type { Follower, Shared } from "./follower.ts"

export const isSearch = (tool: object): boolean => Symbol.for("vercel.ai.toolSearch") in tool

const deferredIn = (definitions: Shared["definitions"]): ToolSet =>
  Object.fromEntries([...definitions].filter(([, { deferLoading }]) => deferLoading === true))

interface Step {
  readonly messages: ReadonlyArray<ModelMessage>
  readonly offered: ReadonlyArray<{ readonly name: string }>
  readonly toolChoice: ToolChoice<ToolSet> | undefined
}

/** The deferred tools that neither the conversation nor a search of this answer has found, and that the step does not force. */
export const listUnfound = (follower: Follower, { messages, offered, toolChoice }: Step): ReadonlySet<string> => {
  const { definitions, options } = follower.shared
  const isDeferring = options.code === undefined && offered.some(({ name }) => isSearch(definitions.get(name) ?? {}))
  if (!isDeferring) return new Set()
  const deferred = deferredIn(definitions)
  const keepFound = createToolSearchState({ tools: Object.fromEntries(definitions), toolCallers: undefined })
  const found = keepFound(deferred, { messages: [...follower.messages, ...messages] })!
  const forced = typeof toolChoice === "object" ? toolChoice.toolName : undefined
  const isLoaded = (name: string): boolean => Object.hasOwn(found, name) || follower.found.has(name) || name === forced
  return new Set(Object.keys(deferred).filter((name) => !isLoaded(name)))
}

interface Matches {
  readonly tools: ReadonlyArray<{ readonly name: string }>
}

/** Gives a search its `execute`. */
export const bindSearch = (
  search: object,
  { activeTools, tools = {} }: Shared["options"],
  isOffered: (name: string) => Promise<boolean>
): object => {
  const deferred = deferredIn(new Map(Object.entries(tools as ToolSet)))
  const execute = async (input: unknown, options: ToolExecutionOptions<unknown>): Promise<Matches> => {
    const { steps } = Fiber.getCurrent()?.getRef(Scene) ?? {}
    const follower = steps as Follower | undefined
    const active = follower?.turn.searched ?? activeTools
    const names = Object.keys(deferred).filter((name) => active?.includes(name) ?? true)
    const answers = await Promise.all(names.map(isOffered))
    const offered = new Set(names.filter((_, i) => answers[i]))
    const all = { ...Record.filter(deferred, (_, name) => offered.has(name)), [searchKey]: search } as ToolSet
    const bound = createToolSearchState({ tools: all, toolCallers: undefined })(all)![searchKey]!
    const matches = (await bound.execute!(input as never, options as never)) as Matches
    for (const { name } of matches.tools) follower?.found.add(name)
    return matches
  }
  return { ...search, execute }
}

/** No tool has this name. */
const searchKey = ""
