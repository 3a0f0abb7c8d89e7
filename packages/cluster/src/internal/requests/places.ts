/**
 * `Places` counts the jobs that run on this runner. Without a free place, a request to run stays in the database.
 *
 * - **Reserved, then taken.** A request reserves a place on its way to its entity. The cluster may drop it there without
 *   telling us, so a reservation expires.
 * - **Oldest first.** While requests wait in the database, a new one takes no place by itself.
 * - **A job that waits for another lends its place**, or parents could fill all places and leave none for their children.
 *   The job takes the place back at once, even beyond the limit, because it is in memory anyway.
 */
import { currentHeap } from "@toolscope/core/internal/shared/platform"
import * as Entity from "effect/cluster/Entity"
import type { EntityAddress } from "effect/cluster/EntityAddress"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { JobAtStart } from "../storedJob.ts"

/** A small job retains about 100 kB. Far more than a thousand would keep a busy process from renewing its locks in time. */
export const defaultLimit = (): number => Math.min(1_000, Math.ceil(currentHeap().limitBytes / 2 ** 20))

const reservationLastsMillis = 5_000

export interface Reservation {
  readonly expiresAt: number
  /** Present if the sender of this request has read or stored the job since it reserved the place. */
  headStart?: { readonly requestId: bigint; readonly start: JobAtStart }
  /** Whether a stop has waited behind the request, and is on its way too. */
  isStopped?: boolean
}

const keyOf = ({ entityId, entityType }: EntityAddress): string => JSON.stringify([entityType, entityId])

export class Places {
  readonly limit: number
  /** Whether requests to run may wait in the database. */
  hasBacklog = false
  /** Opens when the database should be read. */
  readonly needsRead: Latch.Latch = Latch.makeUnsafe()
  /** The oldest first. */
  private readonly reserved = new Map<string, Reservation>()
  /** `lendingWaits` counts the waits during which that job lends its place. */
  private readonly running = new Map<string, { readonly session: string; lendingWaits: number }>()
  private lentCount = 0

  constructor(limit: number) {
    this.limit = limit
  }

  countFree(): number {
    const now = performance.now()
    for (const [key, { expiresAt }] of this.reserved) {
      if (expiresAt > now) break
      this.reserved.delete(key)
    }
    return Math.max(0, this.limit - this.reserved.size - this.running.size + this.lentCount)
  }

  /** Whether a new request would wait in the database. */
  get isCrowded(): boolean {
    return this.hasBacklog || this.countFree() === 0
  }

  /** Whether the job has a place, behind whose request a further one can wait in memory. */
  has(address: EntityAddress): boolean {
    const key = keyOf(address)
    return this.running.has(key) || this.reserved.has(key)
  }

  listRunning(): ReadonlyArray<string> {
    return Array.from(this.running.values(), ({ session }) => session)
  }

  /** Reserves a place even if none is free. Returns `undefined` if the job has one. */
  reserve(address: EntityAddress): Reservation | undefined {
    if (this.has(address)) return undefined
    const reservation = { expiresAt: performance.now() + reservationLastsMillis }
    this.reserved.set(keyOf(address), reservation)
    return reservation
  }

  cancel(address: EntityAddress, reservation: Reservation): void {
    if (this.reserved.get(keyOf(address)) !== reservation) return
    this.reserved.delete(keyOf(address))
    this.offerToBacklog()
  }

  /** Lets a job that has not begun to run wait for the stop that follows its request. */
  announceStop(address: EntityAddress): void {
    const reservation = this.reserved.get(keyOf(address))
    if (reservation !== undefined) reservation.isStopped = true
  }

  /** Runs one request in its place. Any request ends the reservation, so no later one gets an outdated head start. */
  occupy<A, E, R>(
    address: EntityAddress,
    run: (reservation: Reservation | undefined) => Effect.Effect<A, E, R>
  ): Effect.Effect<A, E, R> {
    const key = keyOf(address)
    const place = { session: address.entityId, lendingWaits: 0 }
    const take = Effect.sync(() => {
      const reservation = this.reserved.get(key)
      this.reserved.delete(key)
      this.vacate(key)
      this.running.set(key, place)
      return reservation
    })
    return Effect.acquireUseRelease(take, run, () =>
      // the session may have left and come back while this request was ending
      Effect.sync(() => (this.running.get(key) === place ? this.vacate(key) : undefined))
    )
  }

  /** Lends the place of the job in which `wait` runs, if there is one. */
  lendDuring<A, E, R>(wait: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.withFiber(({ context }) => {
      const address = Context.getOrUndefined(context, Entity.CurrentAddress)
      const place = address && this.running.get(keyOf(address))
      if (address === undefined || place === undefined) return wait
      const countWait = (count: 1 | -1) =>
        Effect.sync(() => {
          if (this.running.get(keyOf(address)) !== place) return
          this.lentCount += Math.sign(place.lendingWaits + count) - Math.sign(place.lendingWaits)
          place.lendingWaits += count
          this.offerToBacklog()
        })
      return Effect.acquireUseRelease(
        countWait(1),
        () => wait,
        () => countWait(-1)
      )
    })
  }

  offerToBacklog(): void {
    if (this.hasBacklog && this.countFree() > 0) this.needsRead.openUnsafe()
  }

  private vacate(key: string): void {
    this.lentCount -= Math.sign(this.running.get(key)?.lendingWaits ?? 0)
    if (this.running.delete(key)) this.offerToBacklog()
  }
}

export class RunnerPlaces extends Context.Service<RunnerPlaces, Places>()("@toolscope/cluster/RunnerPlaces") {}
