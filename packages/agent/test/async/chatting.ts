/**
 * Drives the `Chat` service over a `World`.
 */
import { Chat } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Known, Step, World } from "./world.ts"

type Start = (options: object) => Effect.Effect<Chat.Service, any, any>

/** `start` begins a process of the service. */
export const withChats = (w: World, steps: ReadonlyArray<Step>, use: (start: Start) => Generator<any, void>) =>
  Effect.gen(function* () {
    const host = Chat.local(Effect.succeed(yield* SqliteLog.make(":memory:")))
    yield* use((options) => Chat.make({ host, tools: [], asyncAfter: "2 seconds", ...options }))
  }).pipe(Effect.scoped, Effect.provide(w.model(...steps)), (all) => Effect.runPromise(all as Effect.Effect<void>))

export const say = (chat: Chat.Service, text: string, seconds: number, options?: object) =>
  Effect.andThen(chat.send("c", text, options), Effect.sleep(seconds * 1_000))

export const untilEnd = (chat: Chat.Service, after = 0): Effect.Effect<any, unknown> =>
  Stream.runCollect(Stream.takeUntil(chat.events("c", { after }), ({ _tag }) => _tag === "Ended"))

/** The last request, as text. */
export const lastRequest = (w: World): string => JSON.stringify(w.requests.at(-1))

/** A step that is due once the user has written this. */
export const on =
  (w: World, text: string, step: Step): Step =>
  (known: Known) => {
    if (!lastRequest(w).includes(text)) return undefined
    return typeof step === "function" ? step(known) : step
  }
