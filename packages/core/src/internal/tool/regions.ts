/**
 * Keeps the value of a handler that is uninterruptible, when a stop comes before its answer.
 *
 * When an interrupted fiber leaves an uninterruptible region, Effect drops the value of the region. If the region is the whole handler, that value
 * is the answer of the call. Effect offers no way to read it, so we put one more step into the stack of the fiber, inside the region. The handler
 * is interrupted as before.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { insertInRegion } from "../data/effectPrivate.ts"

/** Marks where the handler begins behind a guard, whose own steps do not change the answer. */
const isHandler = (): Effect.Effect<void> => Effect.void
export const asHandler = <A, E, R>(handler: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onExit(handler, isHandler)

/** Calls `keep` with the value of the outermost uninterruptible region, if only finalizers follow it. Call this before the interruption. */
export const keepValue = (fiber: Fiber.Fiber<unknown, unknown>, keep: (exit: Exit.Exit<unknown>) => void): void => {
  const seen = Effect.onExit(Effect.void, (exit: Exit.Exit<unknown>) => {
    if (exit._tag === "Success") keep(exit)
    return Effect.void
  })
  insertInRegion(fiber, isHandler, seen)
}
