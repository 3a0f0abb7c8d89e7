/**
 * Offers a native tool, which is one of `@toolscope/promise`, to the AI SDK. The SDK gets a stand-in, which checks the
 * input and asks for the approval. The turn runs the tool itself, with its contract, settings and guards.
 *
 * `CoreTool` is the same tool, with the fields that its public type hides.
 */
import { notShown, warnOfThrow, withoutClients } from "@toolscope/adapter/internal/shared/portable"
import type { CallReport, Tool } from "@toolscope/promise"
import { requiresApproval } from "@toolscope/promise/internal/shared/authorize"
import {
  codecOf,
  copyWithFields,
  type CoreTool,
  isTool,
  type ModelOutput,
  parametersJsonSchemaOf,
  readOriginalValue
} from "@toolscope/promise/internal/shared/tools"
import { jsonSchema, type ToolSet } from "ai"
import * as Result from "effect/Result"
import type { Options } from "./types.ts"

const nativeToolKey = Symbol("@toolscope/ai-sdk/tool")

/** The tool behind a stand-in. */
export const findNativeTool = (definition: unknown): Tool | undefined =>
  (definition as { readonly [nativeToolKey]?: Tool } | undefined)?.[nativeToolKey]

/** The AI SDK asks the user of the chat, so the approval of a reviewer stays with the core, which calls `onQuestion`. */
const isAskedBySdk = ({ approval = "never", approver }: CoreTool): boolean =>
  approval !== "never" && approver === undefined

/** The tool that a turn runs once the AI SDK has its approval. It keeps a rule, because that marks it as a write. */
export const withoutSdkApproval = (tool: Tool): Tool =>
  isAskedBySdk(tool) ? copyWithFields(tool, { approval: () => false }) : tool

const decodeParams = (tool: CoreTool, input: unknown): Result.Result<unknown, TypeError> =>
  Result.mapError(
    codecOf(tool.parameters).decodeExactly(input),
    (issues) => new TypeError(issues.map(({ message, pointer }) => `${pointer || "/"}: ${message}`).join("; "))
  )

/** The parameters that the handler will get. A stand-in passes its input on unchanged, or its schema would transform it twice. */
export const readParams = (definition: unknown, input: unknown): unknown => {
  const tool = findNativeTool(definition)
  return tool === undefined ? input : Result.getOrThrow(decodeParams(tool, input))
}

/** The output for the AI SDK. A success schema of Effect hides fields only as it encodes, so its value stays JSON. */
export const readNativeOutput = (tool: CoreTool, report: CallReport): unknown =>
  withoutClients(codecOf(tool.success).isStandardSchema ? readOriginalValue(report) : report.value)

const needsApproval = (tool: CoreTool, input: unknown): boolean => {
  try {
    return requiresApproval(tool.approval, {
      contract: tool.contract,
      params: Result.getOrThrow(decodeParams(tool, input))
    })
  } catch (error) {
    warnOfThrow(`the approval rule for "${tool.name}"`, "a person is asked", error)
    return true
  }
}

type SdkOutput = Awaited<ReturnType<NonNullable<ToolSet[string]["toModelOutput"]>>>

const toSdkOutput = (output: ModelOutput): SdkOutput => {
  if (typeof output === "string") return { type: "text", value: output }
  return {
    type: "content",
    value: output.map((part) => {
      if (part.type === "text") return part
      const { data, fileName, mediaType } = part
      return {
        type: "file",
        mediaType,
        data: data instanceof URL ? { type: "url", url: data } : { type: "data", data },
        ...(fileName !== undefined && { filename: fileName })
      }
    })
  }
}

/**
 * Calls the tool's `toModelOutput`, and catches its errors. A throw would end the generation after the call has acted,
 * and the model would never learn of the write.
 */
const toModelOutputSafely = ({ name, toModelOutput }: CoreTool, value: never): SdkOutput => {
  try {
    return toSdkOutput(toModelOutput!(value))
  } catch (error) {
    warnOfThrow(`toModelOutput of "${name}"`, "the model gets no value", error)
    return { type: "text", value: notShown(new Error("toModelOutput failed")) }
  }
}

const makeStandIn = (tool: CoreTool): object => {
  const { description, toModelOutput } = tool
  return {
    [nativeToolKey]: tool,
    description,
    inputSchema: jsonSchema(parametersJsonSchemaOf(tool) ?? { type: "object" }, {
      validate: (value) => {
        const decoded = decodeParams(tool, value)
        return Result.isSuccess(decoded) ? { success: true, value } : { success: false, error: decoded.failure }
      }
    }),
    ...(isAskedBySdk(tool) && { needsApproval: (input: unknown) => needsApproval(tool, input) }),
    ...(toModelOutput && {
      toModelOutput: ({ output }: { readonly output: never }) => toModelOutputSafely(tool, output)
    }),
    // the turn runs the tool itself, so nothing calls this
    execute: () => undefined
  }
}

export const withStandIns = (tools: object): ToolSet =>
  Object.fromEntries(Object.entries(tools).map(([name, tool]) => [name, isTool(tool) ? makeStandIn(tool) : tool]))

/** Copies the `approvalExpires` of our tools into the settings, from which the approvals of the AI SDK get their limit. */
export const withNativeExpiry = (tools: ToolSet, options: Options<any>): Options<any> => {
  const expirySettings = Object.entries(tools).flatMap(([name, definition]) => {
    const tool: CoreTool | undefined = findNativeTool(definition)
    return tool?.approvalExpires === undefined ? [] : [[name, { approvalExpires: tool.approvalExpires }]]
  })
  if (expirySettings.length === 0) return options
  return { ...options, settings: { ...options.settings, ...Object.fromEntries(expirySettings) } }
}

export const listNativeToolMistakes = (
  tools: ToolSet,
  { contracts = {}, settings = {} }: Options<any>
): ReadonlyArray<string> =>
  Object.entries(tools).flatMap(([name, definition]) => {
    const tool = findNativeTool(definition)
    if (tool === undefined) return []
    if (tool.name !== name) return [`tools.${name} is named ${tool.name}: use one name`]
    const isRestated = Object.hasOwn(contracts, name) || Object.hasOwn(settings, name)
    return isRestated ? [`${name} has its own contract and settings: remove it from contracts and settings`] : []
  })
