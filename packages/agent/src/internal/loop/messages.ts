/**
 * The messages that people send to a chat. The log of the session keeps them until the agent reads them, and has them in the
 * same order when the agent continues in another process.
 */
import type { Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { SendOptions } from "../options/agent.ts"
import * as Ai from "../provider/ai.ts"
import { tell } from "./bookmark.ts"
import type { Run, State } from "./runState.ts"
import { backgroundKey, Signal, whyHalted } from "./signals.ts"

/** Why calls are stopped for a message. */
const whyStopped = "the user has sent a message"

/** A message of a person. A message whose `key` the agent has read before is a repetition. */
export const Message = Schema.Struct({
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

/** The message with the result of a background call. The heading keeps the texts that the model reads only in part. */
export const messageOfResult = (
  heading: string,
  { modelOutput, result, texts }: Ai.Result,
  key: string
): Schema.Json => {
  const parts = [
    Ai.Prompt.textPart({ text: heading, ...(texts === undefined ? {} : { options: { toolscope: { texts } } }) }),
    ...(modelOutput ?? [Ai.textPart(typeof result === "string" ? result : JSON.stringify(result))])
  ]
  return writeMessage({ text: textOf(parts), parts, key }) as unknown as Schema.Json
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

/**
 * Adds the messages that wait to the conversation. Returns whether there were any. Only a message
 * `betweenAnswers` allows a refused repeat: one that comes during an answer may have been written before the refusal.
 */
export const deliver = (run: Run, state: State, betweenAnswers = false): Effect.Effect<boolean> =>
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
          if (betweenAnswers && signal === undefined && key?.startsWith(backgroundKey) !== true) run.guard.hear(number)
          const said = saidIn(parts ?? [Ai.textPart(text)])
          for (const [id, whole] of Ai.textsOfParts(said)) run.texts.set(id, whole)
          const message = { number, text, ...(key === undefined ? {} : { key }) }
          state.heard.push(message)
          tell(run, state, state.turns + 1, { _tag: "Message", ...message })
          return said
        })
        state.history = Ai.withMessages(state.history, added)
        return isNew
      })
