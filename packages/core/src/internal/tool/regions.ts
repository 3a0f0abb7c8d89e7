/**
 * Keeps the value of a handler that is uninterruptible, when a stop comes before it returns.
 *
 * When an interrupted fiber leaves an uninterruptible region, Effect drops the value of the region. If the region is the whole handler, that value
 * is the result of the call. Effect offers no way to read it, so we put one more step into the stack of the fiber, inside the region. The handler
 * is interrupted as before.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { insertInUninterruptibleRegion } from "../data/effectPrivate.ts"

/**
 * A finalizer that only marks, in the fiber's stack, where the handler begins behind a guard. The guard's own steps do
 * not change the result.
 */
const handlerMarker = (): Effect.Effect<void> => Effect.void
export const markHandlerStart = <A, E, R>(handler: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onExit(handler, handlerMarker)

/** Calls `onValue` with the value of the outermost uninterruptible region, if only finalizers follow it. Call this before the interruption. */
export const captureUninterruptibleValue = (
  fiber: Fiber.Fiber<unknown, unknown>,
  onValue: (exit: Exit.Exit<unknown>) => void
): void => {
  const captureStep = Effect.onExit(Effect.void, (exit: Exit.Exit<unknown>) => {
    if (exit._tag === "Success") onValue(exit)
    return Effect.void
  })
  insertInUninterruptibleRegion(fiber, handlerMarker, captureStep)
}
