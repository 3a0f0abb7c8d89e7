/**
 * A chat: people send messages to the session in which the agent runs. The log of the session keeps them until the agent reads them, and has them in
 * the same order when the agent continues in another process.
 *
 * One run answers the messages that wait, once. A message that comes later is for the next run, so that each caller gets the answer to its own.
 */
import { Attempt, PlanError, type Report, Session, type Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { SendOptions } from "../Agent.ts"
import * as End from "../End.ts"
import * as Ai from "./ai.ts"
import { BeforeFinished, Signal, whyHalted } from "./chats/signals.ts"
import { type Replayed, replayedKey, skipTo, snapshotOf, tell } from "./replayed.ts"
import { commonOf, type Run, type RunError, type State } from "./runState.ts"

/** Why calls are stopped for a message. */
const whyStopped = "the user has sent a message"

/** A message of a person. A message whose `key` the agent has read before is a repetition. */
const Message = Schema.Struct({
  text: Schema.String,
  /** Absent if the message is nothing but its text. */
  parts: Schema.optionalKey(Schema.Array(Ai.Prompt.UserMessagePart)),
  stop: Schema.optionalKey(Schema.Boolean),
  key: Schema.optionalKey(Schema.String),
  signal: Schema.optionalKey(Signal)
})
const readMessage = Schema.decodeUnknownOption(Message)
const writeMessage = Schema.encodeSync(Message)

export const messageOf = (content: Tool.ModelOutput, { key, stop }: SendOptions): Schema.Json => {
  // omit unset options: `undefined` or `null` would make the whole `Message` invalid, so both options would be lost
  const options = { ...(stop === true ? { stop } : {}), ...(key == null ? {} : { key }) }
  if (typeof content === "string") return { text: content, ...options }
  const parts = content.map((part) => (part.type === "text" ? Ai.textPart(part.text) : Ai.Prompt.filePart(part)))
  return writeMessage({ text: textOf(parts), parts, ...options }) as unknown as Schema.Json
}

const textOf = (parts: ReadonlyArray<Ai.Prompt.UserMessagePart>): string =>
  parts.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\n")

/** Anybody may send JSON to a session, and the model can read it. */
const read = (content: Schema.Json): typeof Message.Type =>
  Option.getOrElse(readMessage(content), () => ({
    text: typeof content === "string" ? content : JSON.stringify(content)
  }))

/** Whether calls stop for a message. A repetition stops nothing: these calls may already answer it. */
export const stopFor =
  ({ keys }: State) =>
  (content: Schema.Json): string | undefined => {
    const { key, signal, stop } = read(content)
    if (signal === "halt") return whyHalted
    return stop === true && (key === undefined || !keys.has(key)) ? whyStopped : undefined
  }

/** Providers refuse a conversation with an empty text, and the chat would end there. */
const saidIn = (parts: ReadonlyArray<Ai.Prompt.UserMessagePart>): ReadonlyArray<Ai.Prompt.UserMessagePart> => {
  const said = parts.filter((part) => part.type !== "text" || part.text.trim() !== "")
  return said.length === 0 ? [Ai.textPart("(empty message)")] : said
}

/** Why calls are stopped that another version of the application began. */
export const whyGivenUp = "the tools of the agent have changed"

/** Was a turn stopped only for a message, or for new tools? Then the agent continues. */
export const continuesAfter = ({ source, reason }: Report.StopReason): boolean =>
  (source === "user" && reason === whyStopped) || (source === "replan" && reason === whyGivenUp)

/** Adds the messages that wait to the conversation. Returns whether there were any. */
export const deliver = (run: Run, state: State): Effect.Effect<boolean> =>
  run.options.chat !== true
    ? Effect.succeed(false)
    : Effect.map(run.session.receive, (messages) => {
        let isNew = false
        const added = messages.flatMap(({ content, number }) => {
          const { key, parts, signal, text } = read(content)
          state.read = number
          if (signal === "halt") state.isHalted = true
          if (signal === "halt" || signal === "withdraw" || (key !== undefined && state.keys.has(key))) return []
          if (key !== undefined) state.keys.add(key)
          if (signal !== "note") [isNew, state.isHalted] = [true, false]
          const said = saidIn(parts ?? [Ai.textPart(text)])
          const message = { number, text, ...(key === undefined ? {} : { key }) }
          state.heard.push(message)
          tell(run, state, state.turns + 1, { _tag: "Message", ...message })
          return said
        })
        state.history = Ai.withMessages(state.history, added)
        return isNew
      })

/**
 * `answer` answers the conversation. Answers that the log has are not given again; the first one that it does not have is the end of this run. A call of the
 * model that failed in an earlier run is made again.
 */
export const converse = (
  run: Run,
  state: State,
  answer: Effect.Effect<End.End, RunError, any>
): Effect.Effect<End.End, RunError, any> =>
  Effect.gen(function* () {
    const snapshot = snapshotOf(run, state)
    const bookmark = run.options.chat === true ? yield* run.session.bookmark<Replayed>(replayedKey) : undefined
    if (bookmark?.value !== undefined) skipTo(run, state, bookmark.value)
    let end = bookmark?.value && decodeEnd(bookmark.value.end, commonOf(run, state))
    // An earlier process may have left an answer unfinished. These messages came after that.
    const last = (yield* run.session.waiting).at(-1)?.number ?? 0
    for (;;) {
      const isNew = yield* deliver(run, state)
      if (end !== undefined && !isNew) return end
      if (!state.history.content.some(({ role }) => role !== "system"))
        return yield* fault("there is nothing to answer: pass a prompt, or send a message with Agent.send")
      if (bookmark === undefined) return yield* answer
      end = yield* answerOnce(run, state, answer, (end) => bookmark.move(() => snapshot(end)))
      if (end !== undefined && run.hasAsked && state.read >= last) return end
    }
  })

/** An answer, as the log keeps it: its part of the conversation, the totals, and how it ended. */
const Answered = Schema.Struct({
  added: Ai.Prompt.Prompt,
  heard: Schema.Array(Schema.Struct({ number: Schema.Int, text: Schema.String, key: Message.fields.key })),
  turns: Schema.Int,
  input: Schema.Number,
  output: Schema.Number,
  end: Schema.Json,
  /** The last summary that was made during the answer. */
  summary: Schema.optionalKey(Ai.Summary),
  /** The tools that were loaded during the answer. */
  loaded: Schema.optionalKey(Schema.Array(Schema.String))
})

/** Returns `undefined` if the model failed in an earlier run. Calls `onRestored` after an answer that the log had. */
const answerOnce = (
  run: Run,
  state: State,
  answer: Effect.Effect<End.End, RunError, any>,
  onRestored: (end: Schema.Json) => void
): Effect.Effect<End.End | undefined, RunError, any> =>
  Effect.suspend(() => {
    const before = state.history.content.length
    const { summaries } = run.model
    const [earlier, known] = [summaries.latest, run.loaded.size]
    state.reports = []
    state.heard = []
    let live: End.End | undefined
    const finished = Effect.tap(answer, () => Effect.flatten(Effect.service(BeforeFinished)))
    const kept = Effect.map(finished, (end): typeof Answered.Type => {
      live = end
      const { heard, history, input, output, turns } = state
      const added = Ai.Prompt.fromMessages(history.content.slice(before))
      const summary = summaries.latest === earlier ? {} : { summary: summaries.latest! }
      const loaded = run.loaded.size === known ? {} : { loaded: [...run.loaded].slice(known) }
      return { added, heard, turns, input, output, end: encodeEnd(end), ...summary, ...loaded }
    })
    return Effect.map(run.session.once(kept, { success: Answered }), (answered) => {
      if (live !== undefined) return live
      const end = restoreAnswer(run, state, answered)
      onRestored(answered.end)
      return end
    })
  })

const restoreAnswer = (
  run: Run,
  state: State,
  { added, end, heard, input, loaded = [], output, summary, turns }: typeof Answered.Type
): End.End | undefined => {
  state.history = Ai.Prompt.concat(state.history, added)
  for (const [id, text] of Ai.textsIn(added)) run.texts.set(id, text)
  // earlier versions stored repetitions too
  const repeated = new Set(heard.filter(({ key }) => key !== undefined && state.keys.size === state.keys.add(key).size))
  for (const name of loaded) run.loaded.add(name)
  if (summary !== undefined) run.model.summaries.latest = summary
  Object.assign(state, { turns, input, output })
  for (const message of heard) if (!repeated.has(message)) tell(run, state, turns, { _tag: "Message", ...message })
  for (const delta of Ai.writtenIn(added)) tell(run, state, turns, { _tag: "Text", delta })
  return decodeEnd(end, commonOf(run, state))
}

const encodeEnd = (end: End.End): Schema.Json => {
  const { history: _, reports: _reports, tokens: _tokens, turns: _turns, usage: _usage, ...own } = end
  return (own._tag === "ModelFailed" ? { _tag: own._tag } : { ...own }) as unknown as Schema.Json
}

const decodeEnd = (json: Schema.Json, common: End.Common): End.End | undefined => {
  const { _tag, ...own } = json as unknown as { readonly _tag: End.End["_tag"] }
  if (_tag === "ModelFailed") return undefined
  const Made = End[_tag] as unknown as new (fields: End.Common) => End.End
  return new Made({ ...common, ...own })
}

const fault = (message: string) =>
  Effect.fail(new PlanError.PlanError({ faults: [{ pointer: "/prompt", _tag: "BadSetting", message }] }))

/**
 * The log has the prompt with which a session began: another one must not get the old answer. Instructions to the model (`system`) may change from run to
 * run.
 */
export const checkPrompt = (prompt: Ai.Prompt.Prompt): Effect.Effect<void, PlanError.PlanError> =>
  Effect.gen(function* () {
    const now = Ai.saidIn(prompt)
    // in a handler, the arguments of the call decide about the prompt
    if (now.length === 0 || (yield* Attempt.Current) !== undefined) return
    const step = Session.step("prompt", Effect.succeed(now), { success: Schema.Array(Schema.String) })
    // the log would store an interrupted step as stopped, and that would end every later run of the session
    const before = yield* Effect.uninterruptible(step)
    if (JSON.stringify(before) === JSON.stringify(now)) return
    yield* fault(
      `this session began with the prompt ${quoted(before)}, and cannot answer ${quoted(now)}: use another session id, or pass chat: true and send further messages with Agent.send`
    )
  })

/** The end of what was said. */
const quoted = (texts: ReadonlyArray<string>): string => {
  const text = texts.at(-1) ?? ""
  return JSON.stringify(text.length > 100 ? `...${text.slice(-97)}` : text)
}
