/** The tools of `@toolscope/agent` that the core treats in a special way. A guarded copy keeps the role. */

export const roleKey: unique symbol = Symbol.for("@toolscope/core/Tool/role")

/**
 * - `builtIn`: an agent calls it for itself, and it only reads. No tool made of tools has to list it.
 * - `model`: built in too, and its failure is an outage (`program/outage.ts`).
 */
export type Role = "builtIn" | "model"

export const withRole = <T extends object>(tool: T, role: Role): T => Object.assign(tool, { [roleKey]: role })

export const roleOf = (tool: object): Role | undefined => (tool as { readonly [roleKey]?: Role })[roleKey]

/** The agents that a handler may run as its own code. Whoever lists one of them also lists its tools. */
export const runInPlace: WeakSet<object> = new WeakSet()

const startsKey: unique symbol = Symbol.for("@toolscope/core/Tool/starts")

/** Marks a tool that only starts a call of another one in the background. */
export const asStarter = <T extends object>(starter: T, started: object): T =>
  Object.assign(starter, { [startsKey]: started })

/** The tool that does the work of a call. */
export const standsFor = <T extends object>(tool: T): T => (tool as { readonly [startsKey]?: T })[startsKey] ?? tool
