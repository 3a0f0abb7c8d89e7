/**
 * Remembers where each fiber is in the user's code, so that a report on a forked fiber does not name its parent's line.
 */
import type * as Fiber from "effect/Fiber"

type AnyFiber = Fiber.Fiber<unknown, unknown>

export class FiberLines {
  private readonly lines = new WeakMap<AnyFiber, string>()

  /** The fiber has reached a `yield*` at this line. */
  recordYield(fiber: AnyFiber, line: string): void {
    this.lines.set(fiber, line)
  }

  /** The fiber runs an Effect that was made at this line. Only the first counts: it is the outermost, and later ones may come from helpers. */
  recordOrigin(fiber: AnyFiber, line: string): void {
    if (!this.lines.has(fiber)) this.lines.set(fiber, line)
  }

  lineOf(fiber: AnyFiber): string | undefined {
    return this.lines.get(fiber)
  }
}
