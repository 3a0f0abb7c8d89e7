/**
 * `Agent.send`: sends a message, unless the log shows that nobody would read it.
 */
import { Log } from "@toolscope/core"
import { findLastMessageNumber, hasRunWithoutReceiving, sendMessageAfter } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"

const notSteerable =
  "its agent reads no messages: give it steerable: true or chat: true. If later code of the job reads them, use Session.send"

export const sendToJob = Effect.fnUntraced(function* (
  log: Log.Log,
  id: string,
  message: Schema.Json
): Effect.fn.Return<number, Log.LogError> {
  const lastNumber = yield* findLastMessageNumber(log, id)
  // A chat and a steerable agent look for messages before they first ask their model. Only the first message pays for this read.
  if (lastNumber === 0 && hasRunWithoutReceiving(yield* log.read(id), "model"))
    return yield* new Log.LogError({ reason: new Log.Refused({ session: id, why: notSteerable }) })
  return yield* sendMessageAfter(log, id, lastNumber, message)
})
