/**
 * A stopped handler receives its results in any order, so its branches may ask for each other's places.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { ok } from "../../support.ts"
import { play } from "../everyCrash.ts"
import { read } from "../replays.ts"

it("a handler that is stopped during its replay does not diverge", async () => {
  // the stop comes earlier in the second process, and the handler ignores it
  const program = (stops: Array<number>) => () => {
    const run = (name: string, millis: number) => Effect.exit(Fanout.run(Plan.all({ [name]: ok(name, millis) })))
    const branch = (name: string, millis: number) => Effect.andThen(run(name, millis), run(`${name}2`, 100))
    const handler = Effect.delay(Effect.all([branch("fast", 10), branch("slow", 20)], { concurrency: 2 }), 5)
    const contract = Contract.make({ effect: "additive", commit: "marked", interruption: "never" })
    return Effect.as(
      Fanout.run(Plan.quorum(1, [Plan.effect(handler, contract), read(Effect.sleep(stops.shift()!))])),
      "done"
    )
  }
  for (let ticks = 0, hasCrashed = true; hasCrashed; ticks++) {
    const played = await play(program([500, 1]), [ticks])
    assert.strictEqual(played.end, "done", `after ${ticks} ticks`)
    hasCrashed = played.hasCrashed
  }
})
