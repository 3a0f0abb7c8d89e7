/**
 * Keeps the value of a handler that is uninterruptible, when a stop comes before its answer.
 *
 * When an interrupted fiber leaves an uninterruptible region, Effect drops the value of the region. If the region is the whole handler, that value
 * is the answer of the call. Effect offers no way to read it, so we put one more step into the stack of the fiber, inside the region. The handler
 * is interrupted as before. If another version of Effect has other frames, nothing is added and only the value is lost; `test/silence.test.ts` then
 * fails.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { getStack } from "../data/fiberInternals.ts"

/** A step that waits for the result of the steps above it. */
interface Frame {
  readonly "~effect/Effect/identifier"?: string
  readonly "~effect/Effect/args"?: unknown
  readonly "~effect/Effect/successCont"?: unknown
  readonly onExit?: unknown
}

/** Marks where the handler begins behind a guard, whose own steps do not change the answer. */
const isHandler = (): Effect.Effect<void> => Effect.void
export const asHandler = <A, E, R>(handler: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onExit(handler, isHandler)

const isStep = (effect: object): boolean =>
  typeof (effect as Frame)["~effect/Effect/successCont"] === "function" && (effect as Frame).onExit !== undefined

/** Calls `keep` with the value of the outermost uninterruptible region, if only finalizers follow it. Call this before the interruption. */
export const keepValue = (fiber: Fiber.Fiber<unknown, unknown>, keep: (exit: Exit.Exit<unknown>) => void): void => {
  const stack = getStack(fiber)
  const frames = stack as ReadonlyArray<Frame>
  let region: number | undefined
  for (let i = frames.findLastIndex(({ onExit }) => onExit === isHandler) + 1; i < frames.length; i++) {
    const frame = frames[i]!
    const kind = frame["~effect/Effect/identifier"]
    if (kind === "SetInterruptible" && frame["~effect/Effect/args"] === true) region = i
    else if (kind !== "OnExit" && frame["~effect/Effect/successCont"] !== undefined) break
  }
  if (region === undefined) return
  const seen = Effect.onExit(Effect.void, (exit: Exit.Exit<unknown>) => {
    if (exit._tag === "Success") keep(exit)
    return Effect.void
  })
  if (isStep(seen)) stack.splice(region + 1, 0, seen)
}
