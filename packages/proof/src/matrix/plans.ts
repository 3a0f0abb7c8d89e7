/**
 * Builds the plan of a cell from its shape, the animal, and triggers, which end when the test fires them.
 */
import { Contract, Plan } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Zoo from "@toolscope/testing/Zoo"
import type { Cell } from "./types.ts"
import { type AnyPlan, shapes } from "./shapes.ts"

export type Trigger = Deferred.Deferred<void>

/** Milliseconds after which a trigger ends without being fired: long after every animal has finished. */
const byItself = 20_000

/** Milliseconds that no run reaches. */
const never = 10_000_000

const triggered = (trigger: Trigger, end: Effect.Effect<string, string>): AnyPlan =>
  Plan.effect(
    Effect.andThen(Effect.raceFirst(Deferred.await(trigger), Effect.sleep(byItself)), end),
    Contract.readOnly,
    { name: "trigger", timeout: "1 hour" }
  )

/** Gives the animal a slow undo, so that a stop can come during it. */
const slowly = (animal: Zoo.Animal): Zoo.Animal => {
  const slow = (behaviour: Zoo.Behaviour): Zoo.Behaviour => ({ undo: { after: "5 millis", then: "end" }, ...behaviour })
  const { does } = animal
  const [first, ...rest] = "attempts" in does ? does.attempts : [does]
  return { ...animal, does: "attempts" in does ? { attempts: [slow(first), ...rest.map(slow)] } : slow(first) }
}

/**
 * `at` is the time at which the plan stops the animal, if it does so by a timer. Firing `first` makes the policy stop the animal, and firing
 * `second` stops everything around it.
 */
export const planOf = (
  { animal: name, by, moment, policy }: Cell,
  at: number | undefined,
  first: Trigger,
  second: Trigger
): AnyPlan => {
  const animal = moment === "in undo" ? slowly(Zoo.animals[name]) : Zoo.animals[name]
  const { does, retry, tool } = animal
  const plan = shapes[policy].plan({
    animal: Zoo.call(animal),
    timed: (timeout) => Plan.call(Zoo.tools[tool], does, { timeout, ...(retry === undefined ? {} : { retry }) }),
    answers: triggered(first, Effect.succeed("done")),
    fails: triggered(first, Effect.fail("enough")),
    at: at ?? never
  })
  if (moment !== "in undo" || by !== "plan") return plan
  return Plan.all({ stopper: triggered(second, Effect.fail("enough")), inner: Plan.settled(plan) })
}
