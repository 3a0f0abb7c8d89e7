/**
 * The tools of a back office, and the ways in which their services fail.
 */
import { Contract } from "@toolscope/core"
import * as z from "zod"

export type Execute = (params: any, signal?: AbortSignal) => unknown

interface Definition {
  readonly description: string
  readonly parameters: z.ZodObject
  /** Says only what the tool does to the world. */
  readonly plain: Contract.Contract
  /** One of the five kinds of tool. */
  readonly kind: Contract.Contract
}

const [text, number] = [z.string(), z.number()]
const define = (
  description: string,
  fields: z.ZodRawShape,
  plain: Contract.Contract = Contract.readOnly,
  kind: Contract.Contract = plain
): Definition => ({ description, parameters: z.object(fields), plain, kind })

const additive = Contract.make({ effect: "additive" })

export const definitions = {
  // the bank's statement is late, so it proves nothing
  transfer: define(
    "Transfers the amount of a bill",
    { bill: z.string().regex(/^R-[1-9]\d*$/), euros: number },
    Contract.make({ effect: "destructive", identity: ["bill"], isAnswer: Contract.isPlainRefusal }),
    Contract.once(["bill"])
  ),
  statement: define("Lists the booked transfers for a bill", { bill: text }),
  open_case: define(
    "Opens a case at the help desk",
    { subject: text },
    additive,
    Contract.request({ checkWith: ["find_cases"] })
  ),
  find_cases: define("Finds cases by their subject", { subject: text }),
  order_part: define(
    "Adds parts to this week's order",
    { part: text, count: number },
    additive,
    Contract.request({ checkWith: ["show_order"] })
  ),
  show_order: define("Shows this week's order", {}),
  notify: define("Sends a notice to a team", { team: text, notice: text }, Contract.irreversible, Contract.request()),
  mail: define("Sends a mail", { to: text, body: text }, Contract.irreversible, Contract.request()),
  file_ticket: define("Files a ticket", { project: text, title: text }, additive, Contract.request()),
  reserve: define("Reserves a room or a piece of equipment", { item: text }, additive, Contract.request()),
  release: define("Cancels a reservation", { item: text }, Contract.idempotent),
  replace: define(
    "Replaces text in a file",
    { file: text, old: text, new: text },
    Contract.irreversible,
    Contract.command()
  ),
  show_file: define("Shows a file", { file: text }),
  shell: define("Runs a command", { command: text }, Contract.irreversible, Contract.command()),
  ask_carrier: define("Asks the carrier about a parcel", { parcel: text }),
  ask_depot: define("Asks our depot about a parcel", { parcel: text }),
  ask_archive: define("Looks a parcel up in the archive", { parcel: text }),
  stock: define("How many of a part are in stock", { part: text }),
  photos: define("Lists the photos of a part", { part: text })
}

export type ToolName = keyof typeof definitions

export const status = (code: number, words: string) =>
  Object.assign(new Error(`HTTP ${code}: ${words}`), { status: code })

export const network = (code: string) =>
  new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code }) })

export const timeout = () => new DOMException("The request timed out", "TimeoutError")

export const wait = (millis: number, signal?: AbortSignal) =>
  new Promise<void>((resolve, reject) => {
    const timer = setTimeout(resolve, millis)
    signal?.addEventListener("abort", () => (clearTimeout(timer), reject(signal.reason)))
  })

export const silent: Execute = (_, signal) => wait(60_000, signal).then(() => Promise.reject(timeout()))

/** The first request fails, before or after its service has acted. */
export type Fault = readonly [when: "before" | "after", error: Error]

export const failingOnce = ([when, error]: Fault, execute: Execute): Execute => {
  let hasFailed = false
  return (params) => {
    if (hasFailed) return execute(params)
    hasFailed = true
    if (when === "after") execute(params)
    throw error
  }
}
