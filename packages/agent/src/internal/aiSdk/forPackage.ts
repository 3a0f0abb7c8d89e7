/**
 * The last changes of a request, which depend on the package whose model gets it.
 */
import type * as Sdk from "@ai-sdk/provider"
import { losesCalls, withCallsAsText } from "./callsAsText.ts"
import { type Named, needsRawChunks } from "./sentUsage.ts"

/** Marks a model that chooses another for each request, and calls `forPackage` for that one. */
export const relaysKey = "~@toolscope/agent/relays"

export const forPackage = (model: Named, request: Sdk.LanguageModelV4CallOptions): Sdk.LanguageModelV4CallOptions =>
  relaysKey in model
    ? request
    : {
        ...request,
        ...(needsRawChunks(model) && { includeRawChunks: true }),
        ...(losesCalls(model.provider, request) && { prompt: withCallsAsText(request.prompt) })
      }
