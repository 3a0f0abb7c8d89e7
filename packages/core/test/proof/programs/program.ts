/**
 * Turns the shape of a scenario into a program. The program returns how each of its own fan-outs ended.
 */
import { Contract, Fanout, Plan, Question, Questions, Session } from "@toolscope/core"
import { orderedStep } from "@toolscope/core/internal/shared/replay"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import type { Subject } from "./play.ts"
import { type Caller, isCaller, isPlanner, type Planner, type Policy, type Scenario, type Shape } from "./scenario.ts"
import type { Booker, Tools, World } from "./world.ts"

type AnyPlan = Plan.Plan<unknown, unknown>
export type Program = Effect.Effect<ReadonlyArray<string>>

/** A handler that runs plans changes nothing itself, so it has nothing to undo. */
const caller = { effect: "additive", commit: "marked", compensate: () => Effect.void } as const

const endOf = <A, E extends { readonly _tag: string; readonly reason?: { readonly _tag: string } }>(
  fanout: Effect.Effect<A, E>
): Effect.Effect<string> =>
  Effect.match(fanout, { onSuccess: () => "succeeded", onFailure: (error) => (error.reason ?? error)._tag })

const step = (millis: number) => orderedStep("wait", Effect.sleep(millis), { success: Schema.Void })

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

const readers = ["reads", "fails", "flaky"]

const ask = Question.ask({ prompt: "Go on?", schema: Schema.String })

const callerOf = ({ kind, millis }: Caller, plan: AnyPlan): AnyPlan => {
  const child = Effect.asVoid(Fanout.run(plan))
  if (kind === "retriedChild") return Plan.effect(child, Contract.make({ ...caller, repeat: "keyed" }), { retry: 1 })
  const handlers = {
    child: Effect.andThen(child, Effect.sleep(millis)),
    stepThenChild: Effect.andThen(step(millis), child),
    askThenChild: Effect.andThen(ask, child),
    childThenAsk: Effect.andThen(child, ask),
    askBesideChild: Effect.asVoid(both(ask, child)),
    childThenFail: Effect.andThen(child, Effect.fail("no")),
    leftChild: Effect.andThen(Fanout.start(plan), step(millis))
  }
  return Plan.effect(handlers[kind] as Effect.Effect<unknown, unknown>, Contract.make(caller))
}

const both = <A, B, E, F>(first: Effect.Effect<A, E>, second: Effect.Effect<B, F>) =>
  Effect.all([first, second], { concurrency: 2 })

const fork = <A>(effect: Effect.Effect<A>) => Effect.forkChild(effect, { startImmediately: true })

/** Answers with the prompt, as `Play` does between two processes. */
export const answering = Questions.answering(({ id, kind, prompt }, { answer }) =>
  Effect.andThen(Effect.sleep(4), answer(id, kind === "approval" ? true : prompt))
)

const programOf = (scenario: Scenario, tools: Tools, { atomics, faults }: World): Program => {
  const { isAnswered, permits, shape: root } = scenario
  const limits = permits === undefined ? {} : { limits: { concurrency: permits } }

  const planOf = (shape: Shape, at: Booker): AnyPlan => {
    if (shape.kind === "call") {
      const { after, before, tool } = shape
      return Plan.call(tools[tool], { ...at, path: `${at.path}/${tool}`, before, after })
    }
    if (isCaller(shape)) {
      const isRetried = at.isRetried || shape.kind === "retriedChild"
      return callerOf(shape, planOf(shape.plan, { path: `${at.path}/${shape.kind}`, isRetried }))
    }
    if (shape.kind === "atomic" && !at.isRetried) {
      const names = shape.plans.map((plan) => (plan.kind === "call" ? plan.tool : "reads"))
      const children = names.flatMap((tool, i) => (readers.includes(tool) ? [] : `${at.path}/atomic${i}/${tool}`))
      atomics.set(`${at.path}/atomic`, { children, mustFail: names.includes("fails") })
    }
    return isPlanner(shape)
      ? Plan.effect(Effect.asVoid(plannerOf(shape, at)), Contract.make(caller))
      : policyOf(shape, ...plansOf(shape, at))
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
    const run = (plan: AnyPlan, options = {}) => endOf(Fanout.run(plan, options))
    const inSession = <A>(use: (session: Session.Session) => Effect.Effect<A>) =>
      Effect.scoped(
        Effect.flatMap(Effect.orDie(Session.make({ loop: Infinity, ...budget, ...(isRoot ? limits : {}) })), use)
      )
    switch (kind) {
      case "sequence":
        return Effect.all([run(first, budget), Effect.delay(run(second), millis)])
      case "parallel":
        return both(run(first), Effect.delay(run(second), millis))
      case "stepInParallel":
        return both(Effect.andThen(step(millis), run(first, budget)), run(second))
      case "raceOfRuns":
        return Effect.as(Effect.race(run(first), run(second)), ["raced"])
      case "background":
      case "earlyValue":
        return Effect.gen(function* () {
          const handle = yield* Fanout.start(first)
          const early = kind === "earlyValue" ? [yield* endOf(handle.value)] : []
          return [...early, yield* run(second), yield* endOf(handle.result)]
        }).pipe(
          Effect.scoped,
          Effect.orElseSucceed(() => ["refused"])
        )
      case "twoSessions": {
        const alone = (plan: AnyPlan) => inSession((session) => endOf(session.fanout(plan)))
        return both(Effect.andThen(step(millis), alone(first)), alone(second))
      }
      case "parts":
        return inSession((session) =>
          Effect.forEach([first, second], (plan) =>
            session.once(Effect.andThen(step(millis), endOf(session.fanout(plan))), { success: Schema.String })
          )
        )
      case "session":
        return inSession((session) =>
          Effect.map(Effect.all([endOf(session.fanout(first)), endOf(session.fanout(second))]), (ends) => {
            const usage = session.usage()["dollars"]
            if (usage !== undefined && (usage.used > usage.limit || usage.reserved > 0))
              faults.push(`the session at ${at.path}/ ends with the usage ${JSON.stringify(usage)}`)
            return ends
          })
        )
    }
    // the remaining kinds interrupt the first plan
    return inSession((session) =>
      Effect.gen(function* () {
        const forked = [yield* fork(endOf(session.fanout(first)))]
        // the log stores the pauses of a program, but not those of a handler
        yield* isRoot ? Effect.sleep(millis + 1) : step(millis + 1)
        if (kind === "leftSession") return ["left"]
        if (kind === "cancel") yield* session.cancel()
        if (kind === "twoReplans") {
          forked.push(yield* fork(endOf(session.replan(Plan.effect(Effect.sleep(2), Contract.readOnly)))))
          yield* step(3)
        }
        const last = yield* endOf(kind === "cancel" ? session.fanout(second) : session.replan(second))
        return [...(yield* Fiber.joinAll(forked)), last]
      })
    )
  }

  const top = { path: "", isRetried: false }
  const program = isPlanner(root) ? plannerOf(root, top) : Effect.all([endOf(Fanout.run(planOf(root, top), limits))])
  // otherwise a fan-out in the background would wait for its answers
  return Effect.provide(program, isAnswered ? answering : Questions.suspend)
}

export const subjectOf = (scenario: Scenario): Subject => ({
  load: (tools, world) => ({ program: programOf(scenario, tools, world), tools: Object.values(tools) }),
  judge: ({ booked, faults }, value) => {
    if (scenario.shape.kind === "atomic" && value[0] !== "succeeded")
      for (const key of booked) faults.push(`${key} outlives its atomic`)
  }
})
