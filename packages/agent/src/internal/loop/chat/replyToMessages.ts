/**
 * The replies of a chat, each of which the log stores as a whole.
 *
 * One run answers the messages that wait, once. A message that comes later is for the next run, so that each caller
 * gets the reply to its own.
 *
 * Only a chat has a bookmark.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as End from "../../../End.ts"
import * as Ai from "../../provider/ai.ts"
import { truncateResults } from "../../provider/prompt/cutResults.ts"
import {
  type BookmarkedState,
  bookmarkKey,
  restoreFromBookmark,
  makeSnapshotter,
  emitAndSaveEvent
} from "./bookmark.ts"
import { failWithPromptError } from "../recovery/checkPrompt.ts"
import { addWaitingMessages } from "./addWaitingMessages.ts"
import { Message } from "./messages.ts"
import type { LoopEffect, LoopReturn } from "../next.ts"
import { appendToHistory, endFields, restoreTotals, type AgentRun, type AgentState } from "../run/runState.ts"
import { guessPlaces, MessagePlace } from "./messagePlaces.ts"
import { backgroundKeyPrefix } from "./signals.ts"

/**
 * `reply` takes the turns of one reply. Replies that the log has are restored, and not made again. The run ends with a
 * new reply, once it has read the messages that waited at its start. A request to the model that failed in an earlier
 * run is made again.
 */
export const replyToMessages = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  reply: LoopEffect<End.End>
): LoopReturn<End.End> {
  const takeSnapshot = makeSnapshotter(run, state)
  const bookmark = run.options.chat === true ? yield* run.session.bookmark<BookmarkedState>(bookmarkKey) : undefined
  if (bookmark?.value !== undefined) restoreFromBookmark(run, state, bookmark.value)
  let end = bookmark?.value && decodeEnd(bookmark.value.end, endFields(run, state))
  // An earlier process may have left a reply unfinished. This run must also answer the messages that came after it.
  // Messages count from 1, so 0 means that none waits.
  const lastWaitingNumber = bookmark === undefined ? 0 : ((yield* run.session.waiting).at(-1)?.number ?? 0)
  for (;;) {
    const isBetweenReplies = true
    const hasNewMessage = yield* addWaitingMessages(run, state, isBetweenReplies)
    if (end !== undefined && !hasNewMessage) return end
    if (!state.history.content.some(({ role }) => role !== "system"))
      return yield* failWithPromptError("there is nothing to answer: pass a prompt, or send a message with Agent.send")
    // a run that is no chat replies once, and stores no reply as a whole
    if (bookmark === undefined) return yield* reply
    // move the bookmark past each reply that is restored from the log
    end = yield* replyOrRestore(run, state, reply, (end) => bookmark.move(() => takeSnapshot(end)))
    // `hasAskedModel` tells a new reply from one that was only replayed
    if (end !== undefined && run.hasAskedModel && state.messages.hasReadUpTo(lastWaitingNumber)) return end
  }
})

/** A reply, as the log keeps it: its part of the conversation, the totals, and how it ended. */
export const StoredReplySchema = Schema.Struct({
  added: Ai.Prompt.Prompt,
  /** The messages that the agent has read during the reply. */
  heard: Schema.Array(Schema.Struct({ number: Schema.Int, text: Schema.String, key: Message.fields.key })),
  turns: Schema.Int,
  /** `input` and `output` count tokens. */
  input: Schema.Number,
  output: Schema.Number,
  end: Schema.Json,
  /** The last summary that was made during the reply. */
  summary: Schema.optionalKey(Ai.Summary),
  /** The tools that loaders (tools that add tools) have added during the reply. */
  loaded: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The places of the messages in `heard`. */
  said: Schema.optionalKey(Schema.Array(MessagePlace)),
  /** The edits that have ended this reply, and the messages behind them. They are read after it. */
  deferred: Schema.optionalKey(Schema.Array(Schema.Struct({ number: Schema.Int, content: Schema.Json })))
})

/** Returns `undefined` if the model failed in an earlier run. Calls `onRestored` after a reply that the log had. */
const replyOrRestore = (
  run: AgentRun,
  state: AgentState,
  reply: LoopEffect<End.End>,
  onRestored: (end: Schema.Json) => void
): LoopEffect<End.End | undefined> =>
  Effect.suspend(() => {
    const historyLengthBefore = state.history.content.length
    const { summaries } = run.model
    const summaryBefore = summaries.latest
    const loadedToolsBefore = run.loadedTools.names.size
    const placesBefore = state.messages.places.length
    const epoch = run.session.epoch()
    state.reports = []
    state.hasCutResults = false
    state.messages.beginReply()
    // stays `undefined` if the log has the reply, because `session.once` then does not run it
    let freshEnd: End.End | undefined
    const finished = Effect.tap(reply, () => run.chatHooks?.beforeFinished ?? Effect.void)
    const replyToStore = Effect.map(finished, (end): typeof StoredReplySchema.Type => {
      freshEnd = end
      const { history, input: inputTokens, output: outputTokens, turns } = state
      const readMessages = state.messages.readInReply
      const added = Ai.Prompt.fromMessages(history.content.slice(historyLengthBefore))
      const summary = summaries.latest === summaryBefore ? {} : { summary: summaries.latest! }
      const loaded =
        run.loadedTools.names.size === loadedToolsBefore ? {} : { loaded: run.loadedTools.listSince(loadedToolsBefore) }
      const placesField = readMessages.length === 0 ? {} : { said: state.messages.places.slice(placesBefore) }
      const deferred = state.messages.deferred.length === 0 ? {} : { deferred: [...state.messages.deferred] }
      return {
        added,
        heard: readMessages,
        turns,
        input: inputTokens,
        output: outputTokens,
        end: encodeEnd(end),
        ...summary,
        ...loaded,
        ...placesField,
        ...deferred
      }
    })
    return Effect.map(run.session.once(replyToStore, { success: StoredReplySchema }), (storedReply) => {
      if (freshEnd !== undefined) return freshEnd
      const end = restoreReply(run, state, storedReply, epoch)
      onRestored(storedReply.end)
      return end
    })
  })

/**
 * Applies a stored reply to the state, as if it had just run, and emits its messages and texts. `epoch` is the number
 * of the session's last fan-out before it. Returns `undefined` if the model is to be asked again.
 */
const restoreReply = (
  run: AgentRun,
  state: AgentState,
  {
    added,
    deferred = [],
    end,
    heard: readMessages,
    input: inputTokens,
    loaded = [],
    output: outputTokens,
    said: storedPlaces,
    summary,
    turns
  }: typeof StoredReplySchema.Type,
  epoch: number
): End.End | undefined => {
  const firstEntryIndex = state.history.content.length - state.messages.promptLength
  const messagesWithSender = readMessages.map((message) => ({
    ...message,
    isPerson: message.key?.startsWith(backgroundKeyPrefix) !== true
  }))
  // a log may lack the places
  const places = storedPlaces ?? guessPlaces(added.content, messagesWithSender, { at: firstEntryIndex, epoch })
  const messages = state.messages.restoreReply(readMessages, places, deferred)
  appendToHistory(state, added)
  // restore the full texts of cut results, the tools that loaders have added, and the latest summary
  run.cutTexts.addAll([...Ai.listTruncatedTexts(added), ...truncateResults(added).texts])
  run.loadedTools.addAll(loaded)
  run.model.summaries.adopt(summary)
  restoreTotals(state, { turns, input: inputTokens, output: outputTokens })
  for (const message of messages) emitAndSaveEvent(run, state, turns, { _tag: "Message", ...message })
  for (const delta of Ai.listAssistantTexts(added)) emitAndSaveEvent(run, state, turns, { _tag: "Text", delta })
  return decodeEnd(end, endFields(run, state))
}

const encodeEnd = (end: End.End): Schema.Json => {
  const {
    hasCutResults: _hasCutResults,
    history: _,
    reports: _reports,
    tokens: _tokens,
    turns: _turns,
    usage: _usage,
    ...ownFields
  } = end
  if (ownFields._tag === "Answered") return { _tag: ownFields._tag, text: ownFields.text }
  // a quota may be raised, so the next run asks again, as after a failure
  const isRetriedByNextRun =
    ownFields._tag === "ModelFailed" || (end._tag === "BudgetExceeded" && end.quota !== undefined)
  return (isRetriedByNextRun ? { _tag: "ModelFailed" } : { ...ownFields }) as unknown as Schema.Json
}

const decodeEnd = (json: Schema.Json, common: End.Common): End.End | undefined => {
  const { _tag, ...ownFields } = json as unknown as { readonly _tag: End.End["_tag"] }
  if (_tag === "ModelFailed") return undefined
  const EndClass = End[_tag] as unknown as new (fields: End.Common) => End.End
  return new EndClass({ ...common, ...ownFields })
}
