/**
 * Turns a scenario into tools that change a world, and into a program that runs them and returns how its fan-out ended.
 */
import { Attempt, Commit, Contract, Fanout, Plan, Question, Questions, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { omitUndefined } from "../../../src/internal/data/json/json.ts"
import type { Act, Call, Scenario, Shape, Step } from "./scenario.ts"
import type { Place, World } from "./world.ts"

type AnyPlan = Plan.Plan<unknown, unknown>
type Work = Effect.Effect<unknown, unknown>

const retries = { atOnce: Schedule.recurs(1), afterBackoff: 1 }

const sleep = (millis: number) => (millis === 0 ? Effect.void : Effect.sleep(millis))

const inFirstAttempt = (work: Work): Work =>
  Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? work : Effect.void))

const below = (place: Place, name: string | number): Place => ({ ...place, path: `${place.path}_${name}` })

/** The program and tools of one process. They change nothing once it has died. */
export const load = (scenario: Scenario, world: World, isAlive: () => boolean) => {
  const tools: Array<Tool.Any> = []
  const touch = <A>(run: () => A) => Effect.suspend(() => (isAlive() ? Effect.sync(run) : Effect.never))

  const compensateOf =
    ({ undo }: Call, { isRetried }: Place): Contract.Compensate =>
    ({ key }) =>
      Effect.gen(function* () {
        yield* touch(() => world.startUndo(key, isRetried))
        yield* sleep(undo!.millis)
        if (undo!.fails) return yield* Effect.fail("cannot undo")
        yield* touch(() => world.remaining.delete(key))
        // the process may die after the undo has worked, but before the log says so
        return yield* sleep(Math.min(undo!.millis, 2))
      })

  const probeOf =
    ({ probe }: Call): Contract.Probe =>
    ({ key }) =>
      Effect.gen(function* () {
        yield* sleep(1)
        if (probe === "flaky" && (yield* touch(() => world.flakyProbes++ % 2 === 0))) return yield* Effect.fail("down")
        return world.remaining.has(key)
      })

  const contractOf = (call: Call, place: Place): Contract.Contract =>
    call.commit === undefined
      ? Contract.readOnly
      : Contract.make({
          effect: "additive",
          commit: call.commit,
          repeat: call.isKeyed ? "keyed" : "never",
          interruption: call.isDeaf ? "never" : "beforeCommit",
          ...(call.undo && { compensate: call.undo.givenTo === "commit" ? "atCommit" : compensateOf(call, place) }),
          ...(call.probe && { probe: probeOf(call), landsWithin: 10 })
        })

  /** The value of a commit is its path, so the handler can tell whether it has received the right value. */
  const actOf = ({ after, before, fails }: Act, call: Call, place: Place): Work =>
    Effect.gen(function* () {
      const { attempt, idempotencyKey } = yield* Attempt.current
      const request = Effect.fnUntraced(function* (key: string) {
        yield* sleep(before)
        if (fails === "beforeChange" || (fails === "inFirstAttempt" && attempt === 1))
          return yield* Effect.fail("refused")
        yield* touch(() => world.change(key, { ...place, call }))
        yield* sleep(after)
        return fails === "afterChange" ? yield* Effect.fail("connection lost") : place.path
      })
      if (call.commit === "atStart") return yield* request(idempotencyKey)
      const passesUndo = call.undo !== undefined && call.undo.givenTo !== "contract"
      const value = yield* Commit.run(request, passesUndo ? { compensate: compensateOf(call, place) } : {})
      if (value !== place.path) world.faults.push(`the commit at ${place.path} returned ${value}`)
      return value
    })

  const stepOf = (step: Step, call: Call, place: Place): Work => {
    switch (step.kind) {
      case "act":
        return actOf(step, call, place)
      case "parallel": {
        const branches = step.steps.map((branch, i) =>
          Effect.andThen(sleep(i * step.stagger), stepOf(branch, call, below(place, i)))
        )
        return Effect.all(branches, { concurrency: 2 })
      }
      case "sleep":
        return sleep(step.millis)
      case "sleepInFirstAttempt":
        return inFirstAttempt(sleep(step.millis))
      case "ask":
        return Question.ask({ prompt: "Go on?", schema: Schema.String })
      case "fail":
        return Effect.fail("sold out")
      case "failInFirstAttempt":
        return inFirstAttempt(Effect.fail("busy"))
      case "child": {
        const plan = planOf(step.shape, { ...place, isRetried: place.isRetried || call.retry !== undefined })
        const child = Fanout.run(plan, omitUndefined({ drain: step.drain }))
        return step.mayFail ? Effect.ignore(child) : child
      }
    }
  }

  const callOf = (call: Call, place: Place): AnyPlan => {
    const start = touch(() => world.starts++)
    const steps = call.steps.map((step, i) => stepOf(step, call, below(place, i)))
    const tool = Tool.make(place.path, {
      contract: contractOf(call, place),
      failure: Schema.Unknown,
      handler: () => Effect.all([start, ...steps], { discard: true })
    })
    tools.push(tool)
    return Plan.call(tool, {}, omitUndefined({ retry: call.retry && retries[call.retry], timeout: call.timeout }))
  }

  const planOf = (shape: Shape, place: Place): AnyPlan => {
    if (shape.kind === "call") return callOf(shape, place)
    if (shape.kind === "deadline") return Plan.deadline(planOf(shape.shape, place), shape.millis)
    const plans = [planOf(shape.shapes[0], below(place, 0)), planOf(shape.shapes[1], below(place, 1))] as const
    switch (shape.kind) {
      case "all":
        return Plan.all(plans)
      case "atomic":
        return Plan.atomic(Plan.all(plans))
      case "race":
        return Plan.firstSuccess(plans)
      case "inTurn":
        return Plan.firstSuccess(plans, { stagger: "infinity" })
      case "settled":
        return Plan.settled(Plan.all(plans))
      case "advisory":
        return Plan.all([plans[0], Plan.advisory(plans[1], { grace: 6 })])
    }
  }

  const program = Fanout.run(
    planOf(scenario.shape, { path: "root", isRetried: false }),
    omitUndefined(scenario.limits)
  ).pipe(
    Effect.as("succeeded"),
    Effect.catchTag("FanoutError", ({ reason }) => Effect.succeed(reason._tag)),
    Effect.orDie,
    Effect.provide(Questions.suspend)
  )
  return { program, tools }
}
