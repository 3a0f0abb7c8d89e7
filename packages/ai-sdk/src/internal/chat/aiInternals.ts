/**
 * The only file that imports `ai/internal`, which any release of the AI SDK may change. A named import would fail
 * without saying which version to install.
 */
import * as internals from "ai/internal"

const testedVersion = "7.1.30"

type Internals = typeof internals

const requireInternal = <Name extends keyof Internals>(name: Name): Internals[Name] => {
  if (name in internals) return internals[name]
  throw new Error(
    `this version of the AI SDK has no ${name} in ai/internal, which createChats() needs. It is tested with ai@${testedVersion}: install that, or update Toolscope`
  )
}

export const addLanguageModelUsage: Internals["addLanguageModelUsage"] = requireInternal("addLanguageModelUsage")
export const asLanguageModelUsage: Internals["asLanguageModelUsage"] = requireInternal("asLanguageModelUsage")
export const convertToLanguageModelPrompt: Internals["convertToLanguageModelPrompt"] =
  requireInternal("convertToLanguageModelPrompt")
export const createDefaultDownloadFunction: Internals["createDefaultDownloadFunction"] = requireInternal(
  "createDefaultDownloadFunction"
)
export const createNullLanguageModelUsage: Internals["createNullLanguageModelUsage"] =
  requireInternal("createNullLanguageModelUsage")
export const createRestrictedTelemetryDispatcher: Internals["createRestrictedTelemetryDispatcher"] = requireInternal(
  "createRestrictedTelemetryDispatcher"
)
/** Loaded late, because only a chat with a tool search needs a version that has it. */
export const createToolSearchState: Internals["createToolSearchState"] = (options) =>
  requireInternal("createToolSearchState")(options)
export const DefaultStepResult: Internals["DefaultStepResult"] = requireInternal("DefaultStepResult")
export const mapToolResultOutput: Internals["mapToolResultOutput"] = requireInternal("mapToolResultOutput")
export const mergeObjects: Internals["mergeObjects"] = requireInternal("mergeObjects")
export const resolveLanguageModel: Internals["resolveLanguageModel"] = requireInternal("resolveLanguageModel")
export const toResponseMessages: Internals["toResponseMessages"] = requireInternal("toResponseMessages")
export const validateToolContext: Internals["validateToolContext"] = requireInternal("validateToolContext")
