/**
 * Finds the line of the user's code at which an interruption has landed.
 *
 * A program calls a tool, whose handler takes a connection and then sleeps. An interruption needs a few tasks to reach that
 * handler, which may run on to its sleep meanwhile. The report should name that sleep, and neither the program's call nor a
 * finalizer. So we follow each fiber until it is interrupted.
 */
import { Attempt } from "@toolscope/core"
import type * as Fiber from "effect/Fiber"
import { intercept } from "./watching.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>

const callOf = (fiber: AnyFiber): string | undefined => fiber.getRef(Attempt.Current)?.call

export class FiberLines {
  private readonly lines = new WeakMap<AnyFiber, string>()
  private readonly interruptedFibers = new WeakSet<AnyFiber>()
  /** The fiber that ran the step at which the sweep has interrupted the program. */
  private target: AnyFiber | undefined
  /** The fibers that have reached the user's code only after that step. */
  private readonly lateStarters: Array<AnyFiber> = []

  /** The fiber has reached a `yield*` at this line. */
  recordYield(fiber: AnyFiber, line: string): void {
    if (!this.lines.has(fiber)) this.follow(fiber)
    if (!this.interruptedFibers.has(fiber)) this.lines.set(fiber, line)
  }

  /** The fiber runs an Effect that was made at this line. Only the first counts: it is the outermost, and later ones may come from helpers. */
  recordOrigin(fiber: AnyFiber, line: string): void {
    if (!this.lines.has(fiber)) this.recordYield(fiber, line)
  }

  recordTarget(fiber: AnyFiber): void {
    this.target = fiber
  }

  lineOf(fiber: AnyFiber): string | undefined {
    return this.lines.get(fiber)
  }

  /** The target may have had no line yet. Then the interruption has landed in a fiber that began after it, preferably in the same call. */
  get interruptedLine(): string | undefined {
    const { lateStarters, target } = this
    if (target === undefined) return undefined
    const sameCall = lateStarters.filter((fiber) => callOf(fiber) === callOf(target))
    const landing = [target, ...sameCall, ...lateStarters].find((fiber) => this.lines.has(fiber))
    return landing && this.lineOf(landing)
  }

  private follow(fiber: AnyFiber): void {
    if (this.target !== undefined) this.lateStarters.push(fiber)
    intercept(fiber, "interruptUnsafe", (interrupt, self, args) => {
      this.interruptedFibers.add(fiber)
      return Reflect.apply(interrupt, self, args)
    })
  }
}
