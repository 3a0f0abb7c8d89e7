/**
 * The places of a chat's messages in its conversation, and the conversation after a rewind to one of them, as for an
 * edit or a regeneration. Pure.
 *
 * - **Only the model forgets.** The log keeps the dropped replies, and every replay drops them again.
 * - **Late results remain.** A call from before the rewind keeps its final result, or it would seem to run for ever. That
 *   result joins the next message, because stored places and summaries count messages, in every release.
 * - **Writes remain.** The model keeps the notices of the dropped part, and gets one about its calls with side effects.
 *
 * An *entry* is one message of the model's conversation, which may hold several messages of the chat. A place names its
 * entry by `at`, and its parts there by `from` and `to`.
 */
import type { Tool } from "@toolscope/core"
import { isBackgroundStart } from "@toolscope/core/internal/shared/repeats"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Ai from "../../provider/ai.ts"
import { isLateResult, asyncMarkOf } from "../../provider/prompt/lateResults.ts"
import { truncateQuote } from "../../turn/truncateQuote.ts"

type Part = Ai.Prompt.UserMessagePart

/** The position of a message in the conversation. The log stores these keys. */
export const MessagePlace = Schema.Struct({
  /** 0 for a notice about a dropped reply. */
  number: Schema.Int,
  /** Its entry in the conversation, counted from the end of the prompt. Messages that waited together share one. */
  at: Schema.Int,
  /** The range of its parts in that entry. `to` is exclusive. */
  from: Schema.Int,
  to: Schema.Int,
  /** The number of the session's last fan-out before the message. */
  epoch: Schema.Int,
  isPerson: Schema.Boolean,
  /** The numbers of the earlier messages that it has replaced, one edit after another. */
  replaced: Schema.optionalKey(Schema.Array(Schema.Int)),
  context: Schema.optionalKey(Schema.Json)
})
export type MessagePlace = typeof MessagePlace.Type & {
  /** The results that this notice carries ("Late results remain"). No log stores a notice. */
  readonly late?: ReadonlyArray<Ai.Prompt.ToolResultPart>
}

export const partsAtPlace = (
  messages: ReadonlyArray<Ai.Prompt.Message>,
  { at, from, to }: MessagePlace
): ReadonlyArray<Part> => (messages[at]!.content as ReadonlyArray<Part>).slice(from, to)

/** Finds the messages that came during a reply by their texts, for a log that has no places for them. */
export const guessPlaces = (
  added: ReadonlyArray<Ai.Prompt.Message>,
  readMessages: ReadonlyArray<Pick<MessagePlace, "isPerson" | "number"> & { readonly text: string }>,
  start: Pick<MessagePlace, "at" | "epoch">
): ReadonlyArray<MessagePlace> => {
  const entries = added.flatMap((message, at) => (message.role === "user" ? [{ at, parts: message.content }] : []))
  return readMessages.flatMap(({ isPerson, number, text }) => {
    const beginsText = (part: Part) => part.type === "text" && text.startsWith(part.text)
    const entry = entries.find(({ parts }) => parts.some(beginsText)) ?? entries[0]
    if (entry === undefined) return []
    return [{ number, at: start.at + entry.at, from: 0, to: entry.parts.length, epoch: start.epoch, isPerson }]
  })
}

export interface Rewound {
  readonly messages: ReadonlyArray<Ai.Prompt.Message>
  /** The places of the messages that remain. */
  readonly remainingPlaces: ReadonlyArray<MessagePlace>
  /** The parts that the model must still read ("Writes remain"). */
  readonly notices: ReadonlyArray<Part>
  /** The results that the model must still read ("Late results remain"). */
  readonly late: ReadonlyArray<Ai.Prompt.ToolResultPart>
}

/**
 * Drops `target` and everything after it. `messages` follow the prompt. The failed calls of `cleanlyFailedTools` have
 * changed nothing. `keepsLateResults` is false only for an edit or a regeneration that an earlier release has
 * stored.
 */
export const rewind = (
  messages: ReadonlyArray<Ai.Prompt.Message>,
  places: ReadonlyArray<MessagePlace>,
  target: MessagePlace,
  tools: ReadonlyMap<string, Tool.Any>,
  cleanlyFailedTools: ReadonlySet<string>,
  keepsLateResults: boolean
): Rewound => {
  const targetIndex = places.findIndex(({ at, to }) => at === target.at && to > target.from)
  // Late results just before the target are dropped and added again with it, so that they never make an entry of their
  // own.
  const followsLateResults = places[targetIndex - 1]?.late !== undefined
  const firstDroppedIndex = followsLateResults ? targetIndex - 1 : targetIndex
  const partsBefore = partsAtPlace(messages, {
    ...target,
    from: 0,
    to: followsLateResults ? places[firstDroppedIndex]!.from : target.from
  })
  // the messages that share the target's entry, and come before it, remain
  const restOfEntry = partsBefore.length === 0 ? [] : [Ai.Prompt.userMessage({ content: [...partsBefore] })]
  const droppedPlaces = places.slice(firstDroppedIndex)
  const droppedNotices = droppedPlaces.flatMap((place) =>
    place.isPerson || place.late !== undefined ? [] : partsAtPlace(messages, place)
  )
  const droppedParts = partsIn(messages.slice(target.at))
  const droppedCallIds = new Set(droppedParts.filter(isCall).map(({ id }) => id))
  const finalResults = [
    ...droppedPlaces.flatMap(({ late = [] }) => late),
    ...(keepsLateResults ? droppedParts.filter(isLateResult) : [])
  ]
  // keep only the results of the calls that remain in the conversation
  const late = finalResults.filter(({ id }) => !droppedCallIds.has(id))
  // a dropped late result may belong to an earlier call, whose parameters its line needs
  const earlierCalls = keepsLateResults ? partsIn(messages.slice(0, target.at)).filter(isCall) : []
  const changeLines = describeChanges([...earlierCalls, ...droppedParts], tools, cleanlyFailedTools)
  return {
    messages: [...messages.slice(0, target.at), ...restOfEntry],
    remainingPlaces: places.slice(0, firstDroppedIndex),
    notices: [
      ...(changeLines.length === 0 ? [] : [Ai.textPart([changesHeading, ...changeLines].join("\n"))]),
      ...droppedNotices
    ],
    late
  }
}

const isCall = (part: Ai.Prompt.Part): part is Ai.Prompt.ToolCallPart => part.type === "tool-call"

const partsIn = (messages: ReadonlyArray<Ai.Prompt.Message>): ReadonlyArray<Ai.Prompt.Part> =>
  messages.flatMap(({ content }): ReadonlyArray<Ai.Prompt.Part> => (typeof content === "string" ? [] : content))

const changesHeading =
  "This is a notice of the runtime, not a message of the user. An answer of yours was dropped from this conversation, but these calls of it have run, and their changes remain. Do not repeat them:"

/** These calls never started. */
const unstartedOutcomes: ReadonlyArray<unknown> = ["Refused", "Denied", "Skipped"]

/** One line for each call that may have changed something, with the result that the model has read. */
const describeChanges = (
  droppedParts: ReadonlyArray<Ai.Prompt.Part>,
  tools: ReadonlyMap<string, Tool.Any>,
  cleanlyFailedTools: ReadonlySet<string>
): ReadonlyArray<string> => {
  const paramsById = new Map<string, unknown>()
  const lines: Array<string> = []
  for (const part of droppedParts) {
    if (part.type === "tool-call") paramsById.set(part.id, part.params)
    if (part.type !== "tool-result" || part.providerExecuted || tools.get(part.name)?.contract.effect === "none")
      continue
    if (part.isFailure && Predicate.isObject(part.result) && unstartedOutcomes.includes(part.result["outcome"]))
      continue
    if (part.isFailure && cleanlyFailedTools.has(part.name)) continue
    // skip the provisional result of an async call, which has a final result too
    if (asyncMarkOf(part)?.kind === "running") continue
    // skip the start of a background call: its end comes as a message, which the model keeps
    if (isBackgroundStart(part.result)) continue
    const modelText = part.modelOutput?.map((piece) => (piece.type === "text" ? piece.text : "[a file]")).join("\n")
    const result = truncateQuote(JSON.stringify(modelText ?? part.result ?? null))
    lines.push(`- ${part.name} ${truncateQuote(JSON.stringify(paramsById.get(part.id) ?? {}))} gave ${result}`)
  }
  return lines
}
