/**
 * Checks the options of both guards, and reports all faults at once.
 */
import { Tool } from "@toolscope/core"
import { markHoldsNothing } from "@toolscope/core/internal/shared/limits"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"

export interface Faults {
  readonly add: (fault: string) => void
  /** Requires a whole number of at least `min`. */
  readonly whole: (name: string, value: number, min: number) => void
  /** Requires one of the words. */
  readonly oneOf: (name: string, value: unknown, words: ReadonlyArray<string>) => void
  /** Requires a finite duration above 0. Returns milliseconds. */
  readonly duration: (name: string, value: Duration.Input | undefined) => number
  /** Throws a `RangeError` if there are faults. */
  readonly check: () => void
}

export const faultsOf = (where: string): Faults => {
  const faults: Array<string> = []
  const add = (fault: string): void => void faults.push(fault)
  return {
    add,
    whole: (name, value, min) => {
      if (!Number.isInteger(value) || value < min) add(`${name}: expected a whole number, ${min} or more, got ${value}`)
    },
    oneOf: (name, value, words) => {
      if (!words.includes(value as string)) {
        const wanted = words.map((word) => JSON.stringify(word)).join(" or ")
        add(`${name}: expected ${wanted}, got ${JSON.stringify(value)}`)
      }
    },
    duration: (name, value) => {
      const millis = Option.match(Duration.fromInput(value as Duration.Input), {
        onNone: () => NaN,
        onSome: Duration.toMillis
      })
      if (millis > 0 && millis < Infinity) return millis
      add(`${name}: expected a duration above 0, and finite, got ${JSON.stringify(value)}`)
      return 1
    },
    check: () => {
      if (faults.length > 0) throw new RangeError(`${where}: ${faults.join("; ")}`)
    }
  }
}

/** The key of a call. Default: the name of its tool. */
export const keyOf = (
  tool: { readonly name: string },
  key: string | ((params: never) => string) | undefined,
  params: unknown
): string => (typeof key === "function" ? key(params as never) : (key ?? tool.name))

/** Adds the guard to an Effect or promise tool. Throws a `TypeError` if `tool` is not a tool. */
export const inFrontOf = (where: string, tool: unknown, guard: Tool.Guard): unknown => {
  if (!Tool.isTool(tool)) throw new TypeError(`${where}: expected a tool`)
  return Tool.guarded(tool, markHoldsNothing(guard))
}
