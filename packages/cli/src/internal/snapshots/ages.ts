/**
 * A log derives the rest of a deadline from the ages of its ticks, whereas a snapshot has only that rest. So we find
 * ages that leave each deadline its rest.
 */
import * as Decision from "@toolscope/core/internal/shared/decision"
import type { EventWriter } from "./events.ts"
import { damaged, type Snapshot } from "./format.ts"

const toleranceMillis = 1e-6
const maxRounds = 10_000

/** Returns the age of each tick, in milliseconds. */
export const findAges = ({ eventsByTick, run }: EventWriter, { fanout }: Snapshot): ReadonlyArray<number> => {
  // one wait for each set of deadlines that have run together, after the first tick that has this set
  const waits = [...Map.groupBy(eventsByTick, ({ runningDeadlines }) => runningDeadlines.join()).values()].map(
    ([after]) => ({
      after: after!,
      millis: 0
    })
  )
  const deadlines = [...run.timersByNode.values()].flatMap(({ left: whole, node }) => {
    if (whole === undefined || !Decision.isActive(run.decisionState, node)) return []
    const remainingMillis = fanout.deadlines.find((saved) => saved.node === node)?.left
    if (remainingMillis === undefined) throw damaged(`it does not say how much is left of the deadline of node ${node}`)
    const ownWaits = waits.filter(({ after }) => after.runningDeadlines.includes(node))
    return ownWaits.length === 0 ? [] : [{ usedMillis: Math.max(0, whole - remainingMillis), ownWaits }]
  })
  // Deadlines share waits, so correct each in turn until all fit. That converges, because the real waits are a solution.
  for (let round = 0, worstMillis = Infinity; worstMillis > toleranceMillis && round < maxRounds; round++) {
    worstMillis = 0
    for (const { ownWaits, usedMillis } of deadlines) {
      const missingMillis = ownWaits.reduce((missing, { millis }) => missing - millis, usedMillis)
      for (const wait of ownWaits) wait.millis = Math.max(0, wait.millis + missingMillis / ownWaits.length)
      worstMillis = Math.max(worstMillis, Math.abs(missingMillis))
    }
  }
  const millisAfter = new Map(waits.map(({ after, millis }) => [after, millis]))
  let age = 0
  return eventsByTick.map((tick) => {
    const ageOfTick = age
    age += millisAfter.get(tick) ?? 0
    return ageOfTick
  })
}
