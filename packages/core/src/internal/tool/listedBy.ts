/**
 * Remembers which composite tools of this process list a tool.
 *
 * The log stores only names, and two services may each have a tool `create`. So the inbox's worker, if it lacks the composite
 * tool that made a call, needs this evidence that the tool it was given is the one that was called.
 */

const compositeNamesByTool = new WeakMap<object, Set<string>>()

/** Bounds the memory of an application that names a composite tool after each request. Later names are not recorded. */
const maxNamesPerTool = 1_000

export const recordListedTools = (compositeName: string, tools: Iterable<object>): void => {
  for (const tool of tools) {
    const names = compositeNamesByTool.get(tool) ?? new Set()
    if (names.size < maxNamesPerTool) compositeNamesByTool.set(tool, names.add(compositeName))
  }
}

/** Whether a composite tool of this name lists this very object. A copy, such as one behind a guard, does not count. */
export const isListedBy = (compositeName: string, tool: object): boolean =>
  compositeNamesByTool.get(tool)?.has(compositeName) === true
