/**
 * Code in the style of `pipe` has no `yield*`. Its line is the **origin** of an Effect: the place where the user's code has made it.
 * That needs a stack trace for each Effect, so only the repeat of a failed run watches origins.
 */
import { argumentsKey } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { constVoid } from "effect/Function"
import { withGlobalPatches } from "../sweep/watching.ts"
import { currentCaller } from "./io/caller.ts"
import { findUserLineAbove } from "./lines.ts"

/** Reaches from a constructor through a combinator, `dual` and `pipe`. */
const maxStackFrames = 7

type Listener = (fiber: Fiber.Fiber<unknown, unknown>, line: string) => void

/** Called when a fiber runs an Effect that the user has made. A race needs none, because its stage also knows the code in promises. */
export const OnOrigin: Context.Reference<Listener | undefined> = Context.Reference<Listener | undefined>(
  "@toolscope/testing/OnOrigin",
  { defaultValue: () => undefined }
)

const findListener = (): Listener | undefined => {
  const stage = currentCaller()?.stage
  return stage === undefined ? Fiber.getCurrent()?.getRef(OnOrigin) : (fiber, line) => stage.recordOrigin(fiber, line)
}

/** An Effect stores its arguments when it is made, and reads them when it runs. */
function storeArguments(this: object, value: unknown): void {
  const line = findListener() && findUserLineAbove(storeArguments, maxStackFrames)
  const get = (): unknown => {
    const fiber = Fiber.getCurrent()
    if (fiber !== undefined && line !== undefined) findListener()?.(fiber, line)
    return value
  }
  const field = line === undefined ? { value, writable: true } : { get }
  Reflect.defineProperty(this, argumentsKey, { ...field, configurable: true, enumerable: true })
}

export const watchingOrigins: <A, E, R>(run: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = withGlobalPatches(
  () => {
    const sync = Effect.sync(constVoid)
    const sampleEffects = [
      sync,
      Effect.suspend(() => sync),
      Effect.withFiber(() => sync),
      Effect.flatMap(sync, () => sync),
      Effect.map(sync, constVoid),
      Effect.callback(constVoid)
    ]
    return sampleEffects.map((sample) => {
      const prototype = Reflect.getPrototypeOf(sample)!
      Reflect.defineProperty(prototype, argumentsKey, { set: storeArguments, configurable: true })
      return () => void Reflect.deleteProperty(prototype, argumentsKey)
    })
  }
)
