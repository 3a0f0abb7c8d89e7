/**
 * Follows the child runs of a turn in the journal, and finds the call of the model to which each of their calls belongs.
 */
import type { Journal, Tool } from "@toolscope/core"
import type * as Schema from "effect/Schema"

/** A call inside a call of the model. */
export interface InnerCall {
  /** The path of the turn's call that contains this one. */
  readonly outer: string
  /** Absent unless a composite tool lists it. Steps and pauses are not listed. */
  readonly tool: Tool.Any | undefined
}

interface ChildRun {
  readonly outer: string
  /** The tools that its handler may call. */
  readonly listed: ReadonlyArray<Tool.Any>
  /** The names of its tools, by path. */
  readonly names: ReadonlyMap<string, string>
}

type RunStartEvent = Extract<Journal.Event, { readonly type: "fanout.opened" | "fanout.resumed" }>

export class ChildRuns {
  private readonly runs = new Map<string, ChildRun>()
  private readonly tools: ReadonlyMap<string, Tool.Any>

  /** `tools` are those of the turn, by path. */
  constructor(tools: ReadonlyMap<string, Tool.Any>) {
    this.tools = tools
  }

  add(event: RunStartEvent): void {
    // `inside` names the run and the call whose handler has started this run.
    const { inside, run } = event
    if (inside === undefined) return
    const parent = this.runs.get(inside.run)
    const caller = parent === undefined ? this.tools.get(inside.call) : this.find(inside.run, inside.call)?.tool
    // A caller that is no listed tool, such as a step, runs the code of its own caller, and so may call the same tools.
    const callableTools = caller === undefined ? parent?.listed : caller.tools
    const names = new Map(
      event.type === "fanout.opened" ? listToolsByPath(event.plan, inside.call) : Object.entries(event.tools ?? {})
    )
    this.runs.set(run, { outer: parent?.outer ?? inside.call, listed: callableTools ?? [], names })
  }

  /** Returns `undefined` if the run is not a child run of this turn. */
  find(run: string, call: string): InnerCall | undefined {
    const child = this.runs.get(run)
    const name = child?.names.get(call)
    return child && { outer: child.outer, tool: child.listed.find((tool) => tool.name === name) }
  }

  /** The name of the tool of any call in a child run. */
  nameOf(run: string, call: string): string | undefined {
    return this.runs.get(run)?.names.get(call)
  }
}

/** The paths and tools of a stored plan. Does not recurse, because plans that are built in code may have any depth. */
const listToolsByPath = (plan: Schema.Json, root: string): ReadonlyArray<readonly [path: string, tool: string]> => {
  const names: Array<readonly [string, string]> = []
  const pending: Array<readonly [node: unknown, path: string]> = [[plan, root]]
  for (const [node, path] of pending) {
    if (typeof node !== "object" || node === null) continue
    if ("call" in node) names.push([path, String(node.call)])
    else if (!Array.isArray(node)) for (const nested of Object.values(node)) pending.push([nested, path])
    else for (const child of node) pending.push([child, `${path === "/" ? "" : path}/${String(child.id)}`])
  }
  return names
}
