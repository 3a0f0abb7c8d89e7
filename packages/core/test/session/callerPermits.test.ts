/**
 * A handler gives its permit away while its child run works. It must not suffer for that.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { callOf, hangs, no, ok, outcomes, reading, reportOf } from "../support.ts"

const limits = { concurrency: 1 }
const agent = (plan: Plan.Plan<unknown, unknown>, options: Plan.CallOptions<unknown> = {}, after = 0) =>
  Plan.effect(Effect.andThen(Fanout.run(plan), Effect.sleep(after)), reading, options)

describe("the timeout of a caller", () => {
  const timeout = 200
  for (const busy of [190, 390, 500])
    it.effect(`does not count ${busy} ms in which another call has the permit`, () =>
      Effect.gen(function* () {
        const nested = agent(agent(ok(1, 10), { timeout }, 50), { timeout }, 50)
        const plan = Plan.all({ one: agent(ok(1, 10), { timeout }, 50), nested, a: ok(1, busy), b: ok(1, busy) })
        const report = yield* reportOf(plan, { limits })
        assert.strictEqual(report.status, "succeeded", JSON.stringify(outcomes(report)))
      })
    )

  it.effect("elapses if a call of its child run hangs while another waits for that call's permit", () =>
    Effect.gen(function* () {
      const report = yield* reportOf(agent(Plan.all([hangs(), ok(1)]), { timeout }), { limits })
      assert.strictEqual(callOf(report, "/").stoppedBy?.source, "timeout")
      assert.strictEqual(callOf(report, "/").settledAt, timeout)
    })
  )

  it.effect("counts the wait for permits if it is a totalTimeout", () =>
    Effect.gen(function* () {
      const plan = Plan.all({ agent: Plan.settled(agent(ok(1, 10), { totalTimeout: timeout })), busy: ok(1, 500) })
      assert.strictEqual(callOf(yield* reportOf(plan, { limits }), "/agent").settledAt, timeout)
    })
  )
})

it.effect("an essential caller gets its permit back before an advisory call starts", () =>
  Effect.gen(function* () {
    const plan = Plan.all({ agent: agent(ok(1, 50)), extra: Plan.advisory(ok(1, 1_000), { grace: 0 }) })
    assert.strictEqual(callOf(yield* reportOf(plan, { limits }), "/agent").settledAt, 50)
  })
)

describe("a caller that waits for its permit, and begins another child run,", () => {
  /** The first child run ends at 10 ms, and the rival keeps the permit until 100 ms. Returns when each result came. */
  const timesOf = Effect.fn(function* (second: Plan.Plan<unknown>) {
    const timed = (plan: Plan.Plan<unknown>) => Effect.andThen(Fanout.run(plan), Clock.currentTimeMillis)
    const go = yield* Deferred.make<void>()
    const both = Effect.all([timed(ok(1, 10)), Effect.andThen(Deferred.await(go), timed(second))], { concurrency: 2 })
    const contract = Contract.make({ effect: "mutating", resource: "file" })
    const plan = Plan.all({
      caller: Plan.effect(both, contract),
      rival: ok(1, 100, contract),
      // starts in a tick, so the second child run begins in that tick
      trigger: Plan.firstSuccess([no("later", 20), Plan.effect(Deferred.succeed(go, undefined), reading)], {
        stagger: "infinity"
      })
    })
    return ((yield* reportOf(plan)).value as { readonly caller: unknown }).caller
  })

  it.effect("continues while that run is open, because it needs no permit then", () =>
    Effect.map(timesOf(ok(1, 10)), (times) => assert.deepStrictEqual(times, [20, 100]))
  )

  it.effect("waits for the permit again if that run ends at once", () =>
    Effect.map(timesOf(ok(1)), (times) => assert.strictEqual((times as Array<number>)[1], 100))
  )
})
