/**
 * Checks the limits that an application sets, and fills in the defaults.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import type { Limits } from "./protocol.ts"

const [KiB, MiB] = [2 ** 10, 2 ** 20]

/** The default of each limit, and its range. The engine cannot start with less, or address more. */
const ranges: Readonly<Record<keyof Limits, readonly [usual: number, least: number, most: number]>> = {
  time: [5_000, 1, 2 ** 31],
  memory: [64 * MiB, 2 * MiB, 2_000 * MiB],
  stack: [512 * KiB, 64 * KiB, 512 * KiB],
  source: [100_000, 1, 2 ** 28],
  output: [1_000_000, 1, 2 ** 28],
  logs: [50_000, 0, 2 ** 28],
  calls: [10_000, 0, 2 ** 31]
}

export const limitsOf = (given: Partial<Omit<Limits, "time">> & { readonly time?: Duration.Input } = {}): Limits => {
  const unknown = Object.keys(given).find((name) => !(name in ranges))
  if (unknown !== undefined)
    throw new RangeError(`sandbox.${unknown} is no limit: use ${Object.keys(ranges).join(", ")}`)
  const entries = Object.entries(ranges).map(([name, [usual, least, most]]) => {
    const input = given[name as keyof Limits] ?? usual
    const value =
      name === "time" ? Option.getOrUndefined(Option.map(Duration.fromInput(input), Duration.toMillis)) : input
    if (typeof value === "number" && value >= least && value <= most) return [name, Math.floor(value)]
    const unit = name === "time" ? " milliseconds" : ""
    throw new RangeError(
      `sandbox.${name} must be between ${least} and ${most}${unit}, got ${JSON.stringify(value ?? input)}`
    )
  })
  return Object.fromEntries(entries) as Limits
}
