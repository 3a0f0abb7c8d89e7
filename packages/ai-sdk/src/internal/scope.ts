/**
 * Recognises calls that a tool makes itself, for example through a model of its own, by their asynchronous context. On platforms without
 * `AsyncLocalStorage` they count as a turn of their own.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { Inside } from "./arrival.ts"

export interface Around {
  readonly current: () => Inside | undefined
  readonly run: <A>(inside: Inside, run: () => A) => A
}

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const hooks = process?.getBuiltinModule?.("node:async_hooks")
/** One for all conversations: before Node 24, every storage that was ever used slows down every promise of the process. */
const storage: AsyncLocalStorage<ReadonlyMap<Around, Inside>> | undefined = hooks && new hooks.AsyncLocalStorage()

export const makeAround = (): Around => {
  const around: Around = {
    current: () => storage?.getStore()?.get(around),
    run: (inside, run) =>
      storage === undefined ? run() : storage.run(new Map(storage.getStore()).set(around, inside), run)
  }
  return around
}
