/**
 * Sub-agents: zoo tools whose handlers run a plan in a fan-out or in their own session, or ask the surrounding session for something that a
 * handler must not do.
 */
import { Attempt, Fanout, type Plan, PlanDocument, Session, type Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Ledger from "../../Ledger.ts"
import { Broken, toMillis, Time } from "./behaviour.ts"

/**
 * The behaviour of a sub-agent. After a delay, it uses its `plan`, a document in the plan format:
 *
 * - `fanout`: runs the plan, and answers when it has ended
 * - `letsGo`: starts the plan, and answers without waiting
 * - `session`: runs the plan in its own session, replans after 10 ms, and waits for both
 * - `replan`: asks the surrounding session for another fan-out, and dies if that is not refused
 * - `cancel`: asks the surrounding session to stop everything
 * - `atomic`: runs the plan and then the `second` one, in one atomic scope
 * - `regrets`: runs both plans in parallel, the second in a nested scope whose failure it ignores, and then fails the scope
 * - `races`: lets two scopes race, which run the plans in opposite orders
 */
export const AgentScript = Schema.Struct({
  after: Schema.optionalKey(Time),
  does: Schema.Literals(["fanout", "letsGo", "session", "replan", "cancel", "atomic", "regrets", "races"]),
  plan: Schema.Json,
  /** Default: `plan` again. */
  second: Schema.optionalKey(Schema.Json),
  /** Starts the second of two parallel branches in a stored turn. A hostile scheduler starts them in any order, but a replay needs the same one. */
  ordered: Schema.optionalKey(Schema.Boolean),
  /** Fails if the plan fails. Otherwise the agent always answers. */
  strict: Schema.optionalKey(Schema.Boolean),
  /** Ignores a stop. */
  deaf: Schema.optionalKey(Schema.Boolean)
})

export type AgentScript = typeof AgentScript.Type

/** Creates the handler of a sub-agent. `getOuterSession` returns the surrounding session for `replan` and `cancel`. */
export const makeAgentHandler =
  (tools: ReadonlyArray<Tool.Any>, getOuterSession: () => Session.Session | undefined) =>
  (script: AgentScript): Effect.Effect<Schema.Json, Broken> => {
    const body = Effect.gen(function* () {
      const attempt = yield* Attempt.current
      const writeRecord = Ledger.writerFor(attempt)
      writeRecord("began")
      const runScript = Effect.gen(function* () {
        yield* Effect.sleep(toMillis(script.after))
        const first = yield* Effect.orDie(PlanDocument.decode(script.plan, tools))
        const second =
          script.second === undefined ? first : yield* Effect.orDie(PlanDocument.decode(script.second, tools))
        const exit = yield* Effect.exit(
          runPlans(script, first, Fanout.run(second.plan, second.settings), attempt, getOuterSession())
        )
        if (Exit.isSuccess(exit)) return `${attempt.call}#${attempt.attempt}`
        if (Cause.hasDies(exit.cause)) return yield* Effect.die(Cause.squash(exit.cause))
        if (Cause.hasInterruptsOnly(exit.cause)) return yield* Effect.interrupt
        if (script.strict !== true) return `${attempt.call}#${attempt.attempt}`
        return yield* Effect.fail(new Broken({ message: `the plan inside ${attempt.call} did not succeed` }))
      })
      return yield* Effect.onExit(runScript, (exit) =>
        Effect.sync(() => {
          if (Exit.isSuccess(exit)) return writeRecord("ended")
          if (Cause.hasInterruptsOnly(exit.cause)) return writeRecord("aborted")
          const error = Cause.squash(exit.cause)
          writeRecord("ended", { error: error instanceof Error ? error.message : String(error) })
        })
      )
    })
    return script.deaf === true ? Effect.uninterruptible(body) : body
  }

/** Runs the plans as the `does` of the script says. */
const runPlans = (
  { does, ordered }: AgentScript,
  { plan, settings }: { readonly plan: Plan.Plan<unknown, unknown>; readonly settings: PlanDocument.Settings },
  second: Effect.Effect<unknown, unknown>,
  attempt: Attempt.Attempt,
  outerSession: Session.Session | undefined
): Effect.Effect<unknown, unknown> => {
  const first = Fanout.run(plan, settings)
  // a pause is stored, so a replay starts the delayed branch at the same point
  const delayIfOrdered = <A, E>(branch: Effect.Effect<A, E>) =>
    ordered === true ? Effect.andThen(Session.pause(0), branch) : branch
  switch (does) {
    case "fanout":
      return first
    case "atomic":
      return Fanout.atomic(Effect.andThen(first, second))
    case "regrets": {
      const both = Effect.all([first, Effect.ignore(delayIfOrdered(Fanout.atomic(second)))], { concurrency: 2 })
      return Fanout.atomic(Effect.andThen(both, Effect.fail("regret")))
    }
    case "races":
      return Effect.race(
        Fanout.atomic(Effect.andThen(first, second)),
        delayIfOrdered(Fanout.atomic(Effect.andThen(second, first)))
      )
    case "letsGo":
      return Effect.andThen(Effect.forkDetach(Effect.exit(first)), Effect.yieldNow)
    case "session":
      return Effect.scoped(
        Effect.gen(function* () {
          const session = yield* Session.make({ id: `${attempt.runId}${attempt.call}.session` })
          const replaced = yield* Effect.forkChild(Effect.exit(session.fanout(plan, settings)))
          yield* Effect.sleep(10)
          const despite = session.quarantine.list().map(({ id }) => id)
          yield* Effect.exit(session.replan(plan, { ...settings, despite }))
          yield* Fiber.join(replaced)
        })
      )
    case "replan":
      if (outerSession === undefined) return Effect.void
      return Effect.matchEffect(outerSession.replan(plan, settings), {
        onFailure: (error) =>
          error._tag === "SessionError" && (error.reason._tag === "InsideHandler" || error.reason._tag === "Closed")
            ? Effect.void
            : Effect.die(new Error(`a replan inside a handler was refused as ${error._tag}: ${error.message}`)),
        onSuccess: () => Effect.die(new Error("a replan inside a handler was not refused"))
      })
    case "cancel":
      return outerSession === undefined ? Effect.void : outerSession.cancel("a handler asked")
  }
}
