/**
 * Lists the writes of an atomic scope.
 */
import type { Change } from "../../Format.ts"
import { omitUndefined } from "../data/json/json.ts"
import type { Run } from "../run/runState.ts"
import { viewAsLatest, type CallView, viewsInside } from "./inner.ts"

/**
 * In a run that a final call has kept, no late undo follows. So the write of a call that was left behind gets an error
 * that says so.
 */
const warnIfLeftBehind = (change: Change): Change =>
  change.leftBehind ? { error: "its call was left behind, and may still act", ...change } : change

/**
 * Lists the writes of these runs, the last first. A final call that was refused has certainly failed, so it has made no
 * write.
 */
export const listChanges = (runs: ReadonlyArray<Run>): ReadonlyArray<Change> =>
  runs
    .flatMap((run) => {
      const allWrites = run.calls.values().flatMap((call) => changesOf(viewAsLatest(run, call)))
      const madeWrites = run.opening.final === undefined ? allWrites : allWrites.filter(({ isRefused }) => !isRefused)
      return run.scopeVerdict === "kept"
        ? madeWrites.map((write) => ({ ...write, change: warnIfLeftBehind(write.change) }))
        : madeWrites
    })
    .sort((a, b) => b.order - a.order)
    .map(({ change }) => change)

/** Names the tool that made each write, also inside a composite tool. */
const changesOf = (
  view: CallView
): ReadonlyArray<{ readonly order: number; readonly isRefused: boolean; readonly change: Change }> => {
  const { call, effects, run } = view
  const { history, spec } = call
  if (spec.contract.composite === true) {
    // Keep one write for each key, because a retry repeats the calls of the attempt before it under the same keys.
    const byKey = new Map(
      viewsInside(view)
        .flatMap(changesOf)
        .map((write) => [write.change.key, write])
    )
    return [...byKey.values()]
  }
  const callFields = {
    runId: run.id,
    call: spec.id,
    tool: spec.tool.name,
    leftBehind: history.unendedAttempts.size > 0
  }
  return effects.flatMap(({ error, isRefused = false, key, order, state }) =>
    state === "absent"
      ? []
      : [
          {
            order,
            isRefused,
            change: { ...callFields, key, state: state === "running" ? "unknown" : state, ...omitUndefined({ error }) }
          }
        ]
  )
}
