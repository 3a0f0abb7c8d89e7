/**
 * Turns the shape of a scenario into a program. The program returns how each of its own fan-outs ended.
 */
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { type Caller, isPlanner, type Planner, type Policy, type Scenario, type Shape } from "./scenario.ts"
import type { Booker, Tools, World } from "./world.ts"

type AnyPlan = Plan.Plan<unknown, unknown>
export type Program = Effect.Effect<ReadonlyArray<string>>

/** A handler that runs plans changes nothing itself, so it has nothing to undo. */
const caller = { effect: "additive", commit: "marked", compensate: () => Effect.void } as const

const endOf = <A, E extends { readonly _tag: string; readonly reason?: { readonly _tag: string } }>(
  fanout: Effect.Effect<A, E>
): Effect.Effect<string> =>
  Effect.match(fanout, { onSuccess: () => "succeeded", onFailure: (error) => (error.reason ?? error)._tag })

const step = (millis: number) => Session.step("wait", Effect.sleep(millis), { success: Schema.Void })

const policyOf = ({ ids, kind, millis }: Policy, first: AnyPlan, second: AnyPlan): AnyPlan => {
  const plans = { [ids[0]]: first, [ids[1]]: second }
  switch (kind) {
    case "all":
      return Plan.all(plans)
    case "atomic":
      return Plan.atomic(Plan.all(plans))
    case "settled":
      return Plan.settled(Plan.all(plans))
    case "race":
      return Plan.firstSuccess(plans)
    case "inTurn":
      return Plan.firstSuccess(plans, { stagger: "infinity" })
    case "agree":
      return Plan.quorum(2, plans, { agree: () => true })
    case "deadline":
      return Plan.deadline(Plan.all(plans), millis + 12)
  }
}

const callerOf = ({ kind, millis }: Caller, plan: AnyPlan): AnyPlan => {
  const child = Effect.asVoid(Fanout.run(plan))
  switch (kind) {
    case "child":
      return Plan.effect(Effect.andThen(child, Effect.sleep(millis)), Contract.make(caller))
    case "stepThenChild":
      return Plan.effect(Effect.andThen(step(millis), child), Contract.make(caller))
    case "retriedChild":
      return Plan.effect(child, Contract.make({ ...caller, repeat: "keyed" }), { retry: 1 })
  }
}

export const programOf = ({ permits, shape: root }: Scenario, tools: Tools, { faults }: World): Program => {
  const limits = permits === undefined ? {} : { limits: { concurrency: permits } }

  const planOf = (shape: Shape, at: Booker): AnyPlan => {
    switch (shape.kind) {
      case "call": {
        const { after, before, tool } = shape
        return Plan.call(tools[tool], { ...at, path: `${at.path}/${tool}`, before, after })
      }
      case "child":
      case "stepThenChild":
      case "retriedChild": {
        const isRetried = at.isRetried || shape.kind === "retriedChild"
        return callerOf(shape, planOf(shape.plan, { path: `${at.path}/${shape.kind}`, isRetried }))
      }
      default:
        return isPlanner(shape)
          ? Plan.effect(Effect.asVoid(plannerOf(shape, at)), Contract.make(caller))
          : policyOf(shape, ...plansOf(shape, at))
    }
  }

  const plansOf = ({ kind, plans }: Policy | Planner, at: Booker): readonly [AnyPlan, AnyPlan] => [
    planOf(plans[0], { ...at, path: `${at.path}/${kind}0` }),
    planOf(plans[1], { ...at, path: `${at.path}/${kind}1` })
  ]

  const plannerOf = (shape: Planner, at: Booker): Program => {
    const { dollars, kind, millis } = shape
    const [first, second] = plansOf(shape, at)
    const isRoot = shape === root
    const budget = dollars === undefined ? {} : { budget: { costs: { dollars } } }
    if (kind === "sequence")
      return Effect.all([endOf(Fanout.run(first, budget)), Effect.delay(endOf(Fanout.run(second)), millis)])
    if (kind === "parallel")
      return Effect.all([endOf(Fanout.run(first)), Effect.delay(endOf(Fanout.run(second)), millis)], { concurrency: 2 })
    if (kind === "stepInParallel")
      return Effect.all([Effect.andThen(step(millis), endOf(Fanout.run(first))), endOf(Fanout.run(second))], {
        concurrency: 2
      })
    return Effect.gen(function* () {
      const session = yield* Effect.orDie(Session.make({ loop: Infinity, ...budget, ...(isRoot ? limits : {}) }))
      if (kind === "replan") {
        const old = yield* Effect.forkChild(endOf(session.fanout(first)), { startImmediately: true })
        // the log stores the pauses of a program, but not those of a handler
        yield* isRoot ? Effect.sleep(millis + 1) : step(millis + 1)
        const replanned = yield* endOf(session.replan(second))
        return [yield* Fiber.join(old), replanned]
      }
      const ends = yield* Effect.all([endOf(session.fanout(first)), endOf(session.fanout(second))])
      const usage = session.usage()["dollars"]
      if (usage !== undefined && (usage.used > usage.limit || usage.reserved > 0))
        faults.push(`the session at ${at.path}/ ends with the usage ${JSON.stringify(usage)}`)
      return ends
    }).pipe(Effect.scoped)
  }

  const top = { path: "", isRetried: false }
  return isPlanner(root) ? plannerOf(root, top) : Effect.all([endOf(Fanout.run(planOf(root, top), limits))])
}
