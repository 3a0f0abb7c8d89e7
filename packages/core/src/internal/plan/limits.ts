/**
 * Checks the limits of runs and sessions, and fills in their defaults: times, permits and budgets. Permits limit how many attempts run at the same
 * time.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import { hasProperty, isPromiseLike } from "effect/Predicate"
import type * as Schema from "effect/Schema"
import type { Budget } from "../../Budget.ts"
import type { Fault, FaultTag } from "../../PlanError.ts"
import type { Approval } from "../../Tool.ts"
import { fromPath, isRecord, show } from "../data/json.ts"

/** Checked limits, in milliseconds. */
export interface Limits {
  readonly drain: number
  readonly undo: number
  readonly concurrency: number
  readonly timeout: number
  /** The limits of the fan-out's own budget, by name. */
  readonly budget: ReadonlyMap<string, number> | undefined
}

/**
 * The settings of a fan-out that a plan document can hold.
 *
 * @since 0.1.0
 */
export interface Settings {
  /** How long Toolscope waits for a stopped call to end. After that, the call is left behind. Default 2 seconds. */
  readonly drain?: Duration.Input
  /** How long all undos of a scope may take together. Default 5 seconds. */
  readonly undo?: Duration.Input
  /** How many attempts may run at the same time. Default 8. */
  readonly concurrency?: number
  /**
   * The budget of the fan-out. Inside a session or a handler, their budget applies as well. Default: no limit of its
   * own.
   */
  readonly budget?: Budget
}

/**
 * The settings of a run.
 *
 * @since 0.1.0
 */
export interface RunOptions extends Settings {
  /**
   * How long each attempt may take without progress, unless the call or its tool has its own timeout. Default 30
   * seconds.
   */
  readonly timeout?: Duration.Input
  /**
   * Default: a new id. Idempotency keys begin with it, so a run that repeats an earlier one can reuse its id to get the
   * same keys.
   */
  readonly runId?: string
  /** Whether a person must agree before a call starts, in addition to what its tool says. Default `"never"`. */
  readonly approval?: Approval<unknown>
  /**
   * How long a person has to approve a call. After that, the call is `Denied`, and a late yes is refused. If a tool has
   * a limit too, the shorter one counts. Fan-outs inside handlers inherit it. Default: no limit.
   */
  readonly approvalExpires?: Duration.Input
  /**
   * Starts no call with side effects while an approval of this plan is open, so that a refusal can end the plan before
   * anything has changed. Reads continue. A fallback asks for its approval only once it is needed. Fan-outs inside
   * handlers inherit the option, each for its own plan. Default `false`.
   */
  readonly approveFirst?: boolean
  /**
   * Limits how many attempts run at the same time, by tool and by resource, also in fan-outs inside handlers. Default:
   * calls that change the same resource run one after the other.
   */
  readonly limits?: PermitLimits
  /** Stops the fan-out when it is aborted, and passes its reason on. If it is aborted already, no call starts. */
  readonly signal?: AbortSignal
}

/** Times in milliseconds. */
const defaults = { drain: 2_000, undo: 5_000, timeout: 30_000, concurrency: 8 }

/** Returns the limits of a run. */
export const limitsOf = (options: RunOptions, faults: Faults): Limits => {
  const { concurrency = defaults.concurrency } = options
  const budget = options.budget === undefined ? undefined : limitsOfBudget(options.budget, faults)
  faults.whole("/concurrency", concurrency, 1)
  faults.approval("/approval", options.approval)
  faults.millis("/approvalExpires", options.approvalExpires, Infinity)
  if (options.approveFirst !== undefined && typeof options.approveFirst !== "boolean")
    faults.add("/approveFirst", "BadSetting", mustBe("approveFirst", "true or false", options.approveFirst))
  if (options.signal !== undefined && !hasProperty(options.signal, "aborted"))
    faults.add("/signal", "BadSetting", mustBe("signal", "an AbortSignal", options.signal))
  const millis = (name: "drain" | "undo" | "timeout") => faults.millis(`/${name}`, options[name] ?? defaults[name], 0)
  const finite = (name: "drain" | "undo"): number => {
    const value = millis(name)
    if (value === Infinity)
      faults.add(`/${name}`, "BadDuration", `${name} must be finite: otherwise the fan-out might never return`)
    return value
  }
  return { drain: finite("drain"), undo: finite("undo"), timeout: millis("timeout"), concurrency, budget }
}

// ---- permits

/** The names under which permits are counted. */
export const sessionPermit = "session"
export const toolPermit = (name: string): string => `tool:${name}`
export const resourcePermit = (name: string): string => `resource:${name}`

/**
 * Limits how many attempts run at the same time.
 *
 * @since 0.1.0
 */
export interface PermitLimits {
  /** How many attempts may run at the same time. */
  readonly concurrency?: number
  /** How many attempts of a tool may run at the same time, by the name of the tool. */
  readonly tools?: { readonly [tool: string]: number }
  /**
   * How many attempts may use a resource at the same time, by the `resource` in their contracts. Default: 1 for tools
   * that change something, no limit for tools that only read.
   */
  readonly resources?: { readonly [resource: string]: number }
  /** How many attempts may wait for these permits. Further ones fail as `Overloaded`. Default 1,000. */
  readonly waiting?: number
}

/** The names that limits may use. `resources` is absent if a contract computes them. */
export interface Names {
  readonly tools: ReadonlySet<string>
  readonly resources: ReadonlySet<string> | undefined
  /** In a session, tools may appear later. */
  readonly isSession?: boolean
}

export interface Permits {
  /** Absent if there is no limit. */
  readonly permits: ReadonlyMap<string, number> | undefined
  readonly waiting: number
}

/** Without `names`, every name is accepted. */
export const permitsOf = (limits: PermitLimits = {}, faults: Faults, names?: Names): Permits => {
  const permits = new Map<string, number>()
  const given: unknown = limits
  if (!isRecord(given)) {
    faults.add("/limits", "BadShape", mustBe("limits", "an object such as { tools: { search: 2 } }", limits))
    return { permits: undefined, waiting: 0 }
  }
  for (const [name, value] of Object.entries(limits))
    if (!limitNames.has(name)) faults.add(`/limits${fromPath([name])}`, "BadShape", misplaced(name, value, names))
  const { concurrency, waiting = 1_000 } = limits
  if (concurrency !== undefined) {
    faults.wholeOrInfinite("/limits/concurrency", concurrency, 1)
    permits.set(sessionPermit, concurrency)
  }
  for (const [what, permitOf] of [["tool", toolPermit] as const, ["resource", resourcePermit] as const]) {
    const known = names?.[`${what}s`]
    const table: unknown = given[`${what}s`] ?? {}
    if (!isRecord(table)) {
      faults.add(`/limits/${what}s`, "BadShape", mustBe(`${what}s`, "an object such as { search: 2 }", table))
      continue
    }
    for (const [name, value] of Object.entries(limits[`${what}s`] ?? {})) {
      const pointer = `/limits/${what}s${fromPath([name])}`
      faults.wholeOrInfinite(pointer, value, 1, name)
      permits.set(permitOf(name), value)
      if (known === undefined || known.has(name)) continue
      const others = known.size === 0 ? `there are no ${what}s` : `expected ${[...known].join(", ")}`
      const listed = `list ${what === "tool" ? "it" : "its tool"} in the tools of the session`
      const later = names?.isSession === true ? `. If it appears later, ${listed}` : ""
      faults.add(pointer, "BadSetting", `no ${what} is named ${JSON.stringify(name)}: ${others}${later}`)
    }
  }
  faults.wholeOrInfinite("/limits/waiting", waiting, 0)
  return { permits: permits.size === 0 ? undefined : permits, waiting }
}

const limitNames: ReadonlySet<string> = new Set(["concurrency", "tools", "resources", "waiting"])

/** Untyped code may write `{ search: 2 }` instead of `{ tools: { search: 2 } }`. */
const misplaced = (name: string, value: unknown, names: Names | undefined): string => {
  const isResource = names?.tools.has(name) !== true && names?.resources?.has(name) === true
  const what = isResource ? "resource" : "tool"
  const key = /^[\w$]+$/.test(name) ? name : JSON.stringify(name)
  const moved = typeof value === "number" ? `. To limit a ${what}, write ${what}s: { ${key}: ${value} }` : ""
  return `unknown limit ${name}: expected concurrency, tools, resources or waiting${moved}`
}

// ---- budgets

const counts = ["calls", "attempts", "cohorts"] as const
const names: ReadonlySet<string> = new Set([...counts, "wallClock"])

/** Returns what is wrong with amounts of named costs, or `undefined`. */
export const wrongAmounts = (amounts: unknown): string | undefined => {
  if (typeof amounts !== "object" || amounts === null || Array.isArray(amounts))
    return mustBe("cost", "an object such as { usd: 0.02 }", amounts)
  for (const [name, amount] of Object.entries(amounts)) {
    if (names.has(name)) return `${name} is reserved: Toolscope counts it itself`
    if (typeof amount !== "number" || !Number.isFinite(amount) || amount < 0)
      return mustBe(name, "a finite number of at least 0", amount)
  }
  return undefined
}

/** Returns the limits of a budget by name. */
export const limitsOfBudget = (budget: Budget, faults: Faults): ReadonlyMap<string, number> => {
  const limits = new Map<string, number>()
  if (!isRecord(budget)) {
    faults.add("/budget", "BadShape", mustBe("budget", "an object", budget))
    return limits
  }
  for (const key of Object.keys(budget))
    if (!names.has(key) && key !== "costs")
      faults.add(`/budget${fromPath([key])}`, "BadShape", `unknown limit ${key}: put named costs into "costs"`)
  const set = (name: string, value: number) => {
    if (value !== Infinity) limits.set(name, value)
  }
  for (const name of counts) {
    const value = budget[name]
    if (value !== undefined && faults.whole(`/budget/${name}`, value, 0)) set(name, value)
  }
  set("wallClock", faults.millis("/budget/wallClock", budget.wallClock, Infinity))
  const { costs = {} } = budget
  if (!isRecord(costs)) faults.add("/budget/costs", "BadShape", mustBe("costs", "an object", costs))
  else
    for (const [name, value] of Object.entries(costs)) {
      const pointer = `/budget${fromPath(["costs", name])}`
      if (names.has(name)) faults.add(pointer, "BadSetting", `${name} is reserved: write it beside "costs", not inside`)
      else if (typeof value === "number" && value >= 0) set(name, value)
      else faults.add(pointer, "BadSetting", mustBe(name, "a number of at least 0", value))
    }
  return limits
}

/** Returns the budget that has these limits: the inverse of {@link limitsOfBudget}. */
export const budgetWith = (limits: ReadonlyMap<string, number>): { readonly [name: string]: Schema.Json } => {
  const entries = [...limits]
  const costs = entries.filter(([name]) => !names.has(name))
  const counted = entries.filter(([name]) => names.has(name))
  return { ...Object.fromEntries(counted), ...(costs.length === 0 ? {} : { costs: Object.fromEntries(costs) }) }
}

// ---- what faults say: what must hold, then which value was given

/** Collects what is wrong with a plan and its settings, so that one error can list everything. */
export class Faults {
  readonly all: Array<Fault> = []

  add(pointer: string, _tag: FaultTag, message: string): undefined {
    this.all.push({ pointer, _tag, message })
  }

  /** Reads a duration. Returns `ifAbsent` for `undefined`, and for what is no duration. */
  millis(pointer: string, input: unknown, ifAbsent: number, prefix = ""): number {
    const value = input === undefined ? ifAbsent : toMillis(input)
    if (value === undefined) this.add(pointer, "BadDuration", prefix + notADuration(input))
    return value ?? ifAbsent
  }

  whole(pointer: string, value: number, least: number, name = pointer.slice(pointer.lastIndexOf("/") + 1)): boolean {
    const isWhole = Number.isInteger(value) && value >= least
    if (!isWhole) this.add(pointer, "BadSetting", mustBe(name, `a whole number of at least ${least}`, value))
    return isWhole
  }

  approval(pointer: string, rule: unknown): void {
    if (rule === undefined || typeof rule === "function" || approvals.includes(rule)) return
    this.add(pointer, "BadSetting", mustBe("approval", '"always", "never", "byContract" or a function', rule))
  }

  wholeOrInfinite(pointer: string, value: number, least: number, name?: string): void {
    if (value !== Infinity) this.whole(pointer, value, least, name)
  }
}

const approvals: ReadonlyArray<unknown> = ["always", "never", "byContract"]

/** Passes on the result of a user's function. Throws if it is a promise, which would count as `true` or as no cost. */
export const atOnce = <A>(result: A): A => {
  if (!isPromiseLike(result)) return result
  // an unhandled rejection would end the process
  result.then(undefined, () => {})
  throw new TypeError("this function must not be async")
}

export const mustBe = (what: string, rule: string, got: unknown): string => `${what} must be ${rule}, got ${show(got)}`

export const duplicateTool = (name: string): string =>
  `two tools are named ${JSON.stringify(name)}: rename one, or pass each tool once`

/** Reads milliseconds, text such as "2 seconds", `"infinity"`, or Effect's `Duration`. Returns milliseconds, or `undefined` if the input is not a duration or is negative. */
export const toMillis = (input: unknown): number | undefined => {
  if (input === "infinity") return Infinity
  if (typeof input === "number") return input >= 0 ? input : undefined
  if (input === lastRead.text) return lastRead.millis
  // Effect would read `{ ms: 5 }` as zero
  if (isRecord(input) && !Duration.isDuration(input) && !hasUnits(input)) return undefined
  const duration = Duration.fromInput(input as Duration.Input)
  if (Option.isNone(duration) || Duration.isNegative(duration.value)) return undefined
  const millis = Duration.toMillis(duration.value)
  if (typeof input === "string") lastRead = { text: input, millis }
  return millis
}

const units = ["weeks", "days", "hours", "minutes", "seconds", "milliseconds", "microseconds", "nanoseconds"]

/** The units of a `Temporal.Duration` are getters, so it has no keys of its own. */
const hasUnits = (input: object): boolean =>
  units.some((unit) => unit in input) && Object.keys(input).every((key) => units.includes(key))

/** Plans repeat their durations, and parsing one is slow. */
let lastRead = { text: "0 millis", millis: 0 }

/** The message for an input that {@link toMillis} refuses. */
export const notADuration = (input: unknown): string => {
  if (isRecord(input) && !Duration.isDuration(input))
    return 'invalid duration: write milliseconds, text such as "2 seconds", or an object such as { seconds: 2 }'
  const duration = Duration.fromInput(input as Duration.Input)
  return Option.isSome(duration) && Duration.isNegative(duration.value)
    ? mustBe("duration", "0 ms or more", Duration.toMillis(duration.value))
    : `invalid duration ${show(input)}: write milliseconds, or text such as "2 seconds"`
}
