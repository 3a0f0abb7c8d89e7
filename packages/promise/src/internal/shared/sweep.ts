/**
 * Lets `@toolscope/testing` run the job of `runSession` under its own clock and log.
 */
import * as Effect from "effect/Effect"
import { makeJobBody } from "../durable/runSession.ts"
import { checkTools, coreTools } from "../run/fanout.ts"
import { provideTopLevelServices } from "../run/topLevel.ts"
import type { RunSessionOptions, SessionContext } from "../run/runTypes.ts"

export { coreSignalOf } from "../durable/signalParts.ts"

export const makeSweepJob = <A>(
  job: (session: SessionContext) => A | PromiseLike<A>,
  options: { readonly id: string; readonly tools?: RunSessionOptions["tools"] }
): { readonly program: Effect.Effect<A, unknown>; readonly tools: ReturnType<typeof coreTools> } => {
  const { tools = [] } = options
  checkTools("everyFault()", tools)
  const neverSettles = () => new Promise<never>(() => {})
  const body = Effect.mapError(
    makeJobBody(job, options.id, () => false, neverSettles),
    ({ error }) => error
  )
  return { program: provideTopLevelServices(body, options), tools: coreTools(tools) }
}
