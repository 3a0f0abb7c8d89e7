/**
 * Turns `toolApproval` of the AI SDK into a verdict. As in `streamText`, it replaces the `needsApproval` of each tool that it covers.
 *
 * `toolApproval` is either one function for all tools, or an object with a status or a function for each.
 */
import type { Authorization } from "@toolscope/promise"
import { asSchema, type ModelMessage, type ToolApprovalStatus } from "ai"
import type { ProgramTool } from "./inProgram.ts"

export interface ToolApprovalOptions {
  readonly tools: { readonly [name: string]: object }
  readonly toolApproval?: unknown
}

/** A call for which the AI SDK asks whether it needs an approval, with the SDK's names for its fields. */
export interface SdkCall {
  readonly toolName: string
  readonly toolCallId: string
  readonly input: unknown
  readonly messages: ReadonlyArray<ModelMessage>
  readonly context: unknown
  readonly toolsContext?: unknown
  readonly runtimeContext?: unknown
}

type Status = ToolApprovalStatus | PromiseLike<ToolApprovalStatus>

const findToolEntry = (toolApproval: unknown, name: string): unknown =>
  Object.hasOwn(Object(toolApproval) as object, name) ? Reflect.get(toolApproval as object, name) : undefined

/** Whether `toolApproval` decides about this tool, in place of the tool's own `needsApproval`. */
export const isCoveredByToolApproval = (toolApproval: unknown, name: string): boolean =>
  typeof toolApproval === "function" || findToolEntry(toolApproval, name) != null

/** Whether this entry of `toolApproval` can keep a call from running. */
export const isRestriction = (entry: unknown): boolean =>
  entry != null && entry !== "approved" && entry !== "not-applicable"

const validateContext = async (
  { contextSchema }: Pick<ProgramTool, "contextSchema">,
  context: unknown
): Promise<unknown> => {
  const result = contextSchema && (await asSchema(contextSchema).validate?.(context))
  if (result?.success === false) throw result.error
  return result === undefined ? context : result.value
}

const callToolApproval = async (
  { toolApproval, tools }: ToolApprovalOptions,
  call: SdkCall
): Promise<ToolApprovalStatus> => {
  const { context, input, messages, toolCallId, toolName, toolsContext = { [toolName]: context } } = call
  const commonArguments = {
    messages,
    // Throw if the AI SDK has not given us the context, because an empty one could make the rule let a call through.
    get runtimeContext() {
      if (call.runtimeContext !== undefined) return call.runtimeContext
      throw new TypeError("toolApproval reads runtimeContext: pass `toolApproval: ts.toolApproval` to the AI SDK")
    }
  }
  const toolCall = { type: "tool-call", toolCallId, toolName, input }
  if (typeof toolApproval === "function")
    return (toolApproval as (options: object) => Status)(
      Object.assign(commonArguments, { toolCall, tools, toolsContext })
    )
  const entry = findToolEntry(toolApproval, toolName)
  if (typeof entry !== "function") return entry as ToolApprovalStatus
  const toolContext = await validateContext(tools[toolName] ?? {}, context)
  return (entry as (input: unknown, options: object) => Status)(
    input,
    Object.assign(commonArguments, { toolCallId, toolContext })
  )
}

const decisionByStatus = new Map<unknown, "allow" | "ask" | "deny">([
  ["not-applicable", "allow"],
  ["approved", "allow"],
  ["user-approval", "ask"],
  ["denied", "deny"]
])

const expectedStatuses = `one of ${[...decisionByStatus.keys()].join(", ")}`

const parseStatus = (status: unknown = "not-applicable"): Authorization | undefined => {
  const { reason, type = status } = Object(status) as { readonly type?: unknown; readonly reason?: string }
  const decision = decisionByStatus.get(type)
  return decision && { decision, reason }
}

export const authorizeByToolApproval = async (options: ToolApprovalOptions, call: SdkCall): Promise<Authorization> => {
  if (!isCoveredByToolApproval(options.toolApproval, call.toolName)) return "allow"
  const verdict = parseStatus(await callToolApproval(options, call))
  if (verdict === undefined) throw new TypeError(`toolApproval must return ${expectedStatuses}`)
  return verdict
}

/** Lists the mistakes in the option. `mayBeAddedLater` accepts a name that no tool has yet. */
export const listToolApprovalMistakes = (
  { toolApproval = {}, tools }: ToolApprovalOptions,
  mayBeAddedLater = (_name: string): boolean => false
): ReadonlyArray<string> => {
  if (typeof toolApproval === "function") return []
  if (typeof toolApproval !== "object" || toolApproval === null)
    return ["toolApproval must be a function, or an object with the names of tools as keys"]
  return Object.entries(toolApproval).flatMap(([name, entry]: [string, unknown]) => {
    if (!isRestriction(entry)) return []
    if (typeof entry !== "function" && parseStatus(entry) === undefined)
      return `toolApproval.${name} must be ${expectedStatuses}`
    if (!Object.hasOwn(tools, name)) return mayBeAddedLater(name) ? [] : `toolApproval.${name} names no tool`
    if (Reflect.get(tools[name]!, "isProviderExecuted") !== true) return []
    return `the provider runs ${name} before toolApproval could decide: withhold the tool instead`
  })
}
