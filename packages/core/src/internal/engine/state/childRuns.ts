import type { Attempt } from "./attempt.ts"

const none: ReadonlySet<never> = new Set()

/**
 * The open child runs of one run, by the attempt whose handler began them. A child run is a fan-out inside a handler. It
 * stops with that attempt, and the attempt waits for it before it ends.
 */
export class ChildRuns<Child> {
  /** Has no empty set. Absent until the first child run, because most runs have none. */
  private byAttempt: Map<Attempt, Set<Child>> | undefined

  get all(): ReadonlyArray<Child> {
    return this.byAttempt === undefined ? [] : [...this.byAttempt.values()].flatMap((children) => [...children])
  }

  /** The set changes when a child run closes, so copy it before a loop that may close one. */
  of(attempt: Attempt): ReadonlySet<Child> {
    return this.byAttempt?.get(attempt) ?? none
  }

  hasAny(attempt: Attempt): boolean {
    return this.of(attempt).size > 0
  }

  add(attempt: Attempt, child: Child): void {
    const byAttempt = (this.byAttempt ??= new Map<Attempt, Set<Child>>())
    const children = byAttempt.get(attempt)
    if (children === undefined) byAttempt.set(attempt, new Set([child]))
    else children.add(child)
  }

  remove(attempt: Attempt, child: Child): void {
    const children = this.byAttempt?.get(attempt)
    children?.delete(child)
    if (children?.size === 0) this.byAttempt!.delete(attempt)
  }
}
