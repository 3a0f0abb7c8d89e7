/**
 * Tells which operation the current asynchronous code belongs to: a step, a handler, a commit or a callback. A replay
 * may skip these, so whatever they start must not take a place of the code around them.
 *
 * A second storage tracks the enclosing atomic scope or composite tool.
 *
 * A *callback* is an undo, a probe, `authorize` or `onQuestion`.
 */
import type { Rules } from "@toolscope/core/internal/shared/replay"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { AsyncLocalStorage } from "node:async_hooks"

/** Identifies the stored session that a fiber belongs to. */
export const CurrentSession: Context.Reference<object | undefined> = Context.Reference<object | undefined>(
  "@toolscope/promise/CurrentSession",
  { defaultValue: () => undefined }
)

/** What the current asynchronous code belongs to. */
export interface Operation {
  readonly kind: "step" | "tool" | "callback"
  readonly session: object | undefined
  /** Only inside a commit, its undo or its probe: the context of its handler, and the services for its fan-outs. */
  readonly commit?: { readonly handlerContext: object; readonly services: Context.Context<never> }
}

interface OperationStore {
  readonly operation: Operation | undefined
  readonly isJob?: boolean
  /** The rules under which the job began. */
  readonly rules?: Rules
  /** The object that identifies the job. */
  readonly session?: object
}

const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> }
const asyncHooks = process?.getBuiltinModule?.("node:async_hooks")
/** Absent on platforms that cannot store sessions either. */
const operationStorage: AsyncLocalStorage<OperationStore> | undefined = asyncHooks && new asyncHooks.AsyncLocalStorage()

/**
 * The operation that is running the current code. A queue may run unrelated code in the context of a function that has
 * ended, so only a running function counts.
 */
export const currentOperation = (): Operation | undefined => operationStorage?.getStore()?.operation

export const runInOperation = async <A>(operation: Operation, callback: () => A | PromiseLike<A>): Promise<A> => {
  const store: { operation: Operation | undefined } = { operation }
  try {
    return await (operationStorage === undefined
      ? callback()
      : operationStorage.run(store, () => outsideScopes(callback)))
  } finally {
    store.operation = undefined
  }
}

/** Runs the code of a job, which may itself be inside a step or a tool of another. */
export const runAsJob = async <A>(session: object, rules: Rules, callback: () => A | PromiseLike<A>): Promise<A> => {
  const outer = operationStorage?.getStore()
  const store = {
    isJob: true,
    session,
    rules,
    get operation() {
      return outer?.operation
    }
  }
  try {
    return await (operationStorage === undefined ? callback() : operationStorage.run(store, callback))
  } finally {
    store.isJob = false
  }
}

/** The object that identifies the job whose code, step, tool or callback is running the current code. */
export const currentJobToken = (): object | undefined => {
  const store = operationStorage?.getStore()
  return store?.isJob === true ? store.session : store?.operation?.session
}

/** Whether a replay may run the current code again: it belongs to a running job or step, outside tools and callbacks. */
export const isInJobOrStep = (): boolean =>
  operationStorage?.getStore()?.isJob === true || currentOperation()?.kind === "step"

/** Whether the current code belongs to a running job itself, outside its steps, tools and callbacks. */
export const isReplayedCode = (): boolean => operationStorage?.getStore()?.isJob === true

/** The rules of the job to which the current code belongs, if {@link isReplayedCode}. */
export const rulesOfReplayedCode = (): Rules | undefined =>
  isReplayedCode() ? operationStorage?.getStore()?.rules : undefined

/** An atomic scope whose function has begun. */
export interface EnclosingScope {
  /** Who runs the scope: the context of a tool, or the object that identifies a job. Absent for other code. */
  readonly owner: object | undefined
  readonly parent: EnclosingScope | undefined
  readonly services: Context.Context<Scope.Scope>
  /** Aborted once the scope has ended without success. */
  readonly signal: AbortSignal
  hasSucceeded: boolean
}

/** The function of a composite tool, outside its atomic scopes. It has a name only while it runs. */
interface RunningComposite {
  composite: string | undefined
}

const scopeStorage: AsyncLocalStorage<EnclosingScope | RunningComposite | undefined> | undefined =
  asyncHooks && new asyncHooks.AsyncLocalStorage()

export const canTrackScopes: boolean = scopeStorage !== undefined

/**
 * The nearest atomic scope that has not succeeded. One that has failed still counts: the other branches of a `Promise.all`
 * continue, and must start nothing.
 */
export const currentScope = (): EnclosingScope | undefined => {
  const store = scopeStorage?.getStore()
  let scope = store !== undefined && "composite" in store ? undefined : store
  while (scope?.hasSucceeded === true) scope = scope.parent
  return scope
}

export const inScope = <A>(scope: EnclosingScope | undefined, callback: () => A): A =>
  scopeStorage!.run(scope, callback)

export const inComposite = async (name: string, callback: () => unknown): Promise<unknown> => {
  const store: RunningComposite = { composite: name }
  try {
    return await (scopeStorage === undefined ? callback() : scopeStorage.run(store, callback))
  } finally {
    store.composite = undefined
  }
}

/** The name of the composite tool whose own code is running. */
export const currentComposite = (): string | undefined =>
  (scopeStorage?.getStore() as Partial<RunningComposite> | undefined)?.composite

/** A tool or a callback runs in the context of the code that ran its plan, but is no part of the scope around that code. */
export const outsideScopes = <A>(callback: () => A): A =>
  scopeStorage?.getStore() === undefined ? callback() : inScope(undefined, callback)

/** Gives `use` the `Operation` for an undo, a probe or a question callback of the current fiber. */
export const withCallbackOperation = <A, E>(use: (operation: Operation) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.withFiber((fiber) => use({ kind: "callback", session: fiber.getRef(CurrentSession) }))
