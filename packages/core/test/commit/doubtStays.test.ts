/**
 * An effect stays in doubt even if a probe finds nothing after its repetition. The policies must treat it as the report does.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { withoutLateRequests } from "../lateRequests.ts"

/** Fails twice. Its probe fails the first time, and finds nothing the second time. */
const inDoubt = (more: { readonly compensate?: Contract.Compensate } = {}) => {
  let probes = 0
  const probe = () => (probes++ === 0 ? Effect.fail("unreachable") : Effect.succeed(false))
  const contract = Contract.make({ effect: "additive", repeat: "keyed", probe, ...more })
  return Plan.effect(Effect.fail("no"), contract, { retry: Schedule.recurs(1) })
}

const statesOf = (plan: Plan.Plan<unknown, unknown>) =>
  Effect.match(Fanout.run(plan), {
    onSuccess: () => "succeeded",
    onFailure: (error) =>
      error._tag === "FanoutError" ? error.report.calls[0]!.effects.map(({ state }) => state).join() : error._tag
  })

it.effect("an atomic undoes an effect that an earlier attempt left in doubt", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* statesOf(Plan.atomic(inDoubt({ compensate: () => Effect.void }))), "compensated")
  }).pipe(withoutLateRequests)
)

it.effect("no fallback follows an effect that an earlier attempt left in doubt", () =>
  Effect.gen(function* () {
    const fallback = Plan.effect(Effect.void, Contract.readOnly)
    assert.strictEqual(yield* statesOf(Plan.firstSuccess([inDoubt(), fallback], { stagger: Infinity })), "unknown")
  }).pipe(withoutLateRequests)
)
