/**
 * Tells which step, handler, commit or callback the current asynchronous code belongs to. A replay may skip these, so whatever
 * they start must not take a place of the code around them.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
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

interface Store {
  readonly around: Around | undefined
  readonly isProgram?: boolean
}

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const hooks = process?.getBuiltinModule?.("node:async_hooks")
/** Absent on platforms that cannot store sessions either. */
const storage: AsyncLocalStorage<Store> | undefined = hooks && new hooks.AsyncLocalStorage()

/** A queue may run unrelated code in the context of a function that has ended, so only a running function counts. */
export const current = (): Around | undefined => storage?.getStore()?.around

export const within = async <A>(around: Around, call: () => A | PromiseLike<A>): Promise<A> => {
  const store: { around: Around | undefined } = { around }
  try {
    return await (storage === undefined ? call() : storage.run(store, () => outsideScopes(call)))
  } finally {
    store.around = undefined
  }
}

/** Runs the code of a job, which may itself be inside a step or a tool of another. */
export const asProgram = async <A>(call: () => A | PromiseLike<A>): Promise<A> => {
  const outer = storage?.getStore()
  const store = {
    isProgram: true,
    get around() {
      return outer?.around
    }
  }
  try {
    return await (storage === undefined ? call() : storage.run(store, call))
  } finally {
    store.isProgram = false
  }
}

/** Whether a replay may run the current code again: it belongs to a running job or step, outside tools and callbacks. */
export const isInProgram = (): boolean => storage?.getStore()?.isProgram === true || current()?.kind === "step"

/** Whether the current code belongs to a running job itself, outside its steps, tools and callbacks. */
export const isReplayedCode = (): boolean => storage?.getStore()?.isProgram === true

/** An atomic scope whose function has begun. */
export interface Enclosing {
  /** The context of the tool or the identity of the stored session that runs the scope, if any does. */
  readonly owner: object | undefined
  readonly parent: Enclosing | undefined
  readonly services: Context.Context<Scope.Scope>
  /** Aborted once the scope has ended without success. */
  readonly signal: AbortSignal
  hasSucceeded: boolean
}

/** The function of a composite tool, outside its atomic scopes. It has a name only while it runs. */
interface Hosting {
  composite: string | undefined
}

const scopes: AsyncLocalStorage<Enclosing | Hosting | undefined> | undefined = hooks && new hooks.AsyncLocalStorage()

export const canTrackScopes: boolean = scopes !== undefined

/** A scope that has failed still counts: the other branches of a `Promise.all` continue, and must start nothing. */
export const currentScope = (): Enclosing | undefined => {
  const store = scopes?.getStore()
  let scope = store !== undefined && "composite" in store ? undefined : store
  while (scope?.hasSucceeded === true) scope = scope.parent
  return scope
}

export const inScope = <A>(scope: Enclosing | undefined, call: () => A): A => scopes!.run(scope, call)

export const inComposite = async (name: string, call: () => unknown): Promise<unknown> => {
  const store: Hosting = { composite: name }
  try {
    return await (scopes === undefined ? call() : scopes.run(store, call))
  } finally {
    store.composite = undefined
  }
}

/** The name of the composite tool whose own code is running. */
export const currentComposite = (): string | undefined =>
  (scopes?.getStore() as Partial<Hosting> | undefined)?.composite

/** A tool or a callback runs in the context of the code that ran its plan, but is no part of the scope around that code. */
export const outsideScopes = <A>(call: () => A): A =>
  scopes?.getStore() === undefined ? call() : inScope(undefined, call)

/** Gives `use` the `Around` for an undo, a probe or a question callback of the current fiber. */
export const asCallback = <A, E>(use: (around: Around) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.withFiber((fiber) => use({ kind: "callback", session: fiber.getRef(CurrentSession) }))
