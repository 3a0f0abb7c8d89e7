/**
 * A `Line` owns the order of the attempts that wait for one limit.
 *
 * - **Oldest first.** The turn belongs to the oldest attempt whose group is not delayed.
 * - **No idle token.** The attempts of a group need the same permits. While one of them waits for those, the group is
 *   delayed, and others overtake it. The rest of the group stays asleep, so a token wakes few attempts.
 */
import type { Parking } from "@toolscope/core/internal/shared/limits"
import * as Latch from "effect/Latch"

interface Group {
  size: number
  delayedBy: Waiter | undefined
}

export interface Waiter {
  readonly parking: Parking
  readonly group: Group
  /** Opens when the waiter should look at the line again. */
  readonly changed: Latch.Latch
}

export class Line {
  /** When the next token is due. Absent until the store has refused one. */
  dueAt: number | undefined
  /** How many attempts wait. A group counts only up to the `concurrency` of its run, whose own queue has no limit. */
  length = 0
  private readonly waiters = new Set<Waiter>()
  private readonly groups = new WeakMap<object, Map<string, Group>>()

  get first(): Waiter | undefined {
    for (const waiter of this.waiters) if (waiter.group.delayedBy === undefined) return waiter
    return undefined
  }

  /** Returns `undefined` if the line would grow beyond `longest`. */
  join(parking: Parking, longest: number): Waiter | undefined {
    const group = this.findGroup(parking)
    if (group.size < parking.concurrency) {
      if (this.length >= longest) return undefined
      this.length++
    }
    group.size++
    const waiter = { parking, group, changed: Latch.makeUnsafe() }
    this.waiters.add(waiter)
    return waiter
  }

  leave(waiter: Waiter): void {
    this.waiters.delete(waiter)
    if (--waiter.group.size < waiter.parking.concurrency) this.length--
    this.endDelay(waiter)
  }

  delay(waiter: Waiter): void {
    if (!this.waiters.has(waiter)) return
    waiter.group.delayedBy = waiter
    this.first?.changed.openUnsafe()
  }

  /** The store has no token for this waiter before `dueAt`. */
  postpone(waiter: Waiter, dueAt: number): void {
    const wasMoving = this.dueAt === undefined
    this.dueAt = dueAt
    // they have kept their permits so far
    if (wasMoving) for (const { changed } of [...this.waiters]) changed.openUnsafe()
    this.endDelay(waiter)
  }

  private endDelay(waiter: Waiter): void {
    if (waiter.group.delayedBy === waiter) waiter.group.delayedBy = undefined
    this.first?.changed.openUnsafe()
  }

  private findGroup({ permits, run }: Parking): Group {
    const groups = this.groups.get(run) ?? new Map<string, Group>()
    const group = groups.get(permits) ?? { size: 0, delayedBy: undefined }
    this.groups.set(run, groups.set(permits, group))
    return group
  }
}
