/**
 * Shortens one result for a model. Pure.
 */
import * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import { type Result, textPart } from "../ai.ts"

type Output = NonNullable<Result["modelOutput"]>

export const listOutputTexts = (output: Output): ReadonlyArray<string> =>
  output.flatMap((part) => (part.type === "text" ? [part.text] : []))

/**
 * Shortens one result to `maxChars` characters. Under `textId`, the model can read the full text with the tool
 * `toolscope_read_more`.
 */
export const truncateResult = (result: Result, maxChars: number, textId: string): Result => {
  const { modelOutput } = result
  if (modelOutput === undefined) {
    const { texts, value } = Excerpt.make(result.result, maxChars, textId)
    return value === result.result ? result : { ...result, result: value, texts }
  }
  const text = listOutputTexts(modelOutput).join("\n")
  if (text.length <= maxChars) return result
  const { texts, value } = Excerpt.make(text, maxChars, textId)
  return {
    ...result,
    modelOutput: [textPart(String(value)), ...modelOutput.filter(({ type }) => type !== "text")],
    texts
  }
}
