/**
 * Checks the options of an adapter, and lists everything that is wrong.
 */
import { type Duration, millisOf } from "@toolscope/promise"
import { isLog } from "@toolscope/promise/internal/shared/repeats"
import { wrongPreset } from "@toolscope/promise/internal/shared/tools"
import { isObject } from "effect/Predicate"

/** Says what is wrong with an option or a setting that is given. */
export type Expect = (name: string, value: unknown) => ReadonlyArray<string>

type Rules = Readonly<Record<string, Expect | undefined>>

/** The checks that an adapter adds to the shared ones. An option without a check is known, and checked elsewhere. */
export interface Own {
  readonly options: Rules
  readonly settings: Rules
  /** The names of all tools, if they are known. */
  readonly tools?: ReadonlyArray<string> | undefined
  /** Finds faults that involve several options. Called only if each of them is right. */
  readonly together?: () => ReadonlyArray<string>
}

/** Throws a `TypeError` that begins with `where`. */
export const check = (where: string, options: unknown, own: Own): void => {
  if (!isObject(options)) throw new TypeError(`${where}: options must be an object`)
  const rules = {
    contracts: byTool(own.tools, expectContract),
    settings: byTool(own.tools, (name, value) => {
      const what = `setting of ${name.slice("settings.".length)}`
      return expectFields(what, { ...sharedSettings, ...own.settings })(name, value)
    }),
    ...sharedOptions,
    ...own.options
  }
  const alone = wrongIn("option", "", options, rules)
  const wrong = alone.length > 0 ? alone : (own.together?.() ?? [])
  if (wrong.length > 0) throw new TypeError(`${where}: ${wrong.join("; ")}`)
}

export const expecting =
  (expected: string, isRight: (value: any) => boolean): Expect =>
  (name, value) =>
    isRight(value) ? [] : [`${name} must be ${expected}, got ${shown(value)}`]

const shown = (u: unknown): string =>
  typeof u === "string" ? JSON.stringify(u) : isObject(u) ? "an object" : String(u)

const wrongIn = (what: string, prefix: string, given: object, rules: Rules): ReadonlyArray<string> => [
  ...strange(what, given, Object.keys(rules)),
  ...Object.entries(rules).flatMap(([key, expect]) => {
    const value: unknown = Reflect.get(given, key)
    return value === undefined ? [] : (expect?.(prefix + key, value) ?? [])
  })
]

const strange = (what: string, given: object, known: ReadonlyArray<string>): ReadonlyArray<string> =>
  Object.keys(given)
    .filter((key) => !known.includes(key))
    .map((key) => `unknown ${what} ${JSON.stringify(key)}; known are ${known.join(", ")}`)

const expectFields =
  (what: string, rules: Rules): Expect =>
  (name, value) =>
    isObject(value) ? wrongIn(what, `${name}.`, value, rules) : expecting("an object", isObject)(name, value)

const byTool =
  (tools: Own["tools"], expect: Expect): Expect =>
  (name, value) => {
    if (!isObject(value)) return expecting("an object with the names of tools as keys", isObject)(name, value)
    const rules = Object.fromEntries((tools ?? Object.keys(value)).map((tool) => [tool, expect]))
    // a tool may be named `constructor`
    return wrongIn(`tool in ${name}`, `${name}.`, Object.assign(Object.create(null), value), rules)
  }

const presets: ReadonlyArray<unknown> = ["readOnly", "idempotent", "request", "command", "irreversible"]

const expectContract: Expect = (name, value) => {
  const wrong = wrongPreset(value)
  if (wrong !== undefined) return [`${name}: ${wrong}`]
  if (!isObject(value))
    return expecting(`${presets.map(shown).join(", ")} or a contract`, (u) => presets.includes(u))(name, value)
  return "tools" in value && Object.keys(value).length > 1
    ? [`${name} lists tools, so its contract follows from theirs: remove its other fields`]
    : []
}

export const expectFunction: Expect = expecting("a function", (u) => typeof u === "function")

export const expectDuration: Expect = expecting(
  'a duration such as "10 seconds"',
  (u: Duration) => millisOf(u) !== undefined
)

const expectFinite: Expect = (name, value) => [
  ...expectDuration(name, value),
  ...expecting("finite", (u: Duration) => millisOf(u) !== Infinity)(name, value)
]

const expectAtLeast = (least: number): Expect =>
  expecting(`a whole number of at least ${least}`, (u) => Number.isSafeInteger(u) && u >= least)

const expectCharacters: Expect = expecting("a number of characters", (u) => typeof u === "number" && u >= 1)

const sharedSettings: Rules = {
  timeout: expectDuration,
  totalTimeout: expectDuration,
  retry: expectAtLeast(0),
  limit: expectFunction,
  cost: undefined
}

const sharedOptions: Rules = {
  plan: expectFunction,
  onReport: expectFunction,
  despite: expectFunction,
  holdRepeats: expecting('true, false or "message"', (u) => typeof u === "boolean" || u === "message"),
  onRepeat: expectFunction,
  log: expecting("the result of await openLog()", isLog),
  authorize: expectFunction,
  onEvent: expectFunction,
  drain: expectFinite,
  undo: expectFinite,
  timeout: expectDuration,
  concurrency: expectAtLeast(1),
  gather: expecting("a number of milliseconds from 0 to 60,000", (u) => typeof u === "number" && u >= 0 && u <= 60_000),
  resultLimits: expectFields("limit in resultLimits", { call: expectCharacters, turn: expectCharacters }),
  budget: undefined,
  limits: undefined,
  loop: undefined,
  retryRatio: undefined
}
