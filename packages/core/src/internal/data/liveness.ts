/**
 * Tells whether the process behind a stored name is gone, where the operating system knows that. So a restart after a
 * crash need not wait until heartbeats have stopped.
 *
 * A `Holder` works on a session alone: a chat service that has its lease, or a process whose job writes.
 */
import * as Hash from "effect/Hash"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { isWorkerd } from "./platform.ts"

export const Holder = Schema.Struct({
  token: Schema.String,
  /** Another host, such as a cluster, decides which sessions it runs. */
  isRouted: Schema.optionalKey(Schema.Boolean),
  /** Process ids can be compared only within one machine and container. Absent outside Node. */
  process: Schema.optionalKey(
    Schema.Struct({
      space: Schema.String,
      pid: Schema.Int,
      thread: Schema.Int,
      /** Instances of one image may share their host name, their namespace and their process id. A stored holder may lack this. */
      machine: Schema.optionalKey(Schema.String)
    })
  )
})
export type Holder = typeof Holder.Type

/** The part of Node that we use. The package must load without it. */
interface Node {
  readonly pid: number
  readonly kill: (pid: number, signal: 0) => void
  readonly getBuiltinModule?: (name: string) => {
    readonly hostname: () => string
    readonly readlinkSync: (path: string) => string
    readonly readFileSync: (path: string, encoding: "utf8") => string
    readonly networkInterfaces: () => object
    readonly threadId: number
  }
}

const tokensKey = "~@toolscope/agent/hosts"
const globals = globalThis as { readonly process?: Node; [tokensKey]?: Set<string> }

/** The open holders of this thread, in every copy of the package. */
const openHolderTokens = (): Set<string> => (globals[tokensKey] ??= new Set())

let cachedProcess: Holder["process"]

const thisProcess = (): Holder["process"] => {
  const node = globals.process
  if (cachedProcess !== undefined || node?.getBuiltinModule === undefined) return cachedProcess
  if (isWorkerd()) return undefined
  const fs = node.getBuiltinModule("node:fs")
  const os = node.getBuiltinModule("node:os")
  const readOrEmpty = (read: () => string): string => Result.getOrElse(Result.try(read), () => "")
  const space = `${os.hostname()} ${readOrEmpty(() => fs.readlinkSync("/proc/self/ns/pid"))}`
  const bootId = readOrEmpty(() => fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim())
  const machine = `${bootId} ${Hash.string(readOrEmpty(() => JSON.stringify(os.networkInterfaces())))}`
  return (cachedProcess = {
    space,
    machine,
    pid: node.pid,
    thread: node.getBuiltinModule("node:worker_threads").threadId
  })
}

/** Makes a holder that counts as alive in this thread until `closeHolder`. */
export const openHolder = (): Holder => {
  const token = crypto.randomUUID()
  const process = thisProcess()
  openHolderTokens().add(token)
  return { token, ...(process === undefined ? {} : { process }) }
}

export const closeHolder = ({ token }: Holder): void => void openHolderTokens().delete(token)

/**
 * Whether a holder is open in this thread, or certainly dead. Another process that exists may hang, or may have
 * got the id of a dead one, so it counts as unknown.
 */
export const livenessOf = ({ process, token }: Holder): "here" | "gone" | "unknown" => {
  if (openHolderTokens().has(token)) return "here"
  const ourProcess = thisProcess()
  if (ourProcess === undefined || process?.space !== ourProcess.space) return "unknown"
  if (process.machine !== undefined && process.machine !== ourProcess.machine) return "unknown"
  if (process.pid === ourProcess.pid) return process.thread === ourProcess.thread ? "gone" : "unknown"
  // Signal 0 only checks whether the process exists. `ESRCH` means that it does not.
  const existenceCheck = Result.try(() => globals.process!.kill(process.pid, 0))
  return Result.isFailure(existenceCheck) && (existenceCheck.failure as { code?: string }).code === "ESRCH"
    ? "gone"
    : "unknown"
}

/** Returns `undefined` for a name that a later release has written in another way. */
export const readHolder = (name: string | null): Holder | undefined => Result.getOrUndefined(decodeHolder(name))

const decodeHolder = Schema.decodeUnknownResult(Schema.fromJsonString(Holder))
