/** The names of the options, for the check of `unknownOptions.ts`. */

const settings = [
  "drain",
  "undo",
  "concurrency",
  "budget",
  "timeout",
  "approval",
  "authorize",
  "approvalExpires",
  "approveFirst"
]

/** Those of `session.fanout`. */
export const fanoutOptionNames: ReadonlyArray<string> = [...settings, "despite", "stopFor"]

/** Those of any run. `replan` adds `reason`, and a snapshot `resumption`. */
export const runOptionNames: ReadonlyArray<string> = [
  ...fanoutOptionNames,
  "final",
  "limits",
  "runId",
  "signal",
  "reason",
  "resumption"
]

export const callOptionNames: ReadonlyArray<string> = ["timeout", "totalTimeout", "retry", "idempotencyKey"]
