/**
 * The only file that touches the private fields of Effect's fibers. Any release of Effect may rename them, so a run
 * checks them before it starts a call.
 */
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

export const checkFiberInternals = (fiber: AnyFiber): void => {
  for (const name of names) {
    if (name in fiber) continue
    throw new Error(
      `the fibers of this version of Effect have no ${name}, which Toolscope needs. It is tested with effect@${testedVersions}: install that, or update Toolscope`
    )
  }
}

/** The steps that wait for the fiber's current result, outermost first. Changes to the array take effect. */
export const getStack = (fiber: AnyFiber): Array<unknown> => open(fiber)._stack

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
