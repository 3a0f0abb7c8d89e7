/**
 * A cache whose keys are lists of tools. Tools are immutable, and an entry lasts only as long as all of its tools do.
 */
import type { Tool } from "@toolscope/core"

interface Level<A> {
  readonly next: WeakMap<Tool.Any, Level<A>>
  readonly values: Map<string, A>
}

const level = <A>(): Level<A> => ({ next: new WeakMap(), values: new Map() })

/** Returns a function that finds the values of a list, by the variant that they were made for. */
export const byTools = <A>(): ((tools: ReadonlyArray<Tool.Any>) => Map<string, A>) => {
  const root = level<A>()
  return (tools) => tools.reduce((at, tool) => at.next.get(tool) ?? at.next.set(tool, level()).get(tool)!, root).values
}
