/**
 * Explains an invariant that has failed after `Program.stop` or a 403. Either the code is wrong, or the invariant expects
 * every job to finish, so each hint names both. Pure.
 */
import type { Fault } from "./faults.ts"
import type { Trial } from "./trial.ts"

const stopHint =
  "the sweep has called Program.stop, as a user or an operator may. A stopped job fails as Stopped, and undoes only its open atomic scopes. If this world is right for a stopped job, let the invariant accept it: its third argument has isStopped."

const refusalHint =
  'the sweep has refused a request for good, as a service does after a key was revoked. If this world is right for a job that cannot finish, let the invariant accept it: its third argument has a fault that begins with "403".'

const undoneByRefusalHint =
  "the 403 has failed an atomic scope, which is now undone for good. To wait for an operator instead, let unknown errors die inside the scope: Fanout.atomic(Effect.orDie(work))."

const explainSlowWrite = ({ mode, point }: Fault, undoLabels: ReadonlyArray<string>): ReadonlyArray<string> => {
  const undo = `the undo of ${point.label}`
  const hasUndoRun = undoLabels.includes(undo)
  if (mode === "Program.stop after slow" || mode === "Program.stop before late")
    return hasUndoRun
      ? [`${undo} ran before the answer had come, so its value was None. Does it still find and undo the write?`]
      : [`${point.label} had acted, and nothing undid it. Does it need a compensate, and Fanout.atomic around it?`]
  if (mode === "Program.stop before slow" && hasUndoRun)
    return [`${undo} ran with the value None, although the write had never acted. Is it harmless then?`]
  return []
}

export const explainProgramFaults = (trial: Trial): ReadonlyArray<string> => {
  const { events, finding, injectedFaults } = trial
  if (finding?._tag !== "InvariantFailed") return []
  const undoLabels = events.flatMap((event) =>
    event._tag === "began" && event.site.kind === "undo" ? event.label : []
  )
  if (trial.hasProgramStop) {
    const slowWriteHints = injectedFaults.flatMap((fault) => explainSlowWrite(fault, undoLabels))
    const undoHints = [...new Set(undoLabels)].map(
      (undo) => `${undo} ran after the stop. Does it undo its whole write?`
    )
    return [...(slowWriteHints.length > 0 ? slowWriteHints : undoHints), stopHint]
  }
  const refusal = injectedFaults.find(({ mode }) => mode === "403 for")
  if (refusal === undefined) return []
  const hasUndoneScope = undoLabels.length > 0 && !refusal.point.isRecovery
  return hasUndoneScope ? [undoneByRefusalHint, refusalHint] : [refusalHint]
}
