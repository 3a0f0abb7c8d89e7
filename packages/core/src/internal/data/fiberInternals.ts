/**
 * The only file that touches the private fields of Effect's fibers. Any release of Effect may rename them, so a run
 * checks them before it starts a call.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"

const testedVersions = "~4.2.0"

type AnyFiber = Fiber.Fiber<unknown, unknown>

interface Internals {
  readonly _stack: Array<unknown>
  readonly _observers: ReadonlyArray<unknown> | undefined
  readonly _parent: AnyFiber | undefined
  currentOpCount: number
}

const names: ReadonlyArray<keyof Internals> = ["_stack", "_observers", "_parent", "currentOpCount"]

const open = (fiber: AnyFiber): Internals => fiber as unknown as Internals

/** A step that waits for the result of the steps above it. */
interface Frame {
  readonly "~effect/Effect/identifier"?: string
  readonly "~effect/Effect/args"?: unknown
  readonly "~effect/Effect/successCont"?: unknown
  readonly onExit?: unknown
}

const frameNames: ReadonlyArray<keyof Frame> = ["~effect/Effect/identifier", "~effect/Effect/successCont", "onExit"]

const sampleFrame: object = Effect.onExit(Effect.void, () => Effect.void)

export const checkFiberInternals = (fiber: AnyFiber): void => {
  const missing = names.find((name) => !(name in fiber)) ?? frameNames.find((name) => !(name in sampleFrame))
  if (missing === undefined) return
  throw new Error(
    `the fibers of this version of Effect have no ${missing}, which Toolscope needs. It is tested with effect@${testedVersions}: install that, or update Toolscope`
  )
}

/** The steps that wait for the fiber's current result, outermost first. Changes to the array take effect. */
export const getStack = (fiber: AnyFiber): Array<unknown> => open(fiber)._stack

/**
 * Puts an `Effect.onExit` just inside the outermost uninterruptible region, if only finalizers follow that region. The search
 * begins after the finalizer `start`.
 */
export const insertInRegion = (fiber: AnyFiber, start: unknown, step: Effect.Effect<unknown>): void => {
  const stack = getStack(fiber)
  const frames = stack as ReadonlyArray<Frame>
  let region: number | undefined
  for (let i = frames.findLastIndex(({ onExit }) => onExit === start) + 1; i < frames.length; i++) {
    const frame = frames[i]!
    const kind = frame["~effect/Effect/identifier"]
    if (kind === "SetInterruptible" && frame["~effect/Effect/args"] === true) region = i
    else if (kind !== "OnExit" && frame["~effect/Effect/successCont"] !== undefined) break
  }
  if (region !== undefined) stack.splice(region + 1, 0, step)
}

export const findRoot = (fiber: AnyFiber): AnyFiber => {
  const parent = open(fiber)._parent
  return parent === undefined ? fiber : findRoot(parent)
}

export const countObservers = (fiber: AnyFiber): number => open(fiber)._observers?.length ?? 0

/** The operations since the fiber last yielded. */
export const countOperations = (fiber: AnyFiber): number => open(fiber).currentOpCount

/** Restarts the count of operations after which a fiber yields, as Effect does when it resumes a fiber. */
export const newTimeSlice = (fiber: AnyFiber): void => {
  open(fiber).currentOpCount = 0
}
