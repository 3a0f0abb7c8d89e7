/**
 * Checks the options of an adapter, and lists everything that is wrong.
 */
import { type Duration, millisOf } from "@toolscope/promise"
import type { Options } from "./types.ts"

const functions = ["plan", "onReport", "despite", "onEvent"] as const
const durations = ["drain", "undo", "timeout"] as const
const known = [
  "contracts",
  "settings",
  ...functions,
  ...durations,
  "concurrency",
  "gather",
  "resultLimits",
  "budget",
  "limits",
  "loop",
  "retryRatio"
]
const knownSettings = ["timeout", "totalTimeout", "retry", "cost", "result"]
const presets: ReadonlyArray<unknown> = ["readOnly", "idempotent", "irreversible"]

/** `own` are the further options of the adapter, and `tools` the names of its tools if it knows them. */
export const check = (
  where: string,
  options: Options,
  own: ReadonlyArray<string>,
  tools?: ReadonlyArray<string>
): void => {
  const all: unknown = options
  if (!isObject(all)) throw new TypeError(`${where}: options must be an object`)
  const wrong = [...strange("option", options, [...known, ...own])]
  const expect = (name: string, value: unknown, isRight: (value: any) => boolean, expected: string): void => {
    if (value !== undefined && !isRight(value)) wrong.push(`${name} must be ${expected}, got ${shown(value)}`)
  }
  const entriesOf = (part: "contracts" | "settings") => {
    const given: unknown = options[part]
    expect(part, given, isObject, "an object with the names of tools as keys")
    if (isObject(given) && tools !== undefined) wrong.push(...strange(`tool in ${part}`, given, tools))
    return isObject(given) ? Object.entries(given) : []
  }
  for (const [name, contract] of entriesOf("contracts")) {
    const expected = `${presets.map(shown).join(", ")} or a contract`
    expect(`contracts.${name}`, contract, (u) => presets.includes(u) || isObject(u), expected)
    if (isObject(contract) && "tools" in contract && Object.keys(contract).length > 1)
      wrong.push(`contracts.${name} lists tools, so its contract follows from theirs: remove its other fields`)
  }
  for (const [name, settings] of entriesOf("settings")) {
    expect(`settings.${name}`, settings, isObject, "an object")
    if (!isObject(settings)) continue
    wrong.push(...strange(`setting of ${name}`, settings, knownSettings))
    for (const key of ["timeout", "totalTimeout"])
      expect(`settings.${name}.${key}`, settings[key], isDuration, duration)
    expect(`settings.${name}.retry`, settings["retry"], isAtLeast(0), "a whole number of at least 0")
    expect(
      `settings.${name}.result`,
      settings["result"],
      (u) => "~standard" in Object(u),
      "a Standard Schema, such as one of zod"
    )
  }
  for (const name of functions) expect(name, options[name], (u) => typeof u === "function", "a function")
  for (const name of durations) expect(name, options[name], isDuration, duration)
  for (const name of ["drain", "undo"] as const)
    expect(name, options[name], (u) => !isDuration(u) || millisOf(u) !== Infinity, "finite")
  expect("concurrency", options.concurrency, isAtLeast(1), "a whole number of at least 1")
  expect("gather", options.gather, (u) => isAtLeast(0)(u) && u <= 60_000, "a number of milliseconds from 0 to 60,000")
  const limits: unknown = options.resultLimits
  expect("resultLimits", limits, isObject, "an object")
  if (isObject(limits)) {
    wrong.push(...strange("limit in resultLimits", limits, ["call", "turn"]))
    for (const [name, limit] of Object.entries(limits))
      expect(`resultLimits.${name}`, limit, (u) => u === Infinity || isAtLeast(1)(u), "a number of characters")
  }
  if (wrong.length > 0) throw new TypeError(`${where}: ${wrong.join("; ")}`)
}

const duration = 'a duration such as "10 seconds"'
const isDuration = (u: Duration): boolean => millisOf(u) !== undefined

const isAtLeast = (least: number) => (u: unknown) => Number.isSafeInteger(u) && (u as number) >= least

const isObject = (u: unknown): u is Record<string, unknown> => typeof u === "object" && u !== null && !Array.isArray(u)

const shown = (u: unknown): string =>
  typeof u === "string" ? JSON.stringify(u) : isObject(u) ? "an object" : String(u)

const strange = (what: string, given: object, known: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(given)
    .filter((key) => !known.includes(key))
    .map((key) => `unknown ${what} ${JSON.stringify(key)}; known are ${known.join(", ")}`)
