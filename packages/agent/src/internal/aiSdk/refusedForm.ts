/**
 * Reads the error of a request in Claude's own form of async calls. Pure.
 *
 * Hosts that lack this form word their errors differently, so the patterns are broad.
 * A wrong guess costs one more refused request.
 *
 * An async call runs on during the model's next turns, and the model waits for it with Anthropic's wait tool.
 */
import { noAsyncToolsMessage } from "./asyncTools.ts"

interface ApiError extends Error {
  readonly statusCode?: unknown
  readonly url?: unknown
  readonly requestBodyValues?: { readonly model?: unknown }
}

/** Some hosts name only the tool's index in the request, as in `tools.3`. */
const waitToolErrorPattern = /wait_20261101|\btools[.[]\d/

/** For example, the package drops the tool of a running result if another tool is forced. */
const asyncResultErrorPattern = /\b(running|late result|async)\b/

const isInvalidRequest = ({ statusCode }: ApiError): boolean => statusCode === 400 || statusCode === 422

/** Whether the same request may succeed in the neutral form, which uses no feature of Anthropic's. */
export const mayBeRefusalOfNativeForm = (error: unknown): error is Error => {
  if (!(error instanceof Error)) return false
  const { message } = error
  if (message.includes("does not support async tools")) return true
  return isInvalidRequest(error) && (waitToolErrorPattern.test(message) || asyncResultErrorPattern.test(message))
}

/** Whether the API has refused the wait tool for this model. Bedrock and Vertex have the model in the address. */
export const isWaitRefusedByApi = ({ message, requestBodyValues, url }: ApiError, modelId: string): boolean => {
  const isModelInUrl = [modelId, encodeURIComponent(modelId)].some((id) => String(url).includes(`/${id}`))
  return waitToolErrorPattern.test(message) && (requestBodyValues?.model === modelId || isModelInUrl)
}

export const isWaitRefusedByPackage = ({ message }: Error, modelId: string): boolean =>
  message === noAsyncToolsMessage(modelId)
