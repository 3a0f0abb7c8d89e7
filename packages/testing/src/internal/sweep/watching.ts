/**
 * Changes to the whole process that last only while a sweep runs. Sweeps may overlap: the first installs them, and the last restores them.
 */
import * as Effect from "effect/Effect"
import { subscribe, unsubscribe } from "node:diagnostics_channel"

export type Restore = () => void

export const withGlobalPatches = (
  install: () => ReadonlyArray<Restore>
): (<A, E, R>(sweep: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>) => {
  let runningSweeps = 0
  let restores: ReadonlyArray<Restore> = []
  const begin = Effect.sync(() => {
    if (runningSweeps === 0) restores = install()
    runningSweeps++
  })
  const end = Effect.sync(() => {
    if (--runningSweeps === 0) for (const restore of restores) restore()
  })
  return (sweep) =>
    Effect.acquireUseRelease(
      begin,
      () => sweep,
      () => end
    )
}

export type Method = (...args: Array<any>) => any

/** Sends each call of a method through `apply`. The restore keeps a method that somebody else has installed since. */
export const intercept = (
  target: object,
  name: string,
  apply: (original: Method, self: any, args: Array<any>) => unknown
): Restore => {
  const original = Reflect.get(target, name) as Method
  const isInherited = !Object.hasOwn(target, name)
  const wrapped = new Proxy(original, { apply })
  Reflect.set(target, name, wrapped)
  return () => {
    if (Reflect.get(target, name) !== wrapped) return
    if (isInherited) Reflect.deleteProperty(target, name)
    else Reflect.set(target, name, original)
  }
}

export const subscribeToChannel = (channel: string, listener: (message: any) => void): Restore => {
  subscribe(channel, listener)
  return () => void unsubscribe(channel, listener)
}
