/** Finds the calls of a run that share a rate limit, once the first attempt has to wait: see `run/windows.ts`. */
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import type { CallSpec } from "../../plan/node.ts"
import type { Parking } from "../../run/parked.ts"
import type { Run } from "../../run/runState.ts"
import { guardsOf } from "../../tool/build.ts"
import { listLines } from "../../tool/parking.ts"

interface Group {
  readonly window: number
  readonly calls: Array<number>
  isListed: boolean
}

/** Stands for the limits of a tool whose guards we cannot see. */
const lineOfTool = ({ tool }: CallSpec): string => `tool ${tool.name}`

const findLines = (spec: CallSpec): ReadonlySet<string> => {
  const listed = Result.try(() => guardsOf(spec.tool).flatMap((guard) => listLines(guard as object, spec.params)))
  // a `key` that throws fails its call when that call starts
  const lines = Result.getOrElse(listed, () => [])
  return new Set(lines.length > 0 ? lines : [lineOfTool(spec)])
}

const groupByLine = memoize((run: Run): ReadonlyMap<string, Group> => {
  const groups = new Map<string, Group>()
  for (const spec of run.compiled.calls())
    for (const line of findLines(spec)) {
      if (!groups.has(line)) groups.set(line, { window: groups.size, calls: [], isListed: false })
      groups.get(line)!.calls.push(spec.index)
    }
  return groups
})

/** Names no window if it could never hold a call back. The log gets a number, because a key may be a secret. */
export const findWindow = (run: Run, spec: CallSpec, line: string): Pick<Parking, "window" | "calls"> => {
  const groups = groupByLine(run)
  const group = groups.get(line) ?? groups.get(lineOfTool(spec))
  if (group === undefined || group.calls.length <= run.opening.concurrency) return {}
  const { calls, isListed, window } = group
  group.isListed = true
  return isListed ? { window } : { window, calls }
}
