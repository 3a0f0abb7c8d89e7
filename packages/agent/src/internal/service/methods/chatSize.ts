/**
 * Limits the sum of a chat's messages, because each reply loads them all, even those that an edit has replaced.
 *
 * Each large message has a record `size N` in the chat's control mailbox, with its bytes of heap.
 *
 * - **Counted first.** The record is stored before its message, so a crash in between only counts too much.
 * - **One sender per number.** A sender that loses a number adds up the records again, so two cannot share the last room.
 */
import { Log } from "@toolscope/core"
import { maxChatHeapBytes } from "@toolscope/core/internal/shared/platform"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import * as Schema from "effect/Schema"
import type { Store } from "../../options/host.ts"
import { controlMailboxOf, makeMailEntry, makeNumberedReader } from "../records.ts"

/** A smaller message is not counted, so that it costs no further round trip and no record. */
const minLargeBytes = 100_000

const decodeSizes = makeNumberedReader("size", Schema.Number)

export const isLargeMessage = (heapBytes: number): boolean => heapBytes >= minLargeBytes

/** Counts a message towards its chat's size, or fails with `TooLarge` and stores nothing. */
export const reserveChatRoom = Effect.fnUntraced(function* (
  log: Store,
  chat: string,
  heapBytes: number
): Effect.fn.Return<void, Log.LogError> {
  const mailbox = controlMailboxOf(chat)
  const max = maxChatHeapBytes()
  for (;;) {
    const records = yield* decodeSizes(mailbox, yield* log.mail(mailbox))
    const size = heapBytes + Num.sumAll(records.map(({ value }) => value))
    if (size > max) return yield* new Log.LogError({ reason: new Log.TooLarge({ limit: "chat", size, max }) })
    const number = (records.at(-1)?.number ?? 0) + 1
    if (yield* log.post(mailbox, makeMailEntry(`size ${number}`, heapBytes))) return
  }
})
