/**
 * A cache whose keys are lists of tools. Tools are immutable, and an entry lasts only as long as all of its tools do.
 */
import type { Tool } from "@toolscope/core"

interface TrieNode<A> {
  readonly next: WeakMap<Tool.Any, TrieNode<A>>
  readonly values: Map<string, A>
}

const makeNode = <A>(): TrieNode<A> => ({ next: new WeakMap(), values: new Map() })

/**
 * Makes a trie with one level per tool. The returned function finds the map in which the values for one list are
 * cached.
 */
export const makeToolListCache = <A>(): ((tools: ReadonlyArray<Tool.Any>) => Map<string, A>) => {
  const root = makeNode<A>()
  return (tools) =>
    tools.reduce((node, tool) => node.next.get(tool) ?? node.next.set(tool, makeNode()).get(tool)!, root).values
}
