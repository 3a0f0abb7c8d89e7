/** Links one of our logs to its store. This lies apart from `store.ts`, whose types depend on `Log.ts`, where the memory log is made. */
import type * as Effect from "effect/Effect"
import type { WriteIndex } from "./duplicates/writeIndex.ts"
import type { QuotaRows } from "./quotaRows.ts"

/** The members of a store that each of our logs has. `E` is the error of the log. */
export interface CommonMembers<E> {
  /** Lists the ids of all sessions. Without it or an index, a search of the inbox needs a session. */
  readonly sessions: Effect.Effect<ReadonlyArray<string>, E> | undefined
  /** An index of the writes of all sessions. Without it, a session sees only its own writes. */
  readonly writes: WriteIndex<E> | undefined
  /** The amounts that quotas have used and reserved. Without them, a quota is refused. */
  readonly quotas: QuotaRows<E> | undefined
}

/** A symbol keeps the link out of the public type, and a copy that is made by spreading keeps it. */
export const StoreKey: unique symbol = Symbol.for("@toolscope/core/Log/store")

export type MethodName = "open" | "read" | "post" | "mail"

type Methods = { readonly [Name in MethodName]?: unknown }

export interface StoreLink<Members> {
  /** The public methods as they were when the link was made. A log with another one has wrapped it. */
  readonly methods: Methods
  readonly members: Members
}

export const linkStore = <L extends Methods>(log: L, members: CommonMembers<unknown>): L => {
  const { mail, open, post, read } = log
  const link: StoreLink<typeof members> = { methods: { open, read, post, mail }, members }
  return Object.assign(log, { [StoreKey]: link })
}

const MethodKey: unique symbol = Symbol.for("@toolscope/core/Log/method")

/** Gives `open` or `read` its public property `without`, which remembers the method that it belongs to. */
export const withGapReader = <Method extends object, Without extends object>(
  method: Method,
  without: Without
): Method & { readonly without: Without } =>
  Object.assign(method, { without: Object.assign(without, { [MethodKey]: method }) })

/** Returns the `without` of a method, unless the method is a `Proxy` or a copy that only exposes that of our original. */
export const findGapReader = <Without>(method: { readonly without?: Without }): Without | undefined => {
  const original: unknown = Object(method.without)[MethodKey]
  return original === undefined || original === method ? method.without : undefined
}
