/**
 * The one watcher of Node's real timers, file operations, attempts to connect, cryptographic jobs and zlib's codecs.
 */
import { createHook } from "node:async_hooks"
import type { Restore } from "./watching.ts"

export interface Resource {
  readonly id: number
  readonly kind: "timer" | "fileCallback" | "filePromise" | "connection" | "crypto" | "codec"
  readonly resource: object
}

/** Runs in the asynchronous context that creates the resource, and must not throw. May return a listener for its end. */
export type OnResource = (resource: Resource) => (() => void) | undefined

const kinds: { readonly [type: string]: Resource["kind"] } = {
  Timeout: "timer",
  FSREQCALLBACK: "fileCallback",
  FSREQPROMISE: "filePromise",
  FILEHANDLECLOSEREQ: "filePromise",
  PBKDF2REQUEST: "crypto",
  SCRYPTREQUEST: "crypto",
  DERIVEBITSREQUEST: "crypto",
  ARGON2REQUEST: "crypto",
  CHECKPRIMEREQUEST: "crypto",
  KEYGENREQUEST: "crypto",
  RANDOMBYTESREQUEST: "crypto",
  RANDOMPRIMEREQUEST: "crypto",
  SIGNREQUEST: "crypto",
  KEYPAIRGENREQUEST: "crypto",
  ZLIB: "codec",
  GETADDRINFOREQWRAP: "connection",
  TCPCONNECTWRAP: "connection",
  PIPECONNECTWRAP: "connection"
}

export const watchResources = (onResource: OnResource): Restore => {
  const listeners = new Map<number, () => void>()
  const init = (id: number, type: string, _trigger: number, resource: object): void => {
    const kind = kinds[type]
    const onEnd = kind && onResource({ id, kind, resource })
    if (onEnd !== undefined) listeners.set(id, onEnd)
  }
  const end = (id: number): void => {
    listeners.get(id)?.()
    listeners.delete(id)
  }
  const options = { init, after: end, destroy: end, trackPromises: false }
  const hook = createHook(options).enable()
  return () => void hook.disable()
}
