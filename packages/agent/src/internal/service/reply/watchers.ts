/**
 * A chat and its background calls are one conversation, but each has a stored session of its own. So the watcher of
 * each also remembers the writes in doubt of the others. The watcher blocks a model's duplicates.
 *
 * A write's duplicate may run after a later message of the user. So a background call stores the number of the last
 * such message as `heard`, and that of the last one with a reply as `answeredUpTo`. `droppedBy` is the edit or
 * regeneration that has dropped the reply which made a call.
 */
import { Contract, type Log, type Tool } from "@toolscope/core"
import { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import { rememberWritesOfSession, type Write } from "@toolscope/core/internal/shared/repeats"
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
  readonly background?: ReadonlyArray<Tool.Any> | undefined
}

/** The model reads about duplicates when a background call has ended, and not when it starts. */
const makeWatcher = ({ holdRepeats = true }: Settings): Watcher =>
  // `asks`: a blocked duplicate asks the chat's user, unless a callback of the application answers the questions.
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

/**
 * Recognises the chat's calls that only start a background call. The list lacks a start that still runs, and never gets
 * one that is refused. So we also know such a start by its tool's name and the starter's contract.
 */
const makeStartTest = (calls: ReadonlyArray<BackgroundCall>, { background = [] }: Settings) => {
  const listedKeys = new Set(calls.map(({ key }) => key))
  const toolNames = new Set([...background.map(({ name }) => name), ...calls.map(({ tool }) => tool)])
  const storedStarterContract = Contract.toData(starterContract)
  return ({ contract, end, key, tool }: Write): boolean =>
    listedKeys.has(key) || (end === "open" && toolNames.has(tool) && Equal.equals(contract, storedStarterContract))
}

export const makeBackgroundWatcher = Effect.fnUntraced(function* (
  log: Store,
  call: BackgroundCall,
  settings: Settings
): Effect.fn.Return<Watcher, Log.LogError> {
  const watcher = makeWatcher(settings)
  const chat = chatOf(call.session)
  const calls = yield* listBackgroundCalls(log, chat)
  const isStart = makeStartTest(calls, settings)
  // Leave out the starts of background calls. A start may have no stored end yet, and would pass for a write in doubt.
  yield* rememberWritesOfSession(watcher, log, chat, (write) => !isStart(write))
  for (const other of calls) {
    const { hasDoubts, isFinished, params, session, tool } = other
    const isEqual = isFinished && tool === call.tool && Equal.equals(params, call.params)
    if (session !== call.session && (hasDoubts || isEqual)) yield* addCallToWatcher(watcher, log, other)
  }
  watcher.recordUserMessage(call.heard ?? 0)
  watcher.memory.answeredUpTo = call.answeredUpTo ?? 0
  return watcher
})
