/**
 * Makes a request from a history that a stop has left. Each open call gets a result, and a notice names the writes that the
 * history lacks. The history stays as it is. Pure.
 *
 * A write is *lost* if a stopped reply made it, and the history lacks the call.
 */
import * as Result from "effect/Result"
import { Prompt } from "../../effectAi.ts"
import { copyWith } from "../../provider/copyWith.ts"
import { failedResult } from "../resultParts.ts"
import { lacksResult, memoKeyOf, listHistoryCalls, type HistoryCall } from "./history.ts"
import type { StoppedCall } from "./memo.ts"
import { type OpenCallFacts, judgeOpenCall, type Verdict } from "./openCalls.ts"
import { runtimeNoticePrefix, insertResults } from "./placeResults.ts"

type SubstituteResult = Pick<Prompt.ToolResultPart, "isFailure" | "result">

const lostReplyCaveat = "If another reply was lost, as in a crash, this call may have happened there."

const resultForVerdict = (verdict: Exclude<Verdict, { readonly _tag: "decided" }>): SubstituteResult => {
  switch (verdict._tag) {
    case "ended": {
      const { isFailure, result } = verdict.end
      const parsed = Result.try((): unknown => JSON.parse(result))
      return { isFailure, result: Result.getOrElse(parsed, () => result) }
    }
    case "pending":
      return { isFailure: false, result: "No result yet. It may still come, so do not repeat this call." }
    case "unapproved":
      // Do not say that it still awaits approval: a stop can keep an approval out of the history.
      return { isFailure: false, result: "No result yet. An approval was requested, so do not repeat this call." }
    case "read":
      return failedResult("The reply ended before this call had a result. Nothing was changed.")
    case "notRun":
      return failedResult("Not run: the reply ended before this call began.")
    case "notRunByStopped":
      return failedResult(`Not run by the reply that was stopped. ${lostReplyCaveat}`)
    case "refusedInStopped":
      return failedResult(
        `In the reply that was stopped, this call failed with ${verdict.end.result}. ${lostReplyCaveat}`
      )
    case "unknown":
      return failedResult(
        "The reply ended before this call had a result. If it changes anything, that may have happened."
      )
  }
}

const noticeHeading = `${runtimeNoticePrefix} A reply of yours was cut short, and these calls of it are missing from this conversation. Repeat a change that has happened only if the user wants it twice:`

const lostWritesNotice = (lostWrites: ReadonlyArray<StoppedCall>): Prompt.TextPart => {
  const lines = lostWrites.map(({ end, name, time }) => {
    const { isFailure, params, result } = end!
    return `- ${new Date(time).toISOString()} ${name} ${params} ${isFailure ? "failed with" : "gave"} ${result}`
  })
  return Prompt.textPart({ text: `${[noticeHeading, ...lines].join("\n")}\n\n` })
}

/**
 * The writes that the memos have and the history lacks, matched by their keys. A request that lacks the tool, such as
 * one for a title, gets no notice of it.
 */
const listLostWrites = (
  calls: ReadonlyArray<HistoryCall>,
  { kindOf, memos }: OpenCallFacts
): ReadonlyArray<StoppedCall> => {
  const writes = memos?.calls.filter(({ end, name }) => end?.mayHaveChanged && kindOf(name) !== undefined) ?? []
  const names = new Set(writes.map(({ name }) => name))
  const keysInHistory = new Set(calls.filter(({ call }) => names.has(call.name)).map(memoKeyOf))
  return writes.filter(({ key }) => !keysInHistory.has(key))
}

/**
 * Puts each notice at the start of a message of the user. It is the same message in later requests, so that the provider's
 * prompt cache stays valid.
 */
const withNotices = (
  { content }: Prompt.Prompt,
  lostWrites: ReadonlyArray<StoppedCall>
): ReadonlyArray<Prompt.Message> => {
  const userMessageIndices = content.flatMap(({ role }, i) => (role === "user" ? i : []))
  const writesByMessageIndex = Map.groupBy(
    lostWrites,
    ({ at: earliestIndex }) => userMessageIndices.find((index) => index >= earliestIndex) ?? userMessageIndices.at(-1)
  )
  // the prompt has no message of the user
  if (writesByMessageIndex.has(undefined))
    return [...content, Prompt.userMessage({ content: [lostWritesNotice(lostWrites)] })]
  return content.map((message, i) =>
    message.role === "user" && writesByMessageIndex.has(i)
      ? copyWith(message, { content: [lostWritesNotice(writesByMessageIndex.get(i)!), ...message.content] })
      : message
  )
}

/** Nine letters and digits, as Mistral demands of an id. */
const aliasIdOf = (openCall: HistoryCall): string => memoKeyOf(openCall).slice(0, 9)

/**
 * Renames an open call that shares its id with one that was just approved or denied,
 * because `effect/ai` goes by the id alone. With a
 * result for this call it would ignore that decision, and without one it would take this call's old approval for the other.
 */
const withAliasId = (messages: ReadonlyArray<Prompt.Message>, openCall: HistoryCall): ReadonlyArray<Prompt.Message> => {
  const rename = (part: Prompt.AssistantMessagePart): Prompt.AssistantMessagePart => {
    if (part.type === "tool-call" && part === openCall.call) return copyWith(part, { id: aliasIdOf(openCall) })
    const isItsApprovalRequest =
      part.type === "tool-approval-request" && part.approvalId === openCall.decision?.part.approvalId
    return isItsApprovalRequest ? copyWith(part, { toolCallId: aliasIdOf(openCall) }) : part
  }
  return messages.map((message) =>
    message.role === "assistant" ? copyWith(message, { content: message.content.map(rename) }) : message
  )
}

export interface Mended {
  readonly prompt: Prompt.Prompt
  /** The first tool that writes, and of whose call we know nothing. */
  readonly unknownWrite: string | undefined
}

/**
 * Adds a result for each open call, and the notices of lost writes. Leaves out a *decided* call, which a person has
 * just approved or denied, because `effect/ai` gives it its result.
 */
export const mendPrompt = (facts: OpenCallFacts): Mended => {
  const calls = listHistoryCalls(facts.prompt)
  const openCalls = calls
    .filter(lacksResult)
    .map((openCall) => ({ ...openCall, verdict: judgeOpenCall(openCall, facts) }))
  const decidedIds = new Set(openCalls.flatMap(({ call, verdict }) => (verdict._tag === "decided" ? call.id : [])))
  const callsNeedingAlias = openCalls.filter(
    ({ call, verdict }) => verdict._tag !== "decided" && decidedIds.has(call.id)
  )
  const results = openCalls.flatMap((openCall) => {
    const { messageIndex, call, verdict } = openCall
    if (verdict._tag === "decided") return []
    const id = callsNeedingAlias.includes(openCall) ? aliasIdOf(openCall) : call.id
    const { isFailure, result } = resultForVerdict(verdict)
    return {
      callMessageIndex: messageIndex,
      part: Prompt.toolResultPart({ id, name: call.name, isFailure, result, providerExecuted: false })
    }
  })
  const lostWrites = listLostWrites(calls, facts)
  const needsNoMending = results.length === 0 && lostWrites.length === 0
  const unknownWrite = openCalls.find(
    ({ call, verdict }) => verdict._tag === "unknown" && facts.kindOf(call.name) === "write"
  )
  return {
    prompt: needsNoMending
      ? facts.prompt
      : insertResults(callsNeedingAlias.reduce(withAliasId, withNotices(facts.prompt, lostWrites)), results),
    unknownWrite: unknownWrite?.call.name
  }
}
