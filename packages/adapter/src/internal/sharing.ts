/**
 * Supports `Contract.once`, under which a write takes effect at most once for each identity. The adapter refuses such a tool
 * without a log, and gives a later call with the same identity the output of the first.
 *
 * - **The output is stored too.** The value of a call is its checked answer. The model may have read less, because
 *   middleware has redacted it, or more, because a schema has stripped it.
 */
import type { CallReport } from "@toolscope/promise"
import { onceNeedsLogMessage } from "@toolscope/promise/internal/shared/repeats"
import { readSharedModelOutput, readOriginalValue, ValueForModel } from "@toolscope/promise/internal/shared/tools"
import { isObject } from "effect/Predicate"
import { resultJson } from "./json.ts"
import type { Request } from "./types.ts"

export const isOnceContract = (declaredContract: unknown): boolean => Object(declaredContract).once === true

/** The framework of one of our own adapters, which describes each tool before its first call. */
export interface FrameworkWithLogHint {
  /** Tells the developer how this adapter gets a log. */
  readonly howToStore?: string
}

/** The request of a framework whose outputs are no JSON. */
export interface RequestWithSharedOutput extends Request {
  /** The id of the model's message, if the application can run the calls of one message several times. */
  readonly messageId?: string | undefined
  /** Returns the `value` that a later call gets with a shared result. Default: the output. */
  readonly toShared?: (output: any) => unknown
}

export const refuseOnceWithoutLog = (adapterName: string, tool: string, logSetupHint: string): never => {
  throw new TypeError(`${adapterName}: ${onceNeedsLogMessage(tool, `${logSetupHint}, or leave the tool out`)}`)
}

/** Wraps a call's value together with the framework's output, so that the log stores both. */
export const attachOutput = (value: unknown, output: unknown): ValueForModel =>
  new ValueForModel(value, [{ type: "output", json: resultJson(output) ?? null }])

export const readSharedOutput = (report: CallReport): unknown => {
  const [stored] = readSharedModelOutput(report) ?? []
  // Clone the stored output, because other calls share it and the application may change its copy.
  return stored?.type === "output" ? structuredClone(stored.json) : readOriginalValue(report)
}

/**
 * Replaces the input of each call by its parsed form, so that its identity is computed from what the tool gets. Otherwise
 * a schema that trims an order's number would let that order be paid twice.
 */
export const applyParsedInputs = (
  calls: ReadonlyArray<{ input: unknown; readonly request: Request }>
): Promise<unknown> =>
  // Ignore errors of parsing: the framework refuses invalid input later, with its own message.
  Promise.allSettled(
    calls.map(async (call) => {
      const parsed = await call.request.parse?.()
      if (isObject(parsed)) call.input = parsed
    })
  )
