/**
 * Makes a request from a history that a stop has left. Each open call gets a result, and a notice names the writes that the
 * history lacks. The history stays as it is. Pure.
 */
import * as Result from "effect/Result"
import { Prompt } from "../../effectAi.ts"
import { changed } from "../../provider/changed.ts"
import { failure } from "../resultParts.ts"
import { isOpen, keyOf, listCalls, type Listed } from "./history.ts"
import type { StoppedCall } from "./memo.ts"
import { type Facts, judgeOpenCall, type Verdict } from "./openCalls.ts"
import { fromRuntime, withResults } from "./placeResults.ts"

type Told = Pick<Prompt.ToolResultPart, "isFailure" | "result">

const ofLostReply = "If another reply was lost, as in a crash, this call may have happened there."

const tell = (verdict: Exclude<Verdict, { readonly _tag: "decided" }>): Told => {
  switch (verdict._tag) {
    case "ended": {
      const { isFailure, result } = verdict.end
      const whole = Result.try((): unknown => JSON.parse(result))
      return { isFailure, result: Result.getOrElse(whole, () => result) }
    }
    case "pending":
      return { isFailure: false, result: "No result yet. It may still come, so do not repeat this call." }
    case "unapproved":
      // it may no longer wait, because a stop can keep a yes out of the history
      return { isFailure: false, result: "No result yet. An approval was requested, so do not repeat this call." }
    case "read":
      return failure("The reply ended before this call had a result. Nothing was changed.")
    case "notRun":
      return failure("Not run: the reply ended before this call began.")
    case "notRunByStopped":
      return failure(`Not run by the reply that was stopped. ${ofLostReply}`)
    case "refusedInStopped":
      return failure(`In the reply that was stopped, this call failed with ${verdict.end.result}. ${ofLostReply}`)
    case "unknown":
      return failure("The reply ended before this call had a result. If it changes anything, that may have happened.")
  }
}

const heading = `${fromRuntime} A reply of yours was cut short, and these calls of it are missing from this conversation. Repeat a change that has happened only if the user wants it twice:`

const noticeOf = (lost: ReadonlyArray<StoppedCall>): Prompt.TextPart => {
  const lines = lost.map(({ end, name, time }) => {
    const { isFailure, params, result } = end!
    return `- ${new Date(time).toISOString()} ${name} ${params} ${isFailure ? "failed with" : "gave"} ${result}`
  })
  return Prompt.textPart({ text: `${[heading, ...lines].join("\n")}\n\n` })
}

/** A request that lacks the tool, such as one for a title, gets no notice of it. */
const listLost = (calls: ReadonlyArray<Listed>, { kindOf, recalled }: Facts): ReadonlyArray<StoppedCall> => {
  const writes = recalled?.calls.filter(({ end, name }) => end?.mayHaveChanged && kindOf(name) !== undefined) ?? []
  const names = new Set(writes.map(({ name }) => name))
  const present = new Set(calls.filter(({ call }) => names.has(call.name)).map(keyOf))
  return writes.filter(({ key }) => !present.has(key))
}

/** A notice opens the same message in later requests, so that the provider's cache stays good. */
const withNotices = ({ content }: Prompt.Prompt, lost: ReadonlyArray<StoppedCall>): ReadonlyArray<Prompt.Message> => {
  const places = content.flatMap(({ role }, i) => (role === "user" ? i : []))
  const byPlace = Map.groupBy(lost, ({ at }) => places.find((place) => place >= at) ?? places.at(-1))
  if (byPlace.has(undefined)) return [...content, Prompt.userMessage({ content: [noticeOf(lost)] })]
  return content.map((message, i) =>
    message.role === "user" && byPlace.has(i)
      ? changed(message, { content: [noticeOf(byPlace.get(i)!), ...message.content] })
      : message
  )
}

/** Nine letters and digits, as Mistral demands of an id. */
const aliasOf = (open: Listed): string => keyOf(open).slice(0, 9)

/**
 * Renames an open call that shares its id with one whose decision is due, because `effect/ai` goes by the id alone. With a
 * result for this call it would ignore that decision, and without one it would take this call's old yes for the other.
 */
const withAlias = (messages: ReadonlyArray<Prompt.Message>, open: Listed): ReadonlyArray<Prompt.Message> => {
  const rename = (part: Prompt.AssistantMessagePart): Prompt.AssistantMessagePart => {
    if (part.type === "tool-call" && part === open.call) return changed(part, { id: aliasOf(open) })
    const isItsRequest = part.type === "tool-approval-request" && part.approvalId === open.decision?.part.approvalId
    return isItsRequest ? changed(part, { toolCallId: aliasOf(open) }) : part
  }
  return messages.map((message) =>
    message.role === "assistant" ? changed(message, { content: message.content.map(rename) }) : message
  )
}

export interface Mended {
  readonly prompt: Prompt.Prompt
  /** The first tool that writes, and of whose call we know nothing. */
  readonly unknownWrite: string | undefined
}

export const mendPrompt = (facts: Facts): Mended => {
  const calls = listCalls(facts.prompt)
  const judged = calls.filter(isOpen).map((open) => ({ ...open, verdict: judgeOpenCall(open, facts) }))
  const due = new Set(judged.flatMap(({ call, verdict }) => (verdict._tag === "decided" ? call.id : [])))
  const namesakes = judged.filter(({ call, verdict }) => verdict._tag !== "decided" && due.has(call.id))
  const results = judged.flatMap((open) => {
    const { at, call, verdict } = open
    if (verdict._tag === "decided") return []
    const id = namesakes.includes(open) ? aliasOf(open) : call.id
    const { isFailure, result } = tell(verdict)
    return { at, part: Prompt.toolResultPart({ id, name: call.name, isFailure, result, providerExecuted: false }) }
  })
  const lost = listLost(calls, facts)
  const isWhole = results.length === 0 && lost.length === 0
  const unknown = judged.find(({ call, verdict }) => verdict._tag === "unknown" && facts.kindOf(call.name) === "write")
  return {
    prompt: isWhole ? facts.prompt : withResults(namesakes.reduce(withAlias, withNotices(facts.prompt, lost)), results),
    unknownWrite: unknown?.call.name
  }
}
