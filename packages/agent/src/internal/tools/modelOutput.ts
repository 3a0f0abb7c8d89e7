/**
 * Applies the `toModelOutput` of a tool.
 */
import { type Report, Tool } from "@toolscope/core"
import type { ForModel } from "@toolscope/core/internal/shared/tools"
import { warnOfThrow, warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { hidesValueFromModel, handlerModelOutputOf } from "@toolscope/core/internal/shared/programs"
import * as Schema from "effect/Schema"
import { Prompt } from "../effectAi.ts"
import { textPart } from "../provider/ai.ts"

export type OutputRenderer = Partial<Pick<Tool.Any, "name" | "toModelOutput">>

const isOutputPart: (u: unknown) => boolean = Schema.is(Prompt.ToolModelOutputPart)

/** The value may hold fields that `toModelOutput` was meant to hide, so the model gets none of it. */
const valueWithheldParts = (why: string) => [
  textPart(`The call succeeded, so do not repeat it. Its value cannot be shown, because toModelOutput failed: ${why}`)
]

/** The parts that the model reads for a successful call. Returns `undefined` if the model should read the value itself. */
export const renderModelOutput = (
  { name, toModelOutput }: OutputRenderer,
  value: unknown
): ReadonlyArray<Prompt.ToolModelOutputPart> | undefined => {
  const callbackName = `toModelOutput of "${name}"`
  try {
    const output = toModelOutput?.(value as never)
    if (output === undefined && toModelOutput !== undefined && value !== undefined) {
      warnOnce(`${callbackName} returned nothing, so the model gets no value`)
      return valueWithheldParts("it returned nothing")
    }
    if (typeof output === "string") return [textPart(output)]
    const parts = output?.map((part) => (part.type === "text" ? Prompt.textPart(part) : Prompt.filePart(part)))
    // the log cannot store a malformed part, so every later run of a chat would fail
    if (parts?.every(isOutputPart) !== false) return parts
    warnOnce(`${callbackName} returned a malformed part, so the model gets no value`)
    return valueWithheldParts("it returned a malformed part")
  } catch (error) {
    warnOfThrow(callbackName, "the model gets no value", error)
    return valueWithheldParts(error instanceof Error ? String(error) : "it threw")
  }
}

/** Like {@link renderModelOutput}, but prefers the parts that the handler of a toolkit has given. */
export const renderCallOutput = (
  tool: OutputRenderer,
  outcome: Report.CallReport["outcome"]
): ReturnType<typeof renderModelOutput> =>
  outcome._tag === "Succeeded" ? renderModelOutput(handlerModelOutputOf(outcome) ?? tool, outcome.value) : undefined

export const toStoredOutput = (parts: ReadonlyArray<Prompt.ToolModelOutputPart>): ForModel =>
  parts.map((part) => {
    if (part.type === "text") return { type: "text", text: part.text }
    const { data, fileName, mediaType } = part
    const file = { type: "file", mediaType, ...(fileName !== undefined && { fileName }) } as const
    if (data instanceof URL) return { ...file, data: data.href, isUrl: true }
    return { ...file, data: typeof data === "string" ? data : Schema.encodeSync(Schema.Uint8ArrayFromBase64)(data) }
  })

/**
 * Makes the stored field `hiding` of an answer: the tools of these calls whose raw values a model must not read. A call
 * that names no tool may be a plan, which can use any.
 */
export const makeHidingField = (
  tools: ReadonlyMap<string, Tool.Any>,
  calls: ReadonlyArray<{ readonly name: string }>
): { readonly hiding?: ReadonlyArray<string> } => {
  const areAllDirect = calls.every(({ name }) => tools.has(name))
  const usedTools = areAllDirect ? calls.map(({ name }) => tools.get(name)!) : tools.values()
  const hiding = [...new Set(usedTools)].filter(hidesValueFromModel).map(({ name }) => name)
  return hiding.length === 0 ? {} : { hiding }
}

/** Stands in for the `toModelOutput` of a tool that a deploy has removed. */
export const removedToolRenderer: OutputRenderer = {
  toModelOutput: () => "The call succeeded, so do not repeat it. Its value cannot be shown, because its tool is gone."
}
