import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Decision from "../../src/internal/decision/decision.ts"
import * as Effect from "effect/Effect"
import { faultsOf, type Shape } from "../job/crashes/crashes.ts"
import { play, type World } from "../job/everyCrash.ts"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"

useVirtualTime()

const booking: Shape = ["gate", 0, 0]
/** A crash leaves this call in doubt, so it fails at the restart. */
const fragile: Shape = ["atStart", 0, 60]
const fails = (millis: number): Shape => ["fail", millis]
const child = (plan: Shape, before = 0, after = 0): Shape => ["child", before, after, plan]
const doomed = (plan: Shape): Shape => ["atomic", plan, fails(30)]

const cases: Record<string, Shape> = {
  "an inner undo ends before the outer one begins": ["atomic", ["gate", 0, 20], ["atomic", fragile, fragile, fails(1)]],
  "a failed undo prevents the next alternative": ["inTurn", doomed(["broken", 0, 0]), booking],
  "a lost undo is reported": ["atomic", ["atCommit", 0, 20], fails(1)],
  "a lost undo of a child run is reported": doomed(child(["atCommit", 0, 0], 0, 5)),
  "a child run that had closed is undone": doomed(child(booking, 0, 5)),
  "a call that does not run again reports what its child run did": ["all", child(["gate", 0, 20]), fragile],
  "a handler that does not reach its child run again is undone": [
    "inTurn",
    ["all", child(["gate", 0, 20], 20), fragile],
    booking
  ],
  "an atomic is undone if its caller does not run again": ["all", child(doomed(booking)), fragile],
  "an atomic is undone if its caller is stopped on the way to it": [
    "all",
    child(doomed(booking), 20),
    ["all", child(fragile, 5)]
  ],
  "an atomic that does not continue undoes its child runs": [
    "all",
    child(doomed(child(["gate", 0, 5], 0, 5))),
    fragile
  ],
  "a child run that does not continue keeps the changes that no policy discards": [
    "all",
    child(["all", ["keyed", 0, 0], ["probed", 0, 40]], 20),
    fragile
  ],
  "a child run resolves its own doubts": child(doomed(["all", ["probed", 5, 5], ["keyed", 5, 5]]))
}

describe("after a crash at any tick", () => {
  it.each(Object.entries(cases))("%s", async (_, shape) => {
    for (const later of [[], [2], [4]]) assert.deepStrictEqual(await faultsOf(shape, later), [])
  })
})

it("undoes an atomic whose restarted handler was stopped before reaching it, even after a second crash", async () => {
  const shape = cases["an atomic is undone if its caller is stopped on the way to it"]!
  for (let second = 5; second < 16; second++) assert.deepStrictEqual(await faultsOf(shape, [second]), [])
})

it("does not repeat an attempt that had timed out before the crash", async () => {
  const program = ({ act }: World) => {
    const search = Effect.andThen(act("search"), Effect.uninterruptible(Effect.sleep(30)))
    return Fanout.run(Plan.effect(search, Contract.readOnly, { timeout: 10 }))
  }
  const { done, runs } = await play(program, [2])
  assert.deepStrictEqual([done, runs[0]!.report.calls[0]!.outcome], [["search"], "Failed"])
})

it("starts a call that did not fit into the last tick before the crash, although nothing else is running", async () => {
  const program = ({ act }: World) => {
    // the skipped rivals use up all starts of the second tick
    const rivals = Array.from({ length: Decision.startsPerInstant + 1 }, () =>
      Plan.effect(Effect.void, Contract.readOnly)
    )
    const last = Plan.effect(act("last"), Contract.readOnly)
    return Fanout.run(Plan.all([Plan.firstSuccess(rivals), last]), { concurrency: 1 })
  }
  assert.deepStrictEqual((await play(program, [2])).done, ["last"])
})
