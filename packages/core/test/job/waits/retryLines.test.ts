import { assert, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { callNextInRetryLine, joinRetryLine, maxMillisInLine } from "../../../src/internal/job/retryLines.ts"

/** Four calls whose pauses end within 250 ms, that of the first call last. */
const makeLine = () => {
  const log = Log.memory()
  const tried: Array<string> = []
  const timers: Array<{ readonly at: number; readonly task: () => void }> = []
  let time = 0
  const now = () => time
  for (const name of ["a", "b", "c", "d"])
    joinRetryLine(log, "pay", {
      dueAt: name === "a" ? 250 : 240,
      leavesLineAt: maxMillisInLine,
      isWaiting: () => true,
      now,
      runAfter: (millis, task) => timers.push({ at: time + millis, task }),
      tryAgain: () => tried.push(name)
    })
  const advanceTo = (end: number): void => {
    while (timers.sort((x, y) => x.at - y.at).some(({ at }) => at <= end)) {
      const { at, task } = timers.shift()!
      time = at
      task()
    }
    time = end
  }
  return { advanceTo, succeed: (tool = "pay") => callNextInRetryLine(log, tool, now), tried }
}

it("lets one call try for each success, and the rest once the service has been silent", () => {
  const { advanceTo, succeed, tried } = makeLine()
  succeed()
  advanceTo(300)
  assert.deepStrictEqual(tried, ["a"])
  succeed()
  advanceTo(310)
  assert.deepStrictEqual(tried, ["a", "b"])
  advanceTo(4_000)
  assert.deepStrictEqual(tried, ["a", "b", "c", "d"])
})

it("delays no call while its service is away, although another tool succeeds", () => {
  const { advanceTo, succeed, tried } = makeLine()
  succeed("mail")
  advanceTo(250)
  assert.sameMembers(tried, ["a", "b", "c", "d"])
})

it("lets no success shorten the pause of a call", () => {
  const { advanceTo, succeed, tried } = makeLine()
  succeed()
  advanceTo(239)
  assert.deepStrictEqual(tried, [])
})
