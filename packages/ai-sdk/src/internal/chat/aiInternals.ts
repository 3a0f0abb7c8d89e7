/**
 * The only file that imports `ai/internal`, which any release of the AI SDK may change. A named import would fail
 * without saying which version to install.
 */
import * as internals from "ai/internal"

const testedVersion = "7.1.23"

type Internals = typeof internals

const load = <Name extends keyof Internals>(name: Name): Internals[Name] => {
  if (name in internals) return internals[name]
  throw new Error(
    `this version of the AI SDK has no ${name} in ai/internal, which createChats() needs. It is tested with ai@${testedVersion}: install that, or update Toolscope`
  )
}

export const addLanguageModelUsage: Internals["addLanguageModelUsage"] = load("addLanguageModelUsage")
export const asLanguageModelUsage: Internals["asLanguageModelUsage"] = load("asLanguageModelUsage")
export const convertToLanguageModelPrompt: Internals["convertToLanguageModelPrompt"] =
  load("convertToLanguageModelPrompt")
export const createDefaultDownloadFunction: Internals["createDefaultDownloadFunction"] = load(
  "createDefaultDownloadFunction"
)
export const createNullLanguageModelUsage: Internals["createNullLanguageModelUsage"] =
  load("createNullLanguageModelUsage")
export const createRestrictedTelemetryDispatcher: Internals["createRestrictedTelemetryDispatcher"] = load(
  "createRestrictedTelemetryDispatcher"
)
/** Loaded late, because only a chat with a tool search needs a version that has it. */
export const createToolSearchState: Internals["createToolSearchState"] = (options) =>
  load("createToolSearchState")(options)
export const DefaultStepResult: Internals["DefaultStepResult"] = load("DefaultStepResult")
export const mapToolResultOutput: Internals["mapToolResultOutput"] = load("mapToolResultOutput")
export const mergeObjects: Internals["mergeObjects"] = load("mergeObjects")
export const resolveLanguageModel: Internals["resolveLanguageModel"] = load("resolveLanguageModel")
export const toResponseMessages: Internals["toResponseMessages"] = load("toResponseMessages")
export const validateToolContext: Internals["validateToolContext"] = load("validateToolContext")
