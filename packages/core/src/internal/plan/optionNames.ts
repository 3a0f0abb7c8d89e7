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
