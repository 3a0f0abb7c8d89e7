/**
 * Checks the permits of runs and sessions. Permits limit how many attempts run at the same time.
 */
import { toJsonPointer, isRecord } from "../data/json/json.ts"
import { type Faults, mustBe } from "./faults.ts"

/** The names under which permits are counted. */
export const sessionPermit = "session"
export const toolPermit = (name: string): string => `tool:${name}`
export const resourcePermit = (name: string): string => `resource:${name}`

/**
 * Limits how many attempts run at the same time.
 *
 * `Fanout.run` accepts `limits` too, and refuses names that its plan does not use. A session checks names only if you
 * pass its `tools`.
 *
 * A handler releases its session permits and its resource while it waits for a person or a child run, so that a tree of
 * runs never waits for itself. Read the resource again after such a wait. During a child run, the handler still counts
 * towards the `concurrency` of its own fan-out. A composite tool also counts towards its limit in `tools`, except
 * while it waits for a person. If all its open calls wait for calls of itself, one of those starts beyond the limit.
 *
 * Essential calls leave the queue before optional ones. Time in the queue counts towards a `deadline`, but not towards
 * a `timeout`. A caller's `timeout` does not expire while its child run waits only for permits; its `totalTimeout`
 * does. The queue never refuses an attempt that has already begun, even after a restart.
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
  /**
   * How many attempts may wait for these permits. Further ones fail as `Overloaded`. Default 1,000.
   *
   * If the queue has no room for a retry, its call ends as the last attempt did.
   */
  readonly waiting?: number
}

/** The names that limits may use. `resources` is absent if a contract computes them. */
export interface LimitableNames {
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

/**
 * Checks the option `limits`, and returns the limits by the name of their permit. Without `names`, every tool and
 * resource is accepted.
 */
export const checkPermitLimits = (limits: PermitLimits = {}, faults: Faults, names?: LimitableNames): Permits => {
  const permits = new Map<string, number>()
  const untypedLimits: unknown = limits
  if (!isRecord(untypedLimits)) {
    faults.add("/limits", "BadShape", mustBe("limits", "an object such as { tools: { search: 2 } }", limits))
    return { permits: undefined, waiting: 0 }
  }
  for (const [name, value] of Object.entries(limits))
    if (!limitNames.has(name))
      faults.add(`/limits${toJsonPointer([name])}`, "BadShape", unknownLimitMessage(name, value, names))
  const { concurrency, waiting = 1_000 } = limits
  if (concurrency !== undefined) {
    faults.checkIntegerOrInfinity("/limits/concurrency", concurrency, 1)
    permits.set(sessionPermit, concurrency)
  }
  for (const [kind, permitNameOf] of [["tool", toolPermit] as const, ["resource", resourcePermit] as const]) {
    const knownNames = names?.[`${kind}s`]
    const limitsByName: unknown = untypedLimits[`${kind}s`] ?? {}
    if (!isRecord(limitsByName)) {
      faults.add(`/limits/${kind}s`, "BadShape", mustBe(`${kind}s`, "an object such as { search: 2 }", limitsByName))
      continue
    }
    for (const [name, value] of Object.entries(limits[`${kind}s`] ?? {})) {
      const pointer = `/limits/${kind}s${toJsonPointer([name])}`
      faults.checkIntegerOrInfinity(pointer, value, 1, name)
      permits.set(permitNameOf(name), value)
      if (knownNames === undefined || knownNames.has(name)) continue
      const alternatives = knownNames.size === 0 ? `there are no ${kind}s` : `expected ${[...knownNames].join(", ")}`
      const listingAdvice = `list ${kind === "tool" ? "it" : "its tool"} in the tools of the session`
      const sessionHint = names?.isSession === true ? `. If it appears later, ${listingAdvice}` : ""
      faults.add(pointer, "BadSetting", `no ${kind} is named ${JSON.stringify(name)}: ${alternatives}${sessionHint}`)
    }
  }
  faults.checkIntegerOrInfinity("/limits/waiting", waiting, 0)
  return { permits: permits.size === 0 ? undefined : permits, waiting }
}

const limitNames: ReadonlySet<string> = new Set(["concurrency", "tools", "resources", "waiting"])

/** Untyped code may write `{ search: 2 }` instead of `{ tools: { search: 2 } }`. */
const unknownLimitMessage = (name: string, value: unknown, names: LimitableNames | undefined): string => {
  const isResource = names?.tools.has(name) !== true && names?.resources?.has(name) === true
  const kind = isResource ? "resource" : "tool"
  const key = /^[\w$]+$/.test(name) ? name : JSON.stringify(name)
  const advice = typeof value === "number" ? `. To limit a ${kind}, write ${kind}s: { ${key}: ${value} }` : ""
  return `unknown limit ${name}: expected concurrency, tools, resources or waiting${advice}`
}
