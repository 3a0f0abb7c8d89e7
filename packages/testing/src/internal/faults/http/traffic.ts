/**
 * The rules for an HTTP request of a swept process, whichever client sends it.
 *
 * - **The asynchronous context names the sender.** A request without one comes from outside the sweep, and is left alone.
 * - **Every request holds the clock**, also after the death of its process, so that it lands before the restart.
 * - **Only the requests of tools, steps, undos and probes have faults**, and only with `faults: "all"`.
 */
import type { ClientRequest } from "node:http"
import type { Fault } from "../faults.ts"
import type { Sender } from "../process.ts"
import { requestPoint } from "../requests.ts"
import { theModel } from "../trial.ts"
import { undisturbed } from "./flights.ts"

export interface Outgoing {
  readonly method: string
  readonly path: string
  readonly headers: Iterable<readonly [name: string, value: unknown]>
}

/** The body of a 503. It is JSON, so that a tool which ignores the status is not saved by its parser. */
export const unavailableBody: string = JSON.stringify({ error: "Service Unavailable" })

export const connectionRefused = (): Error =>
  Object.assign(new Error("the sweep has refused the connection"), { code: "ECONNREFUSED", syscall: "connect" })

/** A promise of a crashed process may still try to send. The service behind a marked request outlives that process. */
export const isCutOff = ({ isInService, process }: Sender): boolean =>
  process.hasCrashed && process.trial.hasAllFaults && isInService !== true

/** Tells the trial of a request, and returns its fault, if it has one in this trial. */
export const announce = ({ process, work }: Sender, { headers, method, path }: Outgoing): Fault | undefined => {
  const { trial } = process
  if (process.isDead || work?.words === theModel) return undefined
  // a query may hold a secret
  const target = `${method} ${path.replace(/\?.*/s, "")}`
  const key = [...headers].find(([name]) => /idempotency/i.test(name))?.[1]
  const point = requestPoint(work, target)
  const fault = work !== undefined && trial.hasAllFaults ? trial.reach(point) : undefined
  trial.tell({ _tag: "sent", words: point.words, method, key, work, fault })
  return fault
}

/** Stops the virtual clock until `hasLanded()`, or until the returned function is called. */
export const holdClock = (
  sender: Sender | undefined,
  hasLanded: () => boolean = () => false,
  request?: ClientRequest
): (() => void) => {
  if (sender === undefined)
    return undisturbed.getStore()?.add("a request of the test", hasLanded, request) ?? (() => {})
  const words = sender.work === undefined ? "a request outside any tool" : `a request of ${sender.work.words}`
  return sender.process.trial.flights.add(words, hasLanded)
}

export const isOutsideSweep = (sender: Sender | undefined): boolean =>
  sender === undefined && undisturbed.getStore() === undefined
