/**
 * Decides what follows if the session refuses to start a request to the model, or the calls of a turn.
 *
 * If the budget is spent, for example, the agent has not failed: it ends with `BudgetExceeded`, and the application gets
 * the conversation so far.
 */
import * as Effect from "effect/Effect"
import * as End from "../../End.ts"
import type { RunError } from "../options/agent.ts"
import { type AgentRun, type AgentState, endFields } from "./run/runState.ts"

/** A spent budget, and a fan-out that was cancelled or replaced, give an `End`. Any other error fails the run. */
export const endAfterSessionError = (
  run: AgentRun,
  state: AgentState,
  error: RunError
): Effect.Effect<End.End, RunError> => {
  if (error._tag !== "SessionError") return Effect.fail(error)
  const { reason } = error
  const fields = endFields(run, state)
  if (reason._tag === "BudgetExceeded")
    return Effect.succeed(new End.BudgetExceeded({ ...fields, why: reason.message }))
  if (reason._tag === "Superseded") {
    // the application has called `session.cancel` or `session.replan` before our fan-out could start
    const source = reason.by === "cancel" ? "user" : "replan"
    return Effect.succeed(new End.Stopped({ ...fields, by: { source, reason: reason.message } }))
  }
  return Effect.fail(error)
}
