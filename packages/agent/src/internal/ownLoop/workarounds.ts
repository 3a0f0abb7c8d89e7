/**
 * Changes a request under `AiTools.runCalls` whose form its provider has refused. As with an agent's workarounds, we make each change
 * only after a refusal, and only once. Pure.
 */
import { AiError, Prompt } from "../effectAi.ts"
import { copyWith } from "../provider/copyWith.ts"
import { listFormWorkarounds, isInvalidRequest } from "../provider/errors/refusals.ts"
import { withAlternatingRoles, withOneSystemMessage, withReasoningInEveryAnswer } from "../provider/prompt/roles.ts"
import { withoutThinking } from "../provider/workarounds/thinking.ts"
import { listHistoryCalls } from "./stops/history.ts"
import { listLateResults, withoutLateResults } from "./stops/placeResults.ts"

/**
 * - `noLateResults` moves each result directly behind its call.
 * - `alternates` merges messages, so that the user and the model alternate.
 * - `hasThoughts` adds the reasoning that the provider demands in the model's messages.
 * - `dropsThinking` removes the model's earlier reasoning.
 */
export type Workaround = "noLateResults" | "alternates" | "hasThoughts" | "dropsThinking"

/**
 * Returns the next workaround to try for a refused request, if any. Providers word the error for a misplaced result in
 * many ways, so we look for such a result in the prompt instead.
 */
export const findWorkaround = (
  error: unknown,
  prompt: Prompt.Prompt,
  appliedWorkarounds: ReadonlyArray<Workaround>
): Workaround | undefined => {
  if (!AiError.isAiError(error) || !isInvalidRequest(error)) return undefined
  const causes = listFormWorkarounds(error)
  if (causes.includes("dropsThinking"))
    return appliedWorkarounds.includes("dropsThinking") ? undefined : "dropsThinking"
  const namedByError = causes.filter((cause) => cause === "alternates" || cause === "hasThoughts")
  const candidates: ReadonlyArray<Workaround> =
    listLateResults(prompt).length > 0 ? ["noLateResults", ...namedByError] : namedByError
  return candidates.find((workaround) => !appliedWorkarounds.includes(workaround))
}

/**
 * Removes the requests and responses of decided approvals now. `effect/ai` would remove them after our workarounds, and
 * two messages of one role could then be adjacent again.
 */
const withoutApprovalParts = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const decidedApprovalIds = new Set(listHistoryCalls(prompt).map(({ decision }) => decision?.part.approvalId))
  const shouldSend = (part: Prompt.Part): boolean => !("approvalId" in part && decidedApprovalIds.has(part.approvalId))
  const messages = prompt.content.map((message) =>
    message.role === "system" ? message : copyWith(message, { content: message.content.filter(shouldSend) as never })
  )
  return Prompt.fromMessages(messages.filter(({ content }) => content.length > 0))
}

/** Applies the workarounds to the prompt, in which every approved or denied call must already have its result. */
export const withWorkarounds = (
  refusedPrompt: Prompt.Prompt,
  appliedWorkarounds: ReadonlyArray<Workaround>
): Prompt.Prompt => {
  let prompt = withoutApprovalParts(refusedPrompt)
  if (appliedWorkarounds.includes("dropsThinking")) prompt = withoutThinking(prompt)
  if (appliedWorkarounds.includes("noLateResults")) prompt = withoutLateResults(prompt)
  // A chat template that demands alternating roles counts a second system message too, so merge those first.
  if (appliedWorkarounds.includes("alternates")) prompt = withAlternatingRoles(withOneSystemMessage(prompt))
  return appliedWorkarounds.includes("hasThoughts") ? withReasoningInEveryAnswer(prompt) : prompt
}
