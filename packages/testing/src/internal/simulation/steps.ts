/**
 * Counts the moments at which another fiber could interrupt a program, and calls `onReached` at the target. These moments come before each
 * operation of each fiber, and each time that all fibers wait.
 */
import type * as Fiber from "effect/Fiber"
import type { Strategy } from "./strategy.ts"

/** The step at which the counter calls back, and the callback. */
export interface StepBreakpoint {
  /** The step to report. Step `n + 0.5` lies inside operation `n`. */
  readonly target: number
  /** `operation`: a fiber is about to run an operation, and can be made to wait. `inside`: a fiber is running one. `wait`: no fiber runs. */
  readonly onReached: (where: "operation" | "inside" | "wait", fiber: AnyFiber | undefined) => void
}

/** The fiber that is running an operation, or ran the last one. */
type AnyFiber = Fiber.Fiber<unknown, unknown>

export class StepCounter {
  /** Steps are counted only while this is `true`. */
  isCounting = false
  count = 0
  private lastFiber: AnyFiber | undefined
  /** The given strategy, which now also counts a step before each operation. */
  readonly strategy: Strategy
  /** Counts a step at which no fiber runs. Pass it to the `World`, which calls it before each task and before time moves. */
  readonly onTurn: () => void

  constructor(strategy: Strategy, { onReached, target }: StepBreakpoint) {
    this.strategy = {
      pick: strategy.pick,
      shouldYield: (fiber) => {
        if (this.isCounting) {
          this.count++
          this.lastFiber = fiber
          if (this.count + 0.5 === target) onReached("inside", fiber)
          if (this.count === target) {
            onReached("operation", fiber)
            return true
          }
        }
        return strategy.shouldYield(fiber)
      }
    }
    this.onTurn = () => {
      if (this.isCounting && ++this.count === target) onReached("wait", this.lastFiber)
    }
  }
}
