/**
 * The sum of a chat's messages. `integration/test/live/limits` sends real files to a small heap.
 */
import { assert, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { maxChatHeapBytes } from "@toolscope/core/internal/shared/platform"
import * as Effect from "effect/Effect"
import type { Store } from "../src/internal/options/host.ts"
import { reserveChatRoom } from "../src/internal/service/methods/chatSize.ts"

it.effect("senders at once cannot share the last room of a chat, and a refusal uses up none", () =>
  Effect.gen(function* () {
    const memory = Log.memory() as Store
    // Let every sender read the records before any of them posts.
    const log: Store = { ...memory, mail: (id) => Effect.tap(memory.mail(id), Effect.yieldNow) }
    const fits = (chat: string, share: number) =>
      Effect.isSuccess(reserveChatRoom(log, chat, share * maxChatHeapBytes()))
    const atOnce = yield* Effect.forEach([0.4, 0.4, 0.4], (share) => fits("a", share), { concurrency: "unbounded" })
    assert.sameMembers(atOnce, [true, true, false])
    assert.isTrue(yield* fits("a", 0.1))
    assert.isTrue(yield* fits("b", 0.9))
  })
)
