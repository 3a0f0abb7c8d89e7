/**
 * The part of an adapter in `once`: it refuses such a tool without a log, and gives a later call the output of the first.
 *
 * - **The output is stored too.** The value of a call is its checked answer. The model may have read less, because
 *   middleware has redacted it, or more, because a schema has stripped it.
 */
import type { CallReport } from "@toolscope/promise"
import { needsLog } from "@toolscope/promise/internal/shared/repeats"
import { readForModel, readOriginalValue, ValueForModel } from "@toolscope/promise/internal/shared/tools"
import { isObject } from "effect/Predicate"
import { resultJson } from "./json.ts"
import type { Request } from "./types.ts"

export const hasOnce = (said: unknown): boolean => Object(said).once === true

/** The framework of one of our own adapters, which describes each tool before its first call. */
export interface Describing {
  /** Tells the developer how this adapter gets a log. */
  readonly howToStore?: string
}

/** The request of a framework whose outputs are no JSON. */
export interface SharingRequest extends Request {
  /** Returns the `value` that a later call gets with a shared result. Default: the output. */
  readonly toShared?: (output: any) => unknown
}

export const refuseOnce = (where: string, tool: string, howToStore: string): never => {
  throw new TypeError(`${where}: ${needsLog(tool, `${howToStore}, or leave the tool out`)}`)
}

/** See "The output is stored too". */
export const withOutput = (value: unknown, output: unknown): ValueForModel =>
  new ValueForModel(value, [{ type: "output", json: resultJson(output) ?? null }])

export const readShared = (report: CallReport): unknown => {
  const [stored] = readForModel(report) ?? []
  // the application may change its copy, and other calls share this one
  return stored?.type === "output" ? structuredClone(stored.json) : readOriginalValue(report)
}

/** An identity counts as the tool gets it, or a schema that trims an order's number would let it be paid twice. */
export const parseInputs = (calls: ReadonlyArray<{ input: unknown; readonly request: Request }>): Promise<unknown> =>
  // the framework refuses invalid input in its own words
  Promise.allSettled(
    calls.map(async (call) => {
      const parsed = await call.request.parse?.()
      if (isObject(parsed)) call.input = parsed
    })
  )
