/**
 * Reads a duration as people write it. Effect reads only its own spelling ("300 millis"), and the usual libraries
 * either refuse sums ("1h 30m") or skip the words that they do not know.
 */
import * as Duration from "effect/Duration"

const second = 1_000
const minute = 60 * second
const hour = 60 * minute
const day = 24 * hour

/** Months and years are absent, because they have no fixed length. */
const units: ReadonlyArray<readonly [millis: number, names: string]> = [
  [1e-6, "ns nano nanos nanosecond nanoseconds"],
  [1e-3, "us µs μs micro micros microsecond microseconds"],
  [1, "ms msec msecs milli millis millisec millisecs millisecond milliseconds"],
  [second, "s sec secs second seconds"],
  [minute, "m min mins minute minutes"],
  [hour, "h hr hrs hour hours"],
  [day, "d day days"],
  [7 * day, "w wk wks week weeks"]
]
const millisByName = new Map(units.flatMap(([millis, names]) => names.split(" ").map((name) => [name, millis])))

/** An amount with its unit, and what separates it from the next one. */
const amountWithUnit = /(\d+(?:\.\d+)?|\.\d+)\s*(\p{L}+)(?:\.(?!\d))?(?:\s*,\s+|\s+and\s+|\s*)/giuy

const iso8601 = /^P(?:([\d.]+W))?(?:([\d.]+D))?(?:T(?=.)([\d.]+H)?([\d.]+M)?([\d.]+S)?)?$/i

/**
 * Returns the milliseconds of text such as `"300 ms"`, `"5s"`, `"2 Minutes"`, `"1h 30m"`, `"PT5S"` or `"infinity"`.
 * Returns `undefined` for anything else, and for text that could mean two things: `"30"`, `"1M"`, `"1,500 ms"`.
 */
export const parseDuration = (given: string): number | undefined => {
  const trimmed = given.trim()
  if (trimmed.length > 100) return undefined
  if (trimmed.toLowerCase() === "infinity") return Infinity
  const text = iso8601.exec(trimmed)?.slice(1).join("").toLowerCase() ?? trimmed
  let totalMillis = 0
  let matchedLength = 0
  let previousUnitMillis = Infinity
  for (const [matched, amount, name] of text.matchAll(amountWithUnit)) {
    // a capital M often means months
    const unitMillis = name === "M" ? undefined : millisByName.get(name!.toLowerCase())
    // each unit must be smaller than the one before
    if (unitMillis === undefined || unitMillis >= previousUnitMillis) return undefined
    totalMillis += Number(amount) * unitMillis
    matchedLength += matched.length
    previousUnitMillis = unitMillis
  }
  // 1.1 * 3,600,000 is not a whole number in floating point
  return matchedLength > 0 && matchedLength === text.length ? Number(totalMillis.toPrecision(15)) : undefined
}

/** Turns an option such as `"30s"` into milliseconds. Leaves Effect's spellings, which logs store, and anything unreadable. */
export const normalizeDurationOption = <A>(given: A): A | number => {
  if (typeof given !== "string" || Duration.fromInput(given as Duration.Input)._tag === "Some") return given
  return parseDuration(given) ?? given
}
