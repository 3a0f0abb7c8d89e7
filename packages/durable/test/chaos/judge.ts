/**
 * Compares the reports of a session with what the outside world has seen.
 */
import type { Session } from "@toolscope/core"
import type { Entry } from "./vendor.ts"

/** Returns everything that is wrong. */
export const judge = (runs: ReadonlyArray<Session.StoredRun>, ledger: ReadonlyArray<Entry>): ReadonlyArray<string> => {
  const problems: Array<string> = []
  const known = new Set<string>()
  for (const { report, state } of runs) {
    if (state !== "ended") problems.push(`${report.runId} is ${state}`)
    for (const { effects, id, leftBehind, outcome, tool } of report.calls) {
      const call = `${tool} ${report.runId}${id} (${outcome})`
      for (const { error, key, state } of effects) {
        known.add(key)
        const acted = ledger.filter((entry) => entry.op === "act" && entry.key === key).length
        const isUndone = ledger.findLast((entry) => entry.key === key)?.op === "undo"
        // the service recognizes the key of a keyed tool
        if (acted > 1 && tool !== "keyed")
          problems.push(`${call}: ${key} happened ${acted} times: ${JSON.stringify(ledger)}`)
        // what was left behind may be undone after the report
        if (state === "committed" && (acted === 0 || (isUndone && !leftBehind)))
          problems.push(`${call}: ${key} is committed, and is not there`)
        if (state === "compensated" && acted > 0 && !isUndone)
          problems.push(`${call}: ${key} is compensated, and is still there: ${JSON.stringify(ledger)}`)
        if (state === "compensationFailed") problems.push(`${call}: ${key} was not undone: ${error}`)
        if (outcome === "Cancelled" && state !== "compensated") problems.push(`${call}: ${key} is ${state}`)
      }
      if (outcome === "Suspended") problems.push(`${call} has no outcome`)
    }
  }
  for (const { key, op } of ledger) if (op === "act" && !known.has(key)) problems.push(`no report has ${key}`)
  const told = new Map<string, string>()
  for (const { detail, key } of ledger.filter(({ op }) => op === "told")) {
    if ((told.get(key) ?? detail) !== detail)
      problems.push(`fan-out ${key} ended as ${told.get(key)!}, later as ${detail}`)
    told.set(key, detail)
  }
  runs.forEach(({ report: { calls } }, i) => {
    const final = JSON.stringify(calls.map(({ id, outcome }) => [id, outcome]))
    if (told.get(String(i)) !== final)
      problems.push(`the program heard ${told.get(String(i)) ?? "nothing"}, the log has ${final}`)
  })
  return problems
}
