/**
 * The notices that the `Chat` service sends its agent through the mailbox, besides the messages of people.
 */
import * as Schema from "effect/Schema"

/**
 * - `halt` stops the model and the calls, and the agent waits for the next message.
 * - `withdraw` stops the calls, so that the model reads an earlier message.
 * - `note` has a text that the model reads with the next message. It gets no reply of its own.
 */
export const Signal = Schema.Literals(["halt", "withdraw", "note"])

export const haltSignal = { text: "", stop: true, signal: "halt" } as const

/** For the session of a background call. */
export const haltByModelSignal = { ...haltSignal, byModel: true } as const

/**
 * Stops the running reply in any case. A new message that waits before this one is still answered. The agent decides
 * that, because only it knows which messages are new.
 */
export const haltReplySignal = { ...haltSignal, sparesMessages: true } as const

/**
 * Stops the calls, so that the model reads the message with this number. With the `key` of a repeated message, it stops
 * nothing.
 */
export const makeWithdrawSignal = (messageNumber: number, key: string | undefined): Schema.Json => ({
  text: "",
  stop: true,
  signal: "withdraw",
  about: messageNumber,
  ...(key === undefined ? {} : { key })
})

/** The fields of a waiting message. Anybody may send JSON to a session, so all are optional. */
export const WaitingMessageFields = Schema.Struct({
  signal: Schema.optionalKey(Signal),
  about: Schema.optionalKey(Schema.Int),
  key: Schema.optionalKey(Schema.String),
  again: Schema.optionalKey(Schema.Boolean),
  call: Schema.optionalKey(Schema.Struct({ outcome: Schema.String }))
})

/** The keys of messages with the results of background calls begin with this. */
export const backgroundKeyPrefix = "toolscope/background/"

/** Why `toolscope_stop` stops a call. */
export const modelStopReason = "you stopped this call"

/** Why a `halt` stops a fan-out. */
export const haltStopReason = "the user has stopped the chat"
