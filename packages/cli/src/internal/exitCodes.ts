/**
 * The exit codes of the command.
 */
import type { Report } from "@toolscope/core"
import { stillActingIn } from "@toolscope/core/internal/shared/reports"

/** Signals that end the command, with the exit codes that shells expect: 128 plus the number of the signal. */
export const signals = {
  SIGHUP: 129,
  SIGINT: 130,
  SIGQUIT: 131,
  SIGTERM: 143
} as const

export type Signal = keyof typeof signals

export const exitCodes = {
  succeeded: 0,
  /** The plan failed. */
  failed: 1,
  /** The arguments or the plan are invalid. Nothing was started. */
  refused: 2,
  /** Only unanswered questions remain. */
  suspended: 3,
  /** The plan succeeded, but a call that was left behind may still change something. */
  mayStillAct: 4,
  /** An internal error, or the journal or the output could not be written. */
  internal: 70,
  ...signals
} as const

/** Lists the calls that were left behind and may still change something. */
export const mayStillAct = (report: Report.Json): ReadonlyArray<string> => report.calls.flatMap(stillActingIn)

/** Finds the signal that stopped a stored run. The command records the signal's name as the stop reason. */
const signalIn = ({ calls }: Report.Json): Signal | undefined =>
  (Object.keys(signals) as ReadonlyArray<Signal>).find((signal) =>
    calls.some(({ stoppedBy }) => stoppedBy?.source === "user" && stoppedBy.reason === signal)
  )

/** Chooses the exit code for a report. `signal` is the first signal that arrived. */
export const ofReport = (report: Report.Json, signal: Signal | undefined): number => {
  switch (report.status) {
    case "succeeded":
      return mayStillAct(report).length > 0 ? exitCodes.mayStillAct : exitCodes.succeeded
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
