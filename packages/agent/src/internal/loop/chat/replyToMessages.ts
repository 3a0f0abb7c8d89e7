/**
 * The answers of a chat, each of which the log stores as a whole.
 *
 * One run answers the messages that wait, once. A message that comes later is for the next run, so that each caller gets the answer to its own.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as End from "../../../End.ts"
import * as Ai from "../../provider/ai.ts"
import { type Replayed, replayedKey, skipTo, snapshotOf, emitAndKeep } from "./bookmark.ts"
import { fault } from "../recovery/checkPrompt.ts"
import { addWaitingMessages } from "./addWaitingMessages.ts"
import { Message } from "./messages.ts"
import type { LoopEffect, LoopReturn } from "../next.ts"
import { appendToHistory, endFields, restoreTotals, type AgentRun, type AgentState } from "../run/runState.ts"
import { guessPlaces, MessagePlace } from "./messagePlaces.ts"
import { backgroundKey } from "./signals.ts"

/**
 * `answer` answers the conversation. Answers that the log has are not given again; the first one that it does not have is the end of this run. A call of the
 * model that failed in an earlier run is made again.
 */
export const replyToMessages = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  answer: LoopEffect<End.End>
): LoopReturn<End.End> {
  const snapshot = snapshotOf(run, state)
  const bookmark = run.options.chat === true ? yield* run.session.bookmark<Replayed>(replayedKey) : undefined
  if (bookmark?.value !== undefined) skipTo(run, state, bookmark.value)
  let end = bookmark?.value && decodeEnd(bookmark.value.end, endFields(run, state))
  // An earlier process may have left an answer unfinished. These messages came after that.
  const last = bookmark === undefined ? 0 : ((yield* run.session.waiting).at(-1)?.number ?? 0)
  for (;;) {
    const isNew = yield* addWaitingMessages(run, state, true)
    if (end !== undefined && !isNew) return end
    if (!state.history.content.some(({ role }) => role !== "system"))
      return yield* fault("there is nothing to answer: pass a prompt, or send a message with Agent.send")
    if (bookmark === undefined) return yield* answer
    end = yield* answerOnce(run, state, answer, (end) => bookmark.move(() => snapshot(end)))
    if (end !== undefined && run.hasAskedModel && state.messages.hasReadUpTo(last)) return end
  }
})

/** An answer, as the log keeps it: its part of the conversation, the totals, and how it ended. */
export const Answered = Schema.Struct({
  added: Ai.Prompt.Prompt,
  heard: Schema.Array(Schema.Struct({ number: Schema.Int, text: Schema.String, key: Message.fields.key })),
  turns: Schema.Int,
  input: Schema.Number,
  output: Schema.Number,
  end: Schema.Json,
  /** The last summary that was made during the answer. */
  summary: Schema.optionalKey(Ai.Summary),
  /** The tools that were loaded during the answer. */
  loaded: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The places of the messages in `heard`. */
  said: Schema.optionalKey(Schema.Array(MessagePlace)),
  deferred: Schema.optionalKey(Schema.Array(Schema.Struct({ number: Schema.Int, content: Schema.Json })))
})

/** Returns `undefined` if the model failed in an earlier run. Calls `onRestored` after an answer that the log had. */
const answerOnce = (
  run: AgentRun,
  state: AgentState,
  answer: LoopEffect<End.End>,
  onRestored: (end: Schema.Json) => void
): LoopEffect<End.End | undefined> =>
  Effect.suspend(() => {
    const before = state.history.content.length
    const { summaries } = run.model
    const [earlier, known] = [summaries.latest, run.loadedTools.names.size]
    const [places, epoch] = [state.messages.places.length, run.session.epoch()]
    state.reports = []
    state.messages.beginReply()
    let live: End.End | undefined
    const finished = Effect.tap(answer, () => run.chatHooks?.beforeFinished ?? Effect.void)
    const kept = Effect.map(finished, (end): typeof Answered.Type => {
      live = end
      const { history, input, output, turns } = state
      const heard = state.messages.readInReply
      const added = Ai.Prompt.fromMessages(history.content.slice(before))
      const summary = summaries.latest === earlier ? {} : { summary: summaries.latest! }
      const loaded = run.loadedTools.names.size === known ? {} : { loaded: run.loadedTools.listSince(known) }
      const said = heard.length === 0 ? {} : { said: state.messages.places.slice(places) }
      const deferred = state.messages.deferred.length === 0 ? {} : { deferred: [...state.messages.deferred] }
      return { added, heard, turns, input, output, end: encodeEnd(end), ...summary, ...loaded, ...said, ...deferred }
    })
    return Effect.map(run.session.once(kept, { success: Answered }), (answered) => {
      if (live !== undefined) return live
      const end = restoreAnswer(run, state, answered, epoch)
      onRestored(answered.end)
      return end
    })
  })

const restoreAnswer = (
  run: AgentRun,
  state: AgentState,
  { added, deferred = [], end, heard, input, loaded = [], output, said, summary, turns }: typeof Answered.Type,
  epoch: number
): End.End | undefined => {
  const at = state.history.content.length - state.messages.promptLength
  const senders = heard.map((message) => ({ ...message, isPerson: message.key?.startsWith(backgroundKey) !== true }))
  const places = said ?? guessPlaces(added.content, senders, { at, epoch })
  const messages = state.messages.restoreReply(heard, places, deferred)
  appendToHistory(state, added)
  run.cutTexts.addAll(Ai.textsIn(added))
  run.loadedTools.addAll(loaded)
  run.model.summaries.adopt(summary)
  restoreTotals(state, { turns, input, output })
  for (const message of messages) emitAndKeep(run, state, turns, { _tag: "Message", ...message })
  for (const delta of Ai.writtenIn(added)) emitAndKeep(run, state, turns, { _tag: "Text", delta })
  return decodeEnd(end, endFields(run, state))
}

const encodeEnd = (end: End.End): Schema.Json => {
  const { history: _, reports: _reports, tokens: _tokens, turns: _turns, usage: _usage, ...own } = end
  if (own._tag === "Answered") return { _tag: own._tag, text: own.text }
  // a quota may be raised, so the next run asks again, as after a failure
  const isOpen = own._tag === "ModelFailed" || (end._tag === "BudgetExceeded" && end.quota !== undefined)
  return (isOpen ? { _tag: "ModelFailed" } : { ...own }) as unknown as Schema.Json
}

const decodeEnd = (json: Schema.Json, common: End.Common): End.End | undefined => {
  const { _tag, ...own } = json as unknown as { readonly _tag: End.End["_tag"] }
  if (_tag === "ModelFailed") return undefined
  const Made = End[_tag] as unknown as new (fields: End.Common) => End.End
  return new Made({ ...common, ...own })
}
