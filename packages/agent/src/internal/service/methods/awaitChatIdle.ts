/** Lets server code wait for the work of one chat. */
import type { Service } from "./methods.ts"
import type { LogEffect } from "../records.ts"

export const AwaitIdleKey: unique symbol = Symbol.for("@toolscope/agent/Rest")

export type AwaitIdle = (chat: string, options: { readonly skipsQueue: boolean }) => LogEffect<unknown>

/** Runs the chat, or waits for the process that does, until it has used every message and reply that is stored now. */
export const awaitChatIdle = (service: Service, ...request: Parameters<AwaitIdle>): LogEffect<unknown> =>
  (Reflect.get(service, AwaitIdleKey) as AwaitIdle)(...request)
