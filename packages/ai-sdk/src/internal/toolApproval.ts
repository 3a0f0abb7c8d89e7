/**
 * Turns `toolApproval` of the AI SDK into a verdict. As in `streamText`, it replaces the `needsApproval` of each tool that it covers.
 */
import type { Authorization } from "@toolscope/promise"
import { asSchema, type ModelMessage, type ToolApprovalStatus } from "ai"
import type { Callable } from "./inProgram.ts"

export interface Rules {
  readonly tools: { readonly [name: string]: object }
  readonly toolApproval?: unknown
}

/** A call, in the words of the AI SDK. */
export interface Asked {
  readonly toolName: string
  readonly toolCallId: string
  readonly input: unknown
  readonly messages: ReadonlyArray<ModelMessage>
  readonly context: unknown
  readonly toolsContext?: unknown
  readonly runtimeContext?: unknown
}

type Status = ToolApprovalStatus | PromiseLike<ToolApprovalStatus>

const entryOf = (toolApproval: unknown, name: string): unknown =>
  Object.hasOwn(Object(toolApproval) as object, name) ? Reflect.get(toolApproval as object, name) : undefined

export const isCovered = (toolApproval: unknown, name: string): boolean =>
  typeof toolApproval === "function" || entryOf(toolApproval, name) != null

const checkedContext = async (
  { contextSchema }: Pick<Callable, "contextSchema">,
  context: unknown
): Promise<unknown> => {
  const result = contextSchema && (await asSchema(contextSchema).validate?.(context))
  if (result?.success === false) throw result.error
  return result === undefined ? context : result.value
}

const statusOf = async ({ toolApproval, tools }: Rules, asked: Asked): Promise<ToolApprovalStatus> => {
  const { context, input, messages, toolCallId, toolName, toolsContext = { [toolName]: context } } = asked
  const shared = {
    messages,
    // an empty context could make the rule let a call through
    get runtimeContext() {
      if (asked.runtimeContext !== undefined) return asked.runtimeContext
      throw new TypeError("toolApproval reads runtimeContext: pass `toolApproval: ts.toolApproval` to the AI SDK")
    }
  }
  const toolCall = { type: "tool-call", toolCallId, toolName, input }
  if (typeof toolApproval === "function")
    return (toolApproval as (options: object) => Status)(Object.assign(shared, { toolCall, tools, toolsContext }))
  const entry = entryOf(toolApproval, toolName)
  if (typeof entry !== "function") return entry as ToolApprovalStatus
  const toolContext = await checkedContext(tools[toolName] ?? {}, context)
  return (entry as (input: unknown, options: object) => Status)(
    input,
    Object.assign(shared, { toolCallId, toolContext })
  )
}

const decisions = new Map<unknown, "allow" | "ask" | "deny">([
  ["not-applicable", "allow"],
  ["approved", "allow"],
  ["user-approval", "ask"],
  ["denied", "deny"]
])

const expected = `one of ${[...decisions.keys()].join(", ")}`

const read = (status: unknown = "not-applicable"): Authorization | undefined => {
  const { reason, type = status } = Object(status) as { readonly type?: unknown; readonly reason?: string }
  const decision = decisions.get(type)
  return decision && { decision, reason }
}

export const byToolApproval = async (rules: Rules, asked: Asked): Promise<Authorization> => {
  if (!isCovered(rules.toolApproval, asked.toolName)) return "allow"
  const verdict = read(await statusOf(rules, asked))
  if (verdict === undefined) throw new TypeError(`toolApproval must return ${expected}`)
  return verdict
}

/** `mayCome`: a tool of this name may be added later. */
export const wrongToolApproval = (
  { toolApproval = {}, tools }: Rules,
  mayCome = (_name: string): boolean => false
): ReadonlyArray<string> => {
  if (typeof toolApproval === "function") return []
  if (typeof toolApproval !== "object" || toolApproval === null)
    return ["toolApproval must be a function, or an object with the names of tools as keys"]
  return Object.entries(toolApproval).flatMap(([name, entry]: [string, unknown]) => {
    if (entry == null || entry === "approved" || entry === "not-applicable") return []
    if (typeof entry !== "function" && read(entry) === undefined) return `toolApproval.${name} must be ${expected}`
    if (!Object.hasOwn(tools, name)) return mayCome(name) ? [] : `toolApproval.${name} names no tool`
    if (Reflect.get(tools[name]!, "isProviderExecuted") !== true) return []
    return `the provider runs ${name} before toolApproval could decide: withhold the tool instead`
  })
}
