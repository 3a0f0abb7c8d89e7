/**
 * Lets `@toolscope/testing` start the service of `createChats` under its own clock and log.
 *
 * A *sweep* is a fault injection test, and its `Harness` is one simulated process.
 */
import type { Chat } from "@toolscope/agent"
import { Harness } from "@toolscope/core/internal/shared/sweep"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { checkChatsOptions } from "../chat/check.ts"
import { makeService } from "../chat/createChats.ts"
import { SweptLog } from "../chat/optional.ts"
import { type Scripted, scriptedModel } from "../chat/scriptedModel.ts"
import { AsyncContexts, type RunInContext } from "../chat/asyncContexts.ts"
import type { ChatModels, ChatsOptions, ChatTools } from "../chat/types.ts"

export type ChatEvent = Chat.Event

/** A sweep recognises the requests of a tool by their asynchronous context, so a swept chat must stay in it. */
class SweepContexts extends AsyncContexts {
  override forChat(): RunInContext {
    return (run) => run()
  }
}

export const chatOf = Effect.fnUntraced(function* (
  givenOptions: Partial<ChatsOptions<ChatTools, ChatModels>>,
  scripted: Scripted,
  log: Chat.Store
): Effect.fn.Return<Chat.Service, unknown, Scope.Scope> {
  if (givenOptions.mcp !== undefined)
    throw new TypeError("everyFault(): a sweep would repeat its calls on real MCP servers: replace mcp with fake tools")
  const isScripted = scripted.script !== undefined || scripted.stubborn !== undefined
  const model = (isScripted ? undefined : givenOptions.model) ?? scriptedModel(scripted, yield* Harness)
  const options = { log: ":memory:", user: () => undefined, ...givenOptions, model } as ChatsOptions
  return yield* Effect.provideService(makeService(checkChatsOptions(options), new SweepContexts()), SweptLog, log)
})
