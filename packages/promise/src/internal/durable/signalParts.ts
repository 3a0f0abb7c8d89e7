/**
 * The core's signal and the schema behind a `jobSignal`. They have a file of their own, because the public declarations must name no type of Effect.
 */
import type * as Core from "@toolscope/core/Signal"
import type * as Schema from "effect/Schema"
import { isObject, usageError } from "../arguments.ts"
import type { StandardSchema } from "../tool/schema.ts"

export interface Parts {
  readonly core: Core.Signal<Schema.Json>
  readonly schema: StandardSchema<any, any>
}

export const partsBySignal: WeakMap<object, Parts> = new WeakMap()

export const findParts = (caller: string, signal: unknown): Parts => {
  const parts = isObject(signal) ? partsBySignal.get(signal) : undefined
  if (parts === undefined) throw usageError(caller, "needs a signal that jobSignal() has made")
  return parts
}

export const coreSignalOf = (signal: unknown): Core.Signal<Schema.Json> => findParts("everyFault()", signal).core
