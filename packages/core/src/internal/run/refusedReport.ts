import type * as Format from "../../Format.ts"
import type { Json } from "../../Report.ts"

/**
 * Makes the JSON form of a run that was refused before anything started.
 */
export const refusedReport = (runId: string, faults: ReadonlyArray<Format.Fault>): Json => ({
  toolscope: 1,
  runId,
  status: "refused",
  faults,
  calls: [],
  nodes: [],
  drained: true,
  drainMillis: 0,
  budget: {},
  questions: []
})
