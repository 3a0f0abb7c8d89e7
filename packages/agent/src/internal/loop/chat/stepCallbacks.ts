/**
 * Gives each reply of a chat its `Steps`, which call the application's callbacks for each turn, if the service has any.
 * The `Scene` shows them and the page to the chat's calls.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { End } from "../../../End.ts"
import { Scene } from "../../model/steps.ts"
import type { AgentRun } from "../run/runState.ts"

export const withStepCallbacks = <E, R>(
  { chatHooks, model }: AgentRun,
  reply: Effect.Effect<End, E, R>
): Effect.Effect<End, E, R> => {
  if (chatHooks?.makeSteps === undefined) return reply
  const { makeSteps, page } = chatHooks
  return Effect.suspend(() => {
    const steps = makeSteps(page)
    model.stepTracker = { steps, flush: page.flush }
    return Effect.provideService(reply, Scene, { page, steps }).pipe(
      Effect.tap(chatHooks.beforeEnd),
      Effect.onExit((exit) => (Exit.isSuccess(exit) ? Effect.void : Effect.sync(() => void steps.end(undefined)))),
      Effect.tap((end) => chatHooks.awaitCallback(steps.end(end)))
    )
  })
}
