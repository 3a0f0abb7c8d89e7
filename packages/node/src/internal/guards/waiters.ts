/**
 * A `Line` owns the order of the attempts that wait for one limit.
 *
 * - **Owners take turns.** A token goes to the first owner, who then moves to the end.
 * - **Oldest first.** The turn of an owner belongs to their oldest attempt whose group is not delayed.
 * - **No idle token.** The attempts of a group need the same permits. While one of them waits for those, the group is
 *   delayed, and others overtake it. The rest of the group stays asleep, so a token wakes few attempts.
 */
import type { Parking } from "@toolscope/core/internal/shared/limits"
import type * as Clock from "effect/Clock"
import * as Latch from "effect/Latch"
import { perStore } from "./own.ts"
import { Rivals, Stopwatch, WaitTime } from "./waitTime.ts"

interface Group {
  readonly watch: Stopwatch
  size: number
  delayedBy: Waiter | undefined
  /** The `departures` of the line when the delay began. */
  departures?: number
}

export interface Waiter {
  readonly parking: Parking
  readonly group: Group
  readonly time: WaitTime
  /** Opens when the waiter should look at the line again. */
  readonly changed: Latch.Latch
}

export class Line {
  /** When the next token is due. Absent until the store has refused one. */
  dueAt: number | undefined
  /** How many attempts wait. A group counts only up to the `concurrency` of its run, whose own queue has no limit. */
  length = 0
  private departures = 0
  private readonly byOwner = new Map<string, Set<Waiter>>()
  private readonly groups = new WeakMap<object, Map<string, Group>>()
  private readonly rivalsAt = perStore((_owner: object) => new Rivals())

  get first(): Waiter | undefined {
    for (const own of this.byOwner.values())
      for (const waiter of own) if (waiter.group.delayedBy === undefined) return waiter
    return undefined
  }

  /** Returns `undefined` if the line would grow beyond `longest`. */
  join(parking: Parking, longest: number, clock: Clock.Clock): Waiter | undefined {
    const group = this.findGroup(parking, clock)
    if (group.size < parking.concurrency) {
      if (this.length >= longest) return undefined
      this.length++
    }
    group.size++
    const waiter = { parking, group, time: new WaitTime(group.watch), changed: Latch.makeUnsafe() }
    const own = this.byOwner.get(parking.owner) ?? new Set<Waiter>()
    this.byOwner.set(parking.owner, own.add(waiter))
    this.rivalsAt(parking.bottleneck.owner).add(waiter.time, parking)
    return waiter
  }

  /** The waiter has taken a token ("Owners take turns"). */
  endTurn({ parking: { owner } }: Waiter): void {
    const own = this.byOwner.get(owner)!
    this.byOwner.delete(owner)
    this.byOwner.set(owner, own)
  }

  leave(waiter: Waiter): void {
    const own = this.byOwner.get(waiter.parking.owner)!
    own.delete(waiter)
    if (own.size === 0) this.byOwner.delete(waiter.parking.owner)
    this.departures++
    if (--waiter.group.size < waiter.parking.concurrency) this.length--
    this.rivalsAt(waiter.parking.bottleneck.owner).remove(waiter.time)
    this.endDelay(waiter)
  }

  delay(waiter: Waiter): void {
    if (this.byOwner.get(waiter.parking.owner)?.has(waiter) !== true) return
    waiter.group.delayedBy = waiter
    waiter.group.departures = this.departures
    waiter.group.watch.stop()
    this.first?.changed.openUnsafe()
  }

  /** The store has no token for this waiter before `dueAt`. */
  postpone(waiter: Waiter, dueAt: number): void {
    const wasMoving = this.dueAt === undefined
    this.dueAt = dueAt
    // they have kept their permits so far
    if (wasMoving) for (const { changed } of [...this.byOwner.values()].flatMap((own) => [...own])) changed.openUnsafe()
    const { delayedBy, departures, watch } = waiter.group
    // it has lost its token only for want of a permit
    if (delayedBy === waiter && departures !== this.departures) watch.resume(dueAt)
    this.endDelay(waiter)
  }

  private endDelay(waiter: Waiter): void {
    if (waiter.group.delayedBy === waiter) {
      waiter.group.delayedBy = undefined
      waiter.group.watch.resume()
    }
    this.first?.changed.openUnsafe()
  }

  private findGroup({ permits, run }: Parking, clock: Clock.Clock): Group {
    const groups = this.groups.get(run) ?? new Map<string, Group>()
    const group = groups.get(permits) ?? { watch: new Stopwatch(clock), size: 0, delayedBy: undefined }
    this.groups.set(run, groups.set(permits, group))
    return group
  }
}
