/**
 * Recognises calls that a tool makes itself, for example through a model of its own, by their asynchronous context. On platforms without
 * `AsyncLocalStorage` they count as a turn of their own.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { ParentCall } from "./arrival.ts"

/** Tracks which call of one conversation is running the current code. */
export interface CallScope {
  readonly current: () => ParentCall | undefined
  readonly run: <A>(parentCall: ParentCall, run: () => A) => A
}

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const asyncHooks = process?.getBuiltinModule?.("node:async_hooks")
const storage: AsyncLocalStorage<ReadonlyMap<CallScope, ParentCall>> | undefined =
  asyncHooks && new asyncHooks.AsyncLocalStorage()

export const makeCallScope = (): CallScope => {
  const callScope: CallScope = {
    current: () => storage?.getStore()?.get(callScope),
    run: (parentCall, run) =>
      storage === undefined ? run() : storage.run(new Map(storage.getStore()).set(callScope, parentCall), run)
  }
  return callScope
}
