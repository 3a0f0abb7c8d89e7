/**
 * Reads the finish reason that a provider has sent in its own words. Pure.
 *
 * **Only an end that is known to be good is complete.** A provider may break a response off, or mark its call as invalid,
 * and still answer with status 200. Such a response is discarded, and the same request is sent again, as after any temporary error.
 * A reason that we do not know may well come again, as `model_context_window_exceeded` does. So it gets one more request, and is no outage.
 */
import { AiError, type Response } from "../../effectAi.ts"

/** Providers and gateways spell one reason in several ways, such as `end_turn`, `endTurn` and `END_TURN`. */
const normalize = (reason: string): string => reason.toLowerCase().replaceAll(/[^a-z]/g, "")

const knownReasons: ReadonlyArray<readonly [Response.FinishReason, RegExp]> = [
  ["stop", /^(?:stop|stopsequence|endturn|eos|eostoken|completed?)$/],
  ["tool-calls", /^(?:toolcalls?|tooluse|functioncalls?|requiresaction)$/],
  // Anthropic has paused, and continues when it gets this response back
  ["pause", /^(?:pauseturn|compaction)$/],
  ["length", /^(?:length|modellength|maxtokens|maxoutputtokens)$/],
  ["content-filter", /^contentfilter$/]
]

/** Returns `"other"` for a reason that we do not know. */
export const readFinishReason = (ownReason: string): Response.FinishReason =>
  knownReasons.find(([, spellings]) => spellings.test(normalize(ownReason)))?.[0] ?? "other"

/**
 * Whether the reason says that the response has failed. This overrules a gateway, which may report `stop` beside it.
 * Gateways also put other words before it.
 */
export const isFailureReason = (ownReason: string): boolean =>
  /^other$|schemaenforcementfailed|malformed|unexpectedtoolcall|toomanytoolcalls/.test(normalize(ownReason))

export const isCompleteReason = (reason: Response.FinishReason): boolean =>
  reason === "stop" || reason === "tool-calls" || reason === "pause"

/** Whether the provider has cut the response at a limit, which the same request would meet again. */
export const isLimitReason = (reason: Response.FinishReason): boolean =>
  reason === "length" || reason === "content-filter"

const failedResponsePrefix = "the provider ended the answer with the reason "

export const describeFailedResponse = (reason: string): string =>
  `${failedResponsePrefix}${JSON.stringify(reason)}, so its text or its calls may be incomplete or invalid`

/** This error is not retryable, so no job waits for it to pass. */
export const unknownReasonError = (ownReason: string): AiError.AiError => {
  const reason = new AiError.InvalidResponseError({ description: describeFailedResponse(ownReason) })
  return AiError.make({ module: "LanguageModel", method: "streamText", reason })
}

export const isUnknownReasonError = (error: unknown): boolean =>
  AiError.isAiError(error) &&
  error.reason._tag === "InvalidResponseError" &&
  error.reason.description.startsWith(failedResponsePrefix)
