/**
 * A chat and its background calls are one conversation, but each has a stored session of its own. So the watcher of each
 * also remembers the writes in doubt (those that may have happened) of the others. The watcher blocks a model's duplicates.
 */
import type { Log } from "@toolscope/core"
import { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import { rememberWritesOfSession } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import type { Store } from "../../options/host.ts"
import {
  type BackgroundCall,
  chatOf,
  decodeBackgroundCalls,
  listBackgroundCalls,
  starterContract
} from "../background/backgroundCalls.ts"
import type { LogEffect } from "../records.ts"

interface Settings {
  readonly holdRepeats?: boolean | "ask" | "message"
}

/** The model reads about duplicates when a background call has ended, and not when it starts. */
const makeWatcher = ({ holdRepeats = true }: Settings): Watcher =>
  new Watcher({ holdRepeats, asks: (hasCallback) => !hasCallback, ignoredContract: starterContract })

export const addCallToWatcher = (
  watcher: Watcher,
  log: Store,
  { droppedBy, session }: BackgroundCall
): LogEffect<void> =>
  Effect.map(rememberWritesOfSession(watcher, log, session), () => {
    if (droppedBy !== undefined) watcher.memory.recordDroppedReplies(droppedBy, (write) => write.session === session)
  })

export const makeChatWatcher = Effect.fnUntraced(function* (
  log: Store,
  chat: string,
  controlMail: ReadonlyArray<Log.Mail>,
  settings: Settings
): Effect.fn.Return<Watcher, Log.LogError> {
  const watcher = makeWatcher(settings)
  for (const call of yield* decodeBackgroundCalls(chat, controlMail))
    if (call.hasDoubts || call.droppedBy !== undefined) yield* addCallToWatcher(watcher, log, call)
  return watcher
})

export const makeBackgroundWatcher = Effect.fnUntraced(function* (
  log: Store,
  call: BackgroundCall,
  settings: Settings
): Effect.fn.Return<Watcher, Log.LogError> {
  const watcher = makeWatcher(settings)
  const chat = chatOf(call.session)
  const calls = yield* listBackgroundCalls(log, chat)
  const startKeys = new Set(calls.map(({ key }) => key))
  // Leave out the starts of background calls. A start may have no stored end yet, and would pass for a write in doubt.
  yield* rememberWritesOfSession(watcher, log, chat, ({ key }) => !startKeys.has(key))
  for (const other of calls) {
    const { hasDoubts, isFinished, params, session, tool } = other
    const isEqual = isFinished && tool === call.tool && Equal.equals(params, call.params)
    if (session !== call.session && (hasDoubts || isEqual)) yield* addCallToWatcher(watcher, log, other)
  }
  watcher.recordUserMessage(call.heard ?? 0)
  watcher.memory.answeredUpTo = call.answeredUpTo ?? 0
  return watcher
})
