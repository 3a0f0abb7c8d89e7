/**
 * A report says whether everything had ended when its run closed. A replay and a reader of the log must say the same.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Report, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { play } from "../everyCrash.ts"
import { read, runOnce } from "../replays.ts"

const options = { drain: 100, undo: 100 }
/** Ignores every interruption for one second. */
const stubborn = Effect.uninterruptible(Effect.sleep(1_000))
const call = Plan.effect(stubborn, Contract.readOnly, { timeout: 10 })
const undone = Plan.effect(Effect.void, Contract.make({ effect: "additive", compensate: () => stubborn }))

const strays: Record<string, Plan.Plan<unknown, unknown>> = {
  "a call": call,
  "a call of a child run": read(Effect.ignore(Fanout.run(call, options))),
  "an undo": Plan.atomic(Plan.all([undone, read(Effect.delay(Effect.fail("no"), 10))]))
}

for (const [name, stray] of Object.entries(strays))
  for (const drained of [true, false])
    it.effect(`${name} is left behind, and ends ${drained ? "before" : "after"} its run closes`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const plan = Plan.all([Plan.settled(stray), read(Effect.sleep(drained ? 2_000 : 0))])
        const program = Effect.flatMap(Fanout.start(plan, options), ({ report }) => report).pipe(
          Effect.scoped,
          Effect.map(Report.toJson),
          Effect.tap(Effect.sleep(3_000))
        )
        const first = (yield* runOnce(program, log)) as Report.Json
        assert.strictEqual(first.drained, drained)
        assert.deepStrictEqual((yield* Session.runs(log, "s"))[0]?.report, first)
        assert.deepStrictEqual(yield* runOnce(program, log), first)
      })
    )

for (const [name, stray] of Object.entries(strays))
  it(`${name} is left behind, and ends with its process before its run closes`, async () => {
    const plan = Plan.all([Plan.settled(stray), read(Effect.sleep(2_000))])
    for (let ticks = 0; ticks < 12; ticks++) {
      const { runs } = await play(() => Fanout.run(plan, options), [ticks])
      assert.isTrue(runs[0]!.report.drained, `after ${ticks} ticks`)
    }
  })
