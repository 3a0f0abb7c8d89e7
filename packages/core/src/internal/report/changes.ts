/** Lists the writes of an atomic scope. */
import type { Change } from "../../Format.ts"
import { defined } from "../data/json/json.ts"
import type { Run } from "../run/runState.ts"
import { asLatest, type View, viewsInside } from "./inner.ts"

/** No late undo follows in a run that a final call has kept. */
const asKept = (change: Change): Change =>
  change.leftBehind ? { error: "its call was left behind, and may still act", ...change } : change

/** Last first. A final call that was refused has certainly failed, so it has made no write. */
export const listChanges = (runs: ReadonlyArray<Run>): ReadonlyArray<Change> =>
  runs
    .flatMap((run) => {
      const all = run.calls.values().flatMap((call) => changesOf(asLatest(run, call)))
      const made = run.opening.final === undefined ? all : all.filter(({ isRefused }) => !isRefused)
      return run.verdict === "kept" ? made.map((one) => ({ ...one, change: asKept(one.change) })) : made
    })
    .sort((a, b) => b.order - a.order)
    .map(({ change }) => change)

/** Names the tool that made each write, also inside a composite tool. */
const changesOf = (
  view: View
): ReadonlyArray<{ readonly order: number; readonly isRefused: boolean; readonly change: Change }> => {
  const { call, effects, run } = view
  const { history, spec } = call
  if (spec.contract.composite === true) {
    // a retry repeats the calls of the attempt before it, under the same keys
    const byKey = new Map(
      viewsInside(view)
        .flatMap(changesOf)
        .map((one) => [one.change.key, one])
    )
    return [...byKey.values()]
  }
  const of = { runId: run.id, call: spec.id, tool: spec.tool.name, leftBehind: history.unended.size > 0 }
  return effects.flatMap(({ error, isRefused = false, key, order, state }) =>
    state === "absent"
      ? []
      : [
          {
            order,
            isRefused,
            change: { ...of, key, state: state === "running" ? "unknown" : state, ...defined({ error }) }
          }
        ]
  )
}
