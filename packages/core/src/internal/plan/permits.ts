/** Checks the permits of runs and sessions. Permits limit how many attempts run at the same time. */
import { fromPath, isRecord } from "../data/json/json.ts"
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
