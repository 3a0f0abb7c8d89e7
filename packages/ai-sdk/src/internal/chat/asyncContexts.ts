/**
 * Keeps the `AsyncLocalStorage`s of the application apart. All chats share the service's timers and queues, so its work would
 * otherwise run in the context of whichever request has woken it.
 *
 * - **The service has no context.** Every way into it passes {@link runWithoutContext}.
 * - **A chat gets its own or none.** Its code runs in the context of its owner's last request, if this process has served that.
 * - **The service's code is marked**, in either context, so that a message which it sends does not wait for the slot that its sender occupies.
 *
 * A *slot* is one of the places under the service's `concurrency`.
 */
import { BoundedCache } from "@toolscope/core/internal/shared/data"
import { isInTool } from "@toolscope/adapter/internal/shared/portable"
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks"
import type { ChatContext } from "./context.ts"

/** Runs a function in a certain asynchronous context. */
export type RunInContext = <A>(run: () => A) => A

const inService = new AsyncLocalStorage<true>()

/** The connections of an application's own database client resume the service without its mark, so any tool counts too. */
export const isInService = (): boolean => inService.getStore() ?? isInTool()

/**
 * Runs a function outside of all the application's `AsyncLocalStorage`s. A framework may load this module during a
 * request, and Node has no API that leaves all stores. So we make an `AsyncResource`, and clear the stores that it has
 * copied.
 */
export const runWithoutContext: RunInContext = (run) => {
  const resource = new AsyncResource("toolscope")
  for (const key of Object.getOwnPropertySymbols(resource))
    if (/^(context_frame|kResourceStore)$/.test(key.description ?? "")) Reflect.set(resource, key, undefined)
  return resource.runInAsyncScope(() => inService.run(true, run))
}

type ChatAndUser = Pick<ChatContext, "chatId" | "userId">

const toChatKey = ({ chatId, userId }: ChatAndUser): string => JSON.stringify([chatId, userId])

/** A request that was refused leaves its context behind, so the oldest are dropped beyond this number. */
const maxContexts = 1_000

/** The asynchronous context of the last request to each chat. */
export class AsyncContexts {
  private readonly byChat = new BoundedCache<RunInContext>(maxContexts)

  remember(chat: ChatAndUser, runInContext: RunInContext): void {
    this.byChat.put(toChatKey(chat), (run) => runInContext(() => inService.run(true, run)))
  }

  forChat(chat: ChatAndUser): RunInContext {
    return this.byChat.get(toChatKey(chat)) ?? runWithoutContext
  }

  forget(chat: ChatAndUser, runInContext: RunInContext): void {
    if (this.forChat(chat) === runInContext) this.byChat.remove(toChatKey(chat))
  }
}
