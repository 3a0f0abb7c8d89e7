/**
 * Lets `@toolscope/testing` run the job of `runSession` under its own clock and log.
 */
import * as Effect from "effect/Effect"
import { bodyOf } from "../durable/runSession.ts"
import { checkTools, coreTools } from "../run/fanout.ts"
import { provideOwner } from "../run/owner.ts"
import type { RunSessionOptions, SessionContext } from "../run/runTypes.ts"

export const programOf = <A>(
  program: (session: SessionContext) => A | PromiseLike<A>,
  options: { readonly id: string; readonly tools?: RunSessionOptions["tools"] }
): { readonly program: Effect.Effect<A, unknown>; readonly tools: ReturnType<typeof coreTools> } => {
  const { tools = [] } = options
  checkTools("everyFault()", tools)
  const over = () => new Promise<never>(() => {})
  const body = Effect.mapError(
    bodyOf(program, options.id, () => false, over),
    ({ error }) => error
  )
  return { program: provideOwner(body, options), tools: coreTools(tools) }
}
