/**
 * Turns random code into a program, and judges its scopes by the world. `Session.run` gets no tools.
 */
import { Fanout, Plan, Questions, Session, Tool } from "@toolscope/core"
import { orderedStep } from "@toolscope/core/internal/shared/replay"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Subject } from "../programs/play.ts"
import { answering } from "../programs/program.ts"
import type { Booker, Tools } from "../programs/world.ts"
import type { Code, Scenario, Shape } from "./scenario.ts"

type AnyPlan = Plan.Plan<unknown, unknown>

/** `seen` collects what one handler or program has seen, as its variables would. `listed` collects the tools that it calls. */
interface Place extends Booker {
  readonly seen: Array<string>
  readonly listed: Set<Tool.Any>
}

export const subjectOf = ({ code: root, isAnswered }: Scenario): Subject => {
  /** By path: whether a living process has seen the scope succeed. */
  const scopes = new Map<string, boolean>()

  const programOf = (tools: Tools, isAlive: () => boolean) => {
    const planOf = (shape: Shape, at: Place): AnyPlan => {
      const path = `${at.path}/${shape.kind}`
      if (shape.kind === "call") {
        const { after, before, tool } = shape
        at.listed.add(tools[tool])
        return Plan.call(tools[tool], { path: `${at.path}/${tool}`, isRetried: at.isRetried, before, after })
      }
      if ("code" in shape) {
        const retry = shape.kind === "retriedComposite" ? 1 : 0
        const inside = { path, isRetried: at.isRetried || retry > 0, seen: [], listed: new Set<Tool.Any>() }
        const handled = Effect.asVoid(effectOf(shape.code, inside))
        const options = { tools: [...inside.listed], retry, failure: Schema.Literal("no"), handler: () => handled }
        const tool = Tool.composite(path, options)
        at.listed.add(tool)
        return Plan.call(tool)
      }
      const plans = shape.plans.map((plan, i) => planOf(plan, { ...at, path: `${path}${i}` }))
      if (shape.kind === "firstSuccess") return Plan.firstSuccess(plans)
      if (shape.kind === "deadline") return Plan.deadline(Plan.all(plans), shape.millis)
      return shape.kind === "atomic" ? Plan.atomic(Plan.all(plans)) : Plan.all(plans)
    }

    const effectOf = (code: Code, at: Place): Effect.Effect<unknown, any> => {
      const path = `${at.path}/${code.kind}`
      const see = (what: string) => Effect.sync(() => at.seen.push(`${path} ${what}`))
      if (code.kind === "run") return Effect.andThen(Fanout.run(planOf(code.plan, { ...at, path })), see("succeeded"))
      if ("codes" in code) {
        const both = code.codes.map((one, i) => effectOf(one, { ...at, path: `${path}${i}` }))
        if (code.kind === "race") return Effect.raceAll(both)
        return Effect.all(both, { concurrency: code.kind === "parallel" ? 2 : 1 })
      }
      const pause = Session.pause(code.millis)
      const fail = Effect.andThen(pause, Effect.fail("no"))
      if (!("code" in code))
        return { fail, pause, step: orderedStep("wait", Effect.sleep(code.millis), { success: Schema.Void }) }[
          code.kind
        ]
      const inner = effectOf(code.code, { ...at, path })
      if (code.kind === "caught") return Effect.catch(inner, () => see("caught"))
      if (code.kind === "limited") return Effect.raceFirst(inner, fail)
      if (!scopes.has(path)) scopes.set(path, false)
      return Effect.tap(Fanout.atomic(inner), () => Effect.sync(() => isAlive() && scopes.set(path, true)))
    }

    const top = { path: "", isRetried: false, seen: [], listed: new Set<Tool.Any>() }
    const program = Effect.match(effectOf(root, top), {
      onSuccess: () => [...top.seen, "succeeded"],
      onFailure: () => [...top.seen, "failed"]
    })
    return Effect.provide(program, isAnswered ? answering : Questions.suspend)
  }

  return {
    load: (tools, _, isAlive) => ({ program: programOf(tools, isAlive), tools: [] }),
    judge: ({ booked, bookers, faults }) => {
      for (const key of booked)
        for (const [at, hasSucceeded] of scopes)
          if (!hasSucceeded && bookers.get(key)!.path.startsWith(`${at}/`))
            faults.push(`${key} outlives the scope ${at}`)
    }
  }
}
