/**
 * The session may fail a fan-out (one execution of a plan: the request to the model, or its calls) before anything
 * starts.
 */
import * as Effect from "effect/Effect"
import * as End from "../../End.ts"
import type { RunError } from "../options/agent.ts"
import { type AgentRun, type AgentState, endFields } from "./run/runState.ts"

/** A spent budget, and a cancelled or replaced fan-out, end the reply. Any other error fails the run. */
export const endAfterSessionError = (
  run: AgentRun,
  state: AgentState,
  error: RunError
): Effect.Effect<End.End, RunError> => {
  if (error._tag !== "SessionError") return Effect.fail(error)
  const { reason } = error
  const common = endFields(run, state)
  if (reason._tag === "BudgetExceeded")
    return Effect.succeed(new End.BudgetExceeded({ ...common, why: reason.message }))
  if (reason._tag === "Superseded")
    return Effect.succeed(
      new End.Stopped({
        ...common,
        by: { source: reason.by === "cancel" ? "user" : "replan", reason: reason.message }
      })
    )
  return Effect.fail(error)
}
