/**
 * Keeps the `AsyncLocalStorage`s of the application apart. All chats share the service's timers and queues, so its work would
 * otherwise run in the context of whichever request has woken it.
 *
 * - **The service has no context.** Every way into it passes {@link detached}.
 * - **A chat gets its own or none.** Its code runs in the context of its owner's last request, if this process has served that.
 * - **The service's code is marked**, in either context, so that a message which it sends does not wait for its own place.
 */
import { isInTool } from "@toolscope/adapter/internal/shared/portable"
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks"
import type { ChatContext } from "./context.ts"

export type Within = <A>(run: () => A) => A

const inService = new AsyncLocalStorage<true>()

/** The connections of an application's own database client resume the service without its mark, so any tool counts too. */
export const isInService = (): boolean => inService.getStore() ?? isInTool()

/** A framework may load this module during a request, and Node has no API that leaves all stores. So we clear those that the resource has copied. */
export const detached: Within = (run) => {
  const resource = new AsyncResource("toolscope")
  for (const key of Object.getOwnPropertySymbols(resource))
    if (/^(context_frame|kResourceStore)$/.test(key.description ?? "")) Reflect.set(resource, key, undefined)
  return resource.runInAsyncScope(() => inService.run(true, run))
}

type Whose = Pick<ChatContext, "chatId" | "userId">

const keyOf = ({ chatId, userId }: Whose): string => JSON.stringify([chatId, userId])

/** A request that was refused leaves its context behind. */
const maxKept = 1_000

export class Stores {
  private readonly kept = new Map<string, Within>()

  keep(chat: Whose, within: Within): void {
    const { kept } = this
    kept.set(keyOf(chat), (run) => within(() => inService.run(true, run)))
    if (kept.size > maxKept) kept.delete(kept.keys().next().value!)
  }

  of(chat: Whose): Within {
    return this.kept.get(keyOf(chat)) ?? detached
  }

  forget(chat: Whose, within: Within): void {
    if (this.of(chat) === within) this.kept.delete(keyOf(chat))
  }
}
