/**
 * The places of a chat's messages in its conversation, and the conversation after a return to one of them. Pure.
 *
 * - **Only the model forgets.** The log keeps the dropped answers, and every replay drops them again.
 * - **Late results remain.** A call from before the return keeps its final result, or it would seem to run for ever. That
 *   result joins the next message, because stored places and summaries count messages, in every release.
 * - **Writes remain.** The model keeps the notices of the dropped part, and gets one about its calls with side effects.
 */
import type { Tool } from "@toolscope/core"
import { isBackgroundStart } from "@toolscope/core/internal/shared/repeats"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Ai from "../../provider/ai.ts"
import { isLate, markOf } from "../../provider/prompt/lateResults.ts"
import { short } from "../../turn/short.ts"

type Part = Ai.Prompt.UserMessagePart

export const MessagePlace = Schema.Struct({
  /** 0 for a notice about a dropped answer. */
  number: Schema.Int,
  /** Its entry in the conversation, counted from the end of the prompt. Messages that waited together share one. */
  at: Schema.Int,
  /** Its parts in that entry. */
  from: Schema.Int,
  to: Schema.Int,
  /** The last fan-out before it. */
  epoch: Schema.Int,
  isPerson: Schema.Boolean,
  /** The numbers of the earlier messages in its place. */
  replaced: Schema.optionalKey(Schema.Array(Schema.Int)),
  context: Schema.optionalKey(Schema.Json)
})
export type MessagePlace = typeof MessagePlace.Type & {
  /** The results that this notice carries ("Late results remain"). No log stores a notice. */
  readonly late?: ReadonlyArray<Ai.Prompt.ToolResultPart>
}

export const partsOf = (
  messages: ReadonlyArray<Ai.Prompt.Message>,
  { at, from, to }: MessagePlace
): ReadonlyArray<Part> => (messages[at]!.content as ReadonlyArray<Part>).slice(from, to)

/** Release 0.2 stored no places for the messages that came during an answer, so we find them by their texts. */
export const guessPlaces = (
  added: ReadonlyArray<Ai.Prompt.Message>,
  heard: ReadonlyArray<Pick<MessagePlace, "isPerson" | "number"> & { readonly text: string }>,
  start: Pick<MessagePlace, "at" | "epoch">
): ReadonlyArray<MessagePlace> => {
  const entries = added.flatMap((message, at) => (message.role === "user" ? [{ at, parts: message.content }] : []))
  return heard.flatMap(({ isPerson, number, text }) => {
    const begins = (part: Part) => part.type === "text" && text.startsWith(part.text)
    const entry = entries.find(({ parts }) => parts.some(begins)) ?? entries[0]
    if (entry === undefined) return []
    return [{ number, at: start.at + entry.at, from: 0, to: entry.parts.length, epoch: start.epoch, isPerson }]
  })
}

export interface Rewound {
  readonly messages: ReadonlyArray<Ai.Prompt.Message>
  readonly said: ReadonlyArray<MessagePlace>
  /** The parts that the model must still read ("Writes remain"). */
  readonly notices: ReadonlyArray<Part>
  /** The results that the model must still read ("Late results remain"). */
  readonly late: ReadonlyArray<Ai.Prompt.ToolResultPart>
}

/** Drops `target` and everything after it. `messages` follow the prompt. The failed calls of the tools in `failedCleanly` have changed nothing. */
export const rewind = (
  messages: ReadonlyArray<Ai.Prompt.Message>,
  said: ReadonlyArray<MessagePlace>,
  target: MessagePlace,
  tools: ReadonlyMap<string, Tool.Any>,
  failedCleanly: ReadonlySet<string>,
  keepsLate: boolean
): Rewound => {
  const own = said.findIndex(({ at, to }) => at === target.at && to > target.from)
  // the late results before this message move on with it, so that they never make a message of their own
  const hasLate = said[own - 1]?.late !== undefined
  const index = hasLate ? own - 1 : own
  const before = partsOf(messages, { ...target, from: 0, to: hasLate ? said[index]!.from : target.from })
  const rest = before.length === 0 ? [] : [Ai.Prompt.userMessage({ content: [...before] })]
  const gone = said.slice(index)
  const earlier = gone.flatMap((one) => (one.isPerson || one.late !== undefined ? [] : partsOf(messages, one)))
  const dropped = partsIn(messages.slice(target.at))
  const made = new Set(dropped.filter(isCall).map(({ id }) => id))
  const ended = [...gone.flatMap(({ late = [] }) => late), ...(keepsLate ? dropped.filter(isLate) : [])]
  const late = ended.filter(({ id }) => !made.has(id))
  const earlierCalls = keepsLate ? partsIn(messages.slice(0, target.at)).filter(isCall) : []
  const changes = changesIn([...earlierCalls, ...dropped], tools, failedCleanly)
  return {
    messages: [...messages.slice(0, target.at), ...rest],
    said: said.slice(0, index),
    notices: [...(changes.length === 0 ? [] : [Ai.textPart([heading, ...changes].join("\n"))]), ...earlier],
    late
  }
}

const isCall = (part: Ai.Prompt.Part): part is Ai.Prompt.ToolCallPart => part.type === "tool-call"

const partsIn = (messages: ReadonlyArray<Ai.Prompt.Message>): ReadonlyArray<Ai.Prompt.Part> =>
  messages.flatMap(({ content }): ReadonlyArray<Ai.Prompt.Part> => (typeof content === "string" ? [] : content))

const heading =
  "This is a notice of the runtime, not a message of the user. An answer of yours was dropped from this conversation, but these calls of it have run, and their changes remain. Do not repeat them:"

/** These calls never started. */
const unstarted: ReadonlyArray<unknown> = ["Refused", "Denied", "Skipped"]

/** One line for each call that may have changed something, with the result that the model has read. */
const changesIn = (
  dropped: ReadonlyArray<Ai.Prompt.Part>,
  tools: ReadonlyMap<string, Tool.Any>,
  failedCleanly: ReadonlySet<string>
): ReadonlyArray<string> => {
  const params = new Map<string, unknown>()
  const lines: Array<string> = []
  for (const part of dropped) {
    if (part.type === "tool-call") params.set(part.id, part.params)
    if (part.type !== "tool-result" || part.providerExecuted || tools.get(part.name)?.contract.effect === "none")
      continue
    if (part.isFailure && Predicate.isObject(part.result) && unstarted.includes(part.result["outcome"])) continue
    if (part.isFailure && failedCleanly.has(part.name)) continue
    // an async call has a final result too
    if (markOf(part)?.kind === "running") continue
    // a background call reports its own end, which the model keeps
    if (isBackgroundStart(part.result)) continue
    const shown = part.modelOutput?.map((one) => (one.type === "text" ? one.text : "[a file]")).join("\n")
    const result = short(JSON.stringify(shown ?? part.result ?? null))
    lines.push(`- ${part.name} ${short(JSON.stringify(params.get(part.id) ?? {}))} gave ${result}`)
  }
  return lines
}
