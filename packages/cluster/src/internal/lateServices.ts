/** Builds the option `services` only once the job has opened its session, so that a crash in that build counts against the job. */
import * as Journal from "@toolscope/core/Journal"
import type * as Cause from "effect/Cause"
import * as Entity from "effect/cluster/Entity"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { Scope } from "effect/Scope"
import { ParentSpan } from "effect/Tracer"

const omitRunnersOwn = Context.omit(Scope, ParentSpan, Entity.CurrentAddress, Journal.Current)

export interface LateServices {
  readonly await: Effect.Effect<Context.Context<never>>
  readonly findDefect: () => Cause.Cause<never> | undefined
}

/** The build has a fiber of its own, so it sees nothing of its job, and every execution of this run gets the same services. */
export const buildWhenAwaited = Effect.fnUntraced(function* (
  build: Effect.Effect<Context.Context<never>, never, Scope>
): Effect.fn.Return<LateServices, never, Scope> {
  const isAwaited = yield* Latch.make()
  const fiber = yield* Effect.forkScoped(Effect.andThen(isAwaited.await, build))
  return {
    await: Effect.andThen(isAwaited.open, Effect.map(Fiber.join(fiber), omitRunnersOwn)),
    findDefect: () => {
      const exit = fiber.pollUnsafe()
      return exit !== undefined && Exit.isFailure(exit) ? exit.cause : undefined
    }
  }
})
