import type * as Fiber from "effect/Fiber"

/** The state of the checks that clear a run's calls for their first attempts (`steps/startChecks.ts`). */
export class RunningChecks {
  /** By call: the fiber of the check that it waits for. */
  private fibers: Map<number, Fiber.Fiber<unknown>> | undefined
  /** The calls that `authorize` has allowed since the last approval closed. */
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

  /** Permissions may change while a person decides, so `authorize` is asked again ("Again after a wait"). */
  forgetVerdicts(): void {
    this.allowed = undefined
  }
}
