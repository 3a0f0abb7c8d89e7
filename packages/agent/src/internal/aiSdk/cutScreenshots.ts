/**
 * A screenshot of OpenAI's `computer` is a long URL inside JSON, so the limit on results cuts it. Only the last step
 * before a model's package knows whether that model reads the URL as an image. Until then, a copy of the whole URL
 * travels in the options of the output.
 */
import type * as Sdk from "@ai-sdk/provider"
import { isString } from "effect/Predicate"
import type { Prompt } from "../effectAi.ts"
import { fieldOf } from "../provider/errors/refusals.ts"
import { readToolscopeOption } from "../provider/passed.ts"

type Output = Sdk.LanguageModelV4ToolResultOutput

const isScreenshot = (value: unknown): value is object => fieldOf(value, "type") === "computer_screenshot"

/** The fields that carry the copy, if this result has a cut screenshot. */
export const makeScreenshotCopy = ({ options, result }: Prompt.ToolResultPart): object | undefined => {
  const cutTexts = readToolscopeOption(options, "texts")
  if (cutTexts === undefined) return undefined
  const screenshot = Object.values(cutTexts as Record<string, string>).find((text) => text.startsWith("data:image/"))
  const hasCutScreenshot = screenshot !== undefined && JSON.stringify(result).includes('"type":"computer_screenshot"')
  return hasCutScreenshot ? { providerOptions: { toolscope: { screenshot } } } : undefined
}

const findScreenshotCopy = (output: Output): unknown =>
  fieldOf(fieldOf(fieldOf(output, "providerOptions"), "toolscope"), "screenshot")

export const withWholeScreenshot = (output: Output): Output => {
  const imageUrl = findScreenshotCopy(output)
  if (!isString(imageUrl) || output.type !== "json") return output
  const restore = (_: string, inner: unknown): unknown => (isScreenshot(inner) ? { ...inner, imageUrl } : inner)
  return { type: "json", value: JSON.parse(JSON.stringify(output.value), restore) as Sdk.JSONValue }
}

/** A gateway would send the copy on. */
export const withoutScreenshotCopy = (part: Sdk.LanguageModelV4ToolResultPart): Sdk.LanguageModelV4ToolResultPart =>
  findScreenshotCopy(part.output) === undefined
    ? part
    : { ...part, output: { ...part.output, providerOptions: {} } as Output }
