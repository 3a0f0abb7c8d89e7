/**
 * Adds the messages that wait to the conversation.
 *
 * - **An edit waits for the end of the reply.** The log stores a reply (all turns for one message) as what it has
 *   added. So a message that replaces an earlier one (an edit or a regeneration) ends the running reply, and is read
 *   after it, together with all that follow.
 *
 * A *regeneration* (stored as `again`) asks for a new reply to an earlier message.
 */
import type { Session } from "@toolscope/core"
import { listToolsWhoseFailuresLeftNoEffect } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import type { Detail } from "../../../Event.ts"
import * as Ai from "../../provider/ai.ts"
import { toLateNoticeParts } from "../../provider/prompt/lateResults.ts"
import { hasBehaviour } from "../../rules.ts"
import { emitAndSaveEvent } from "./bookmark.ts"
import { type Message, parseChatMessage, withoutBlankTexts, textOf } from "./messages.ts"
import { holdDroppedWrites, matchDroppedWrites } from "../control/repeats.ts"
import type { LoopEffect, LoopReturn } from "../next.ts"
import { type AgentRun, type AgentState, appendToHistory, appendUserParts } from "../run/runState.ts"
import { partsAtPlace, rewind, type Rewound, type MessagePlace } from "./messagePlaces.ts"
import { withUserServices, refreshTools } from "../run/runTools.ts"
import { backgroundKeyPrefix } from "./signals.ts"

type Part = Ai.Prompt.UserMessagePart
type MessageEvent = Extract<Detail, { readonly _tag: "Message" }>

/**
 * Returns whether any message needs a reply. Only a message that is read between two replies allows a duplicate that
 * the watcher has refused: one that comes during a reply may have been written before the refusal.
 */
export const addWaitingMessages = (run: AgentRun, state: AgentState, isBetweenReplies = false): LoopEffect<boolean> =>
  !run.readsMessages
    ? Effect.succeed(false)
    : Effect.flatMap(run.session.receive, (received) => {
        const messages = [...state.messages.takeDeferred(), ...received]
        return messages.length === 0 ? Effect.succeed(false) : addMessages(run, state, messages, isBetweenReplies)
      })

const addMessages = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  messages: ReadonlyArray<Session.Message>,
  isBetweenReplies: boolean
): LoopReturn<boolean> {
  let isReplyDue = false
  // between two replies, every message of a person so far has its reply
  if (isBetweenReplies) run.watcher.memory.answeredUpTo = run.watcher.memory.lastMessageNumber
  const entry = new UserEntry(run, state)
  for (const [i, { content, number }] of messages.entries()) {
    const message = parseChatMessage(content)
    const replacedMessage = state.messages.findReplacedMessage(message)
    if (replacedMessage !== undefined && !isBetweenReplies) {
      state.messages.defer(messages.slice(i))
      break
    }
    const action = state.messages.accept(number, message, isReplyDue)
    if (action === "skip") continue
    isReplyDue ||= action === "addAndReply"
    const isRegeneration = message.again === true
    const mayAllowDuplicate = isBetweenReplies && isWrittenByPerson(message) && !isRegeneration
    if (mayAllowDuplicate) run.watcher.recordUserMessage(number)
    // this number also counts a message that arrives during a reply, to steer it
    if (isWrittenByPerson(message)) run.watcher.memory.lastMessageOrSteerNumber = number
    yield* addMessage(run, state, entry, number, message, replacedMessage)
  }
  entry.flush()
  return isReplyDue
})

/** The other messages are signals of the `Chat` service, and results of background calls. */
const isWrittenByPerson = ({ key, signal }: Message): boolean =>
  signal === undefined && key?.startsWith(backgroundKeyPrefix) !== true

/** The next entry of the conversation. Messages that have waited together share it. */
class UserEntry {
  private readonly parts: Array<Part> = []
  private readonly run: AgentRun
  private readonly state: AgentState

  constructor(run: AgentRun, state: AgentState) {
    this.run = run
    this.state = state
  }

  /** Appends the parts of a message, and records their place, so that a later edit can find them. */
  add(
    parts: ReadonlyArray<Part>,
    origin: Pick<MessagePlace, "context" | "isPerson" | "late" | "number" | "replaced">
  ): void {
    const { history, messages } = this.state
    const entryIndex = history.content.length - messages.promptLength
    const from = this.parts.length
    this.parts.push(...parts)
    messages.addPlace({ ...origin, at: entryIndex, from, to: this.parts.length, epoch: this.run.session.epoch() })
  }

  flush(): void {
    appendUserParts(this.state, this.parts.splice(0))
  }
}

/** The `number` of a notice of the runtime. Messages count from 1. */
const noticeNumber = 0

/** Adds one message. If it replaces an earlier one, first rewinds the conversation to that one. */
function* addMessage(
  run: AgentRun,
  state: AgentState,
  entry: UserEntry,
  number: number,
  message: Message,
  replacedMessage: MessagePlace | undefined
): LoopReturn<void> {
  // an imported message comes from another store, and brings its reply with it
  const { again: isRegeneration, answered: importedReply, key } = message
  let { context, text } = message
  let parts = withoutBlankTexts(message.parts ?? [Ai.textPart(text)])
  if (replacedMessage !== undefined) {
    entry.flush()
    if (isRegeneration === true) {
      parts = partsAtPlace(state.history.content.slice(state.messages.promptLength), replacedMessage)
      text = textOf(parts)
      if (context === undefined) context = replacedMessage.context
    }
    // An edit stores the version of the rules for async calls, so that a replay does the same.
    const keepsLateResults = hasBehaviour(message, "keepsLateResults")
    const { late, notices } = yield* rewindTo(run, state, replacedMessage, number, keepsLateResults)
    if (notices.length > 0) entry.add(notices, { number: noticeNumber, isPerson: false })
    if (late.length > 0) entry.add(toLateNoticeParts(late), { number: noticeNumber, isPerson: false, late })
  }
  const replacedField = replacedMessage && { replaced: [...(replacedMessage.replaced ?? []), replacedMessage.number] }
  entry.add(parts, {
    number,
    isPerson: isWrittenByPerson(message),
    ...replacedField,
    ...(context === undefined ? {} : { context })
  })
  // a long background result is cut for the model, so keep its full text for the tool that reads the rest
  run.cutTexts.addAll(Ai.listTruncatedTextsOfParts(parts))
  const readMessage = { number, text, ...(key === undefined ? {} : { key }) }
  state.messages.addToReply(readMessage)
  emitAndSaveEvent(run, state, state.turns + 1, {
    _tag: "Message",
    ...readMessage,
    ...optionalEventFieldsOf(message, parts, replacedMessage)
  })
  if (importedReply === undefined) return
  entry.flush()
  appendToHistory(state, importedReply)
}

/** Whether a file is given by a URL other than `data:`. Tests the text, because a log stores a URL as text. */
const isGivenByUrl = (data: Ai.Prompt.FilePart["data"]): boolean =>
  !(data instanceof Uint8Array) && /^(?!data:)[a-z][a-z\d+.-]{0,30}:/i.test(String(data))

/** The optional fields of a `Message` event. */
export const optionalEventFieldsOf = (
  message: Message,
  parts: ReadonlyArray<Part>,
  replacedMessage: MessagePlace | undefined
): Partial<MessageEvent> => {
  const files = parts.flatMap((part) =>
    part.type === "file"
      ? [
          {
            mediaType: part.mediaType,
            ...(part.fileName === undefined ? {} : { fileName: part.fileName }),
            ...(isGivenByUrl(part.data) && { url: String(part.data) })
          }
        ]
      : []
  )
  return {
    // `call` is the background call whose result this is, and `shown` is data that only the browser gets
    ...Struct.pick(message, ["call", "shown"]),
    ...(files.length === 0 ? {} : { files }),
    ...(replacedMessage === undefined ? {} : { replaces: replacedMessage.number }),
    ...(message.again === true ? { regenerated: true } : {})
  }
}

/** Drops a message and all that followed it. `number` is that of the message which replaces it. */
const rewindTo = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  replacedMessage: MessagePlace,
  number: number,
  keepsLateResults: boolean
): LoopReturn<Rewound> {
  yield* run.chatHooks?.onDrop(replacedMessage.number, number) ?? Effect.void
  // the rewind needs the tools' contracts, so first read the tools with this user's services
  if (run.hasStaleTools) yield* withUserServices(run, state, refreshTools(run))
  const { content } = state.history
  // the fan-outs of the dropped replies, as a range of epochs, and the message that drops them
  const droppedEpochs = [replacedMessage.epoch, run.session.epoch(), number] as const
  // the tools whose failed calls in the dropped replies have changed nothing
  const cleanlyFailedTools = yield* listToolsWhoseFailuresLeftNoEffect(
    run.watcher,
    matchDroppedWrites(run, droppedEpochs)
  )
  const rewound = rewind(
    content.slice(state.messages.promptLength),
    state.messages.places,
    replacedMessage,
    run.tools.byName,
    cleanlyFailedTools,
    keepsLateResults
  )
  const remainingMessageCount = content
    .slice(0, state.messages.promptLength + replacedMessage.at)
    .filter(({ role }) => role !== "system").length
  // forget a summary that covers dropped messages
  run.model.summaries.dropIfBeyond(remainingMessageCount)
  state.history = Ai.Prompt.fromMessages([...content.slice(0, state.messages.promptLength), ...rewound.messages])
  state.messages.dropReplies(rewound.remainingPlaces, droppedEpochs)
  // the writes of the dropped replies remain, so the watcher holds back their duplicates
  holdDroppedWrites(run, droppedEpochs)
  return rewound
})
