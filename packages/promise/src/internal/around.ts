/**
 * Tells which step, handler, commit or callback the current asynchronous code belongs to. A replay may skip these, so whatever
 * they start must not take a place of the code around them.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { AsyncLocalStorage } from "node:async_hooks"

/** Identifies the stored session that a fiber belongs to. */
export const CurrentSession: Context.Reference<object | undefined> = Context.Reference<object | undefined>(
  "@toolscope/promise/CurrentSession",
  { defaultValue: () => undefined }
)

export interface Around {
  readonly kind: "step" | "tool" | "callback"
  readonly session: object | undefined
  /** Only inside a commit, its undo or its probe: the context of its handler, and the services for its fan-outs. */
  readonly commit?: { readonly of: object; readonly services: Context.Context<never> }
}

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const hooks = process?.getBuiltinModule?.("node:async_hooks")
/** Absent on platforms that cannot store sessions either. */
const storage: AsyncLocalStorage<{ around: Around | undefined }> | undefined = hooks && new hooks.AsyncLocalStorage()

/** A queue may run unrelated code in the context of a function that has ended, so only a running function counts. */
export const current = (): Around | undefined => storage?.getStore()?.around

export const within = async <A>(around: Around, call: () => A | PromiseLike<A>): Promise<A> => {
  const store: { around: Around | undefined } = { around }
  try {
    return await (storage === undefined ? call() : storage.run(store, call))
  } finally {
    store.around = undefined
  }
}

/** Gives `use` the `Around` for an undo, a probe or a question callback of the current fiber. */
export const asCallback = <A, E>(use: (around: Around) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.withFiber((fiber) => use({ kind: "callback", session: fiber.getRef(CurrentSession) }))
