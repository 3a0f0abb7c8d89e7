/**
 * The exit code of a report. Apart from `exitCodes.ts`, which `--help` loads without the core.
 */
import type { Report } from "@toolscope/core"
import { listCallsThatMayStillAct } from "@toolscope/core/internal/shared/reports"
import { exitCodes, type Signal, signals } from "./exitCodes.ts"

/** Lists the calls that were left behind and may still change something. */
export const mayStillAct = (report: Report.Json): ReadonlyArray<string> =>
  report.calls.flatMap(listCallsThatMayStillAct)

/** A server that does not tell the end of a write may well have stopped it, so a script must not fail for that. */
const stillRuns = ({ calls }: Report.Json): boolean =>
  calls.some((call) => call.endUnseen !== true && listCallsThatMayStillAct(call).length > 0)

/** Names the writes that the exit code is silent about. */
export const unseenEndLines = ({ calls }: Report.Json): ReadonlyArray<string> =>
  calls
    .filter(({ endUnseen }) => endUnseen === true)
    .map(({ id, tool }) => `toolscope: left behind: ${id} (${tool}) was stopped, but its server may still carry it out`)

/** Finds the signal that stopped a stored run. The command records the signal's name as the stop reason. */
const signalIn = ({ calls }: Report.Json): Signal | undefined =>
  (Object.keys(signals) as ReadonlyArray<Signal>).find((signal) =>
    calls.some(({ stoppedBy }) => stoppedBy?.source === "user" && stoppedBy.reason === signal)
  )

/** Chooses the exit code for a report. `signal` is the first signal that arrived. */
export const ofReport = (report: Report.Json, signal: Signal | undefined): number => {
  switch (report.status) {
    case "succeeded":
      return stillRuns(report) ? exitCodes.mayStillAct : exitCodes.succeeded
    case "refused":
      return exitCodes.refused
    case "suspended":
      return exitCodes.suspended
    case "interrupted":
      return exitCodes[signal ?? signalIn(report) ?? "SIGINT"]
    default:
      return exitCodes.failed
  }
}
