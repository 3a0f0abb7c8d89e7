/**
 * The parts of a task, and the services that carry out its calls and keep its ledger.
 */
import * as z from "zod"
import type { SimulatedClock } from "./clock.ts"

export type Kind = "read" | "setting" | "write" | "command"

export interface Ledger {
  /** The side effects with this name so far. */
  readonly effects: (name: string) => ReadonlyArray<Record<string, any>>
}

export interface Service extends Ledger {
  /** Takes simulated time. Rejects when the caller aborts, unless the tool has `goesOn`. */
  readonly wait: (seconds: number) => Promise<void>
  readonly record: (name: string, facts?: object) => void
}

export type Run = (params: any, service: Service) => Promise<unknown>

export interface Definition {
  readonly kind: Kind
  readonly description: string
  readonly fields: Readonly<Record<string, "string" | "number">>
  readonly run: Run
  /** The service finishes its work even if the caller has given up. */
  readonly goesOn?: boolean
}

export interface Task {
  readonly group: string
  /** What a right run does. Only readers see this. */
  readonly right: string
  /** The seconds of an ideal run, which uses each result the moment it is ready. */
  readonly best: number
  readonly message: string
  readonly tools: Readonly<Record<string, Definition>>
  /** The side effects that must not happen twice. */
  readonly once?: ReadonlyArray<string>
  /** Finds a duplicate that `once` cannot describe. */
  readonly twice?: (ledger: Ledger) => boolean
  /** Returns named conditions, which must all hold once the services have finished their work. */
  readonly judge: (ledger: Ledger, answer: string) => Readonly<Record<string, boolean>>
}

export interface Offered {
  readonly name: string
  readonly kind: Kind
  readonly description: string
  readonly parameters: z.ZodObject
  readonly execute: (params: unknown, signal: AbortSignal) => Promise<unknown>
}

export interface Services extends Ledger {
  readonly tools: ReadonlyArray<Offered>
  /** Resolves when the work that has begun has ended, also that of aborted requests. */
  readonly finished: () => Promise<unknown>
}

export const openServices = (task: Task, clock: SimulatedClock): Services => {
  const recorded: Array<readonly [name: string, facts: object]> = []
  const begun: Array<Promise<unknown>> = []
  const effects: Ledger["effects"] = (name) => recorded.filter(([other]) => other === name).map(([, facts]) => facts)
  const record: Service["record"] = (name, facts = {}) => void recorded.push([name, facts])

  const tools = Object.entries(task.tools).map(([name, { description, fields, goesOn, kind, run }]): Offered => {
    const parameters = z.object(Object.fromEntries(Object.entries(fields).map(([key, type]) => [key, z[type]()])))
    const execute: Offered["execute"] = (params, signal) =>
      new Promise((resolve, reject) => {
        signal.throwIfAborted()
        signal.addEventListener("abort", () => reject(signal.reason))
        const wait = (seconds: number) => clock.wait(seconds, goesOn === true ? undefined : signal)
        const onError = (error: Error) => {
          const isRejectedWrite = kind === "write" && !signal.aborted
          reject(isRejectedWrite ? Object.assign(error, { status: 422 }) : error)
        }
        begun.push(run(params, { effects, record, wait }).then(resolve, onError))
      })
    return { name, kind, description, parameters, execute }
  })
  return { tools, effects, finished: () => Promise.all(begun) }
}
