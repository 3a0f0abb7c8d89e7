/**
 * Adds the messages that wait to the conversation.
 *
 * - **A return waits for its turn.** The log stores an answer as what it has added. So a message that replaces an earlier one
 *   ends the running answer, and is read after it, together with all that follow.
 */
import type { Session } from "@toolscope/core"
import { toolsFailedCleanly } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import type { Detail } from "../../../Event.ts"
import * as Ai from "../../provider/ai.ts"
import { carryInNotice } from "../../provider/prompt/lateResults.ts"
import { asyncRulesOf } from "../../rules.ts"
import { emitAndKeep } from "./bookmark.ts"
import { type Message, read, saidIn, textOf } from "./messages.ts"
import { holdDropped, isDropped } from "../control/repeats.ts"
import type { LoopEffect, LoopReturn } from "../next.ts"
import { type AgentRun, type AgentState, appendToHistory, appendUserParts } from "../run/runState.ts"
import { partsOf, rewind, type Rewound, type MessagePlace } from "./messagePlaces.ts"
import { withUserServices, refreshTools } from "../run/runTools.ts"
import { backgroundKey } from "./signals.ts"

type Part = Ai.Prompt.UserMessagePart
type Heard = Extract<Detail, { readonly _tag: "Message" }>

/**
 * Returns whether any message needs an answer. Only a message `betweenAnswers` allows a refused duplicate: one that comes
 * during an answer may have been written before the refusal.
 */
export const addWaitingMessages = (run: AgentRun, state: AgentState, betweenAnswers = false): LoopEffect<boolean> =>
  !run.readsMessages
    ? Effect.succeed(false)
    : Effect.flatMap(run.session.receive, (received) => {
        const messages = [...state.messages.takeDeferred(), ...received]
        return messages.length === 0 ? Effect.succeed(false) : take(run, state, messages, betweenAnswers)
      })

const take = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  messages: ReadonlyArray<Session.Message>,
  betweenAnswers: boolean
): LoopReturn<boolean> {
  let isReplyDue = false
  if (betweenAnswers) run.watcher.memory.answeredUpTo = run.watcher.memory.heard
  const entry = new UserEntry(run, state)
  for (const [i, { content, number }] of messages.entries()) {
    const message = read(content)
    const target = state.messages.targetOf(message)
    if (target !== undefined && !betweenAnswers) {
      state.messages.defer(messages.slice(i))
      break
    }
    const action = state.messages.accept(number, message, isReplyDue)
    if (action === "skip") continue
    isReplyDue ||= action === "addAndReply"
    if (betweenAnswers && isOfPerson(message) && message.again !== true) run.watcher.hear(number)
    if (isOfPerson(message)) run.watcher.memory.written = number
    yield* addMessage(run, state, entry, number, message, target)
  }
  entry.flush()
  return isReplyDue
})

const isOfPerson = ({ key, signal }: Message): boolean =>
  signal === undefined && key?.startsWith(backgroundKey) !== true

/** The next entry of the conversation. Messages that have waited together share it. */
class UserEntry {
  private readonly parts: Array<Part> = []
  private readonly run: AgentRun
  private readonly state: AgentState

  constructor(run: AgentRun, state: AgentState) {
    this.run = run
    this.state = state
  }

  add(
    parts: ReadonlyArray<Part>,
    who: Pick<MessagePlace, "context" | "isPerson" | "late" | "number" | "replaced">
  ): void {
    const { history, messages } = this.state
    const at = history.content.length - messages.promptLength
    const from = this.parts.length
    this.parts.push(...parts)
    messages.addPlace({ ...who, at, from, to: this.parts.length, epoch: this.run.session.epoch() })
  }

  flush(): void {
    appendUserParts(this.state, this.parts.splice(0))
  }
}

/** `target` is the earlier message that this one replaces. */
function* addMessage(
  run: AgentRun,
  state: AgentState,
  entry: UserEntry,
  number: number,
  message: Message,
  target: MessagePlace | undefined
): LoopReturn<void> {
  const { again, answered, key } = message
  let { context, text } = message
  let parts = saidIn(message.parts ?? [Ai.textPart(text)])
  if (target !== undefined) {
    entry.flush()
    if (again === true) {
      parts = partsOf(state.history.content.slice(state.messages.promptLength), target)
      text = textOf(parts)
      if (context === undefined) context = target.context
    }
    const { late, notices } = yield* returnTo(run, state, target, number, asyncRulesOf(message) > 1)
    if (notices.length > 0) entry.add(notices, { number: 0, isPerson: false })
    if (late.length > 0) entry.add(carryInNotice(late), { number: 0, isPerson: false, late })
  }
  const replaced = target && { replaced: [...(target.replaced ?? []), target.number] }
  entry.add(parts, {
    number,
    isPerson: isOfPerson(message),
    ...replaced,
    ...(context === undefined ? {} : { context })
  })
  run.cutTexts.addAll(Ai.textsOfParts(parts))
  const heard = { number, text, ...(key === undefined ? {} : { key }) }
  state.messages.addToReply(heard)
  emitAndKeep(run, state, state.turns + 1, { _tag: "Message", ...heard, ...extrasOf(message, parts, target) })
  if (answered === undefined) return
  entry.flush()
  appendToHistory(state, answered)
}

/** A log stores a URL as text. */
const isAddress = (data: Ai.Prompt.FilePart["data"]): boolean =>
  !(data instanceof Uint8Array) && /^(?!data:)[a-z][a-z\d+.-]{0,30}:/i.test(String(data))

export const extrasOf = (
  message: Message,
  parts: ReadonlyArray<Part>,
  target: MessagePlace | undefined
): Partial<Heard> => {
  const files = parts.flatMap((part) =>
    part.type === "file"
      ? [
          {
            mediaType: part.mediaType,
            ...(part.fileName === undefined ? {} : { fileName: part.fileName }),
            ...(isAddress(part.data) && { url: String(part.data) })
          }
        ]
      : []
  )
  return {
    ...Struct.pick(message, ["call", "shown"]),
    ...(files.length === 0 ? {} : { files }),
    ...(target === undefined ? {} : { replaces: target.number }),
    ...(message.again === true ? { regenerated: true } : {})
  }
}

/** Drops a message and all that followed it, for the message `number`. */
const returnTo = Effect.fnUntraced(function* (
  run: AgentRun,
  state: AgentState,
  target: MessagePlace,
  number: number,
  keepsLate: boolean
): LoopReturn<Rewound> {
  yield* run.chatHooks?.onDrop(target.number, number) ?? Effect.void
  if (run.hasStaleTools) yield* withUserServices(run, state, refreshTools(run))
  const { content } = state.history
  const dropped = [target.epoch, run.session.epoch(), number] as const
  const failedCleanly = yield* toolsFailedCleanly(run.watcher, isDropped(run, dropped))
  const rewound = rewind(
    content.slice(state.messages.promptLength),
    state.messages.places,
    target,
    run.tools.byName,
    failedCleanly,
    keepsLate
  )
  const keptMessages = content
    .slice(0, state.messages.promptLength + target.at)
    .filter(({ role }) => role !== "system").length
  run.model.summaries.dropIfBeyond(keptMessages)
  state.history = Ai.Prompt.fromMessages([...content.slice(0, state.messages.promptLength), ...rewound.messages])
  state.messages.dropReplies(rewound.said, dropped)
  holdDropped(run, dropped)
  return rewound
})
