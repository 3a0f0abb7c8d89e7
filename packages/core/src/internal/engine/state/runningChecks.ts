/**
 * Keeps the fibers of the checks that a run's calls must pass before their first attempts, so that a stop can cancel
 * them. Such a check asks `authorize`, for example, or looks in the log for a duplicate. `steps/startChecks.ts` runs
 * them.
 */
import type * as Fiber from "effect/Fiber"

/** Each `call` is the index of a call in its plan. A call has at most one check running. */
export class RunningChecks {
  /** By call: the fiber of the check that it waits for. */
  private fibers: Map<number, Fiber.Fiber<unknown>> | undefined
  /** The calls that `authorize` has allowed, and that need not be checked again. */
  private allowed: Set<number> | undefined

  add(call: number, fiber: Fiber.Fiber<unknown>): void {
    this.fibers ??= new Map()
    this.fibers.set(call, fiber)
  }

  /** Removes the check of a call. Returns `false` if it was cancelled, so that its result must not count. */
  remove(call: number): boolean {
    return this.fibers?.delete(call) === true
  }

  /** Removes the check before it interrupts the fiber, so that the interruption does not count as a failed check. */
  cancel(call: number): void {
    const fiber = this.fibers?.get(call)
    if (this.remove(call)) fiber!.interruptUnsafe()
  }

  /** Call this when the run is suspended. */
  interruptAll(): void {
    for (const fiber of [...(this.fibers?.values() ?? [])]) fiber.interruptUnsafe()
  }

  /** The checks of the calls that come before this one in the plan. */
  listBefore(call: number): ReadonlyArray<Fiber.Fiber<unknown>> {
    return [...(this.fibers ?? [])].filter(([other]) => other < call).map(([, fiber]) => fiber)
  }

  markAllowed(call: number): void {
    this.allowed ??= new Set()
    this.allowed.add(call)
  }

  isAllowed(call: number): boolean {
    return this.allowed?.has(call) === true
  }

  /**
   * Call this when a person has decided an approval. Permissions may have changed meanwhile, so `authorize` is asked
   * again.
   */
  forgetVerdicts(): void {
    this.allowed = undefined
  }
}
