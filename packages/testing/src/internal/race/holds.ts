/**
 * Decides how long the virtual clock stands for real work. Such work may be waiting for the clock itself, as a query waits for the lock
 * of a sleeping transaction, so every hold has a limit in real time.
 *
 * - **No early deadline.** A sleep overtakes real work only when that has really lasted as long as the sleep, or for `patience`.
 * - **Learn once.** After that, sleeps of that length give that kind of work only its grace, in all runs of the sweep.
 * - **The sweep's own alarms are no deadlines**, so they give only the grace.
 */
import type { Alarm } from "../simulation/world.ts"
import { realNow } from "../sweep/realClock.ts"

interface Terms {
  /** The real milliseconds for which the work holds any alarm. */
  readonly grace: number
  /** The real milliseconds for which it holds a sleep of this length, until that is learnt. */
  readonly limit: (length: number) => number
}

const terms = {
  http: { grace: 200, limit: () => Infinity },
  /** A file operation, a job of the thread pool, or an attempt to connect. */
  system: { grace: 1_000, limit: () => Infinity },
  socket: { grace: 40, limit: (length) => length },
  /** A request whose server seems to run on the virtual clock. */
  served: { grace: 10, limit: (length) => length },
  process: { grace: 100, limit: (length) => length },
  handler: { grace: 10, limit: (length) => length },
  /** A handler with a sleep in another fiber, which may be a timeout around real work. */
  timedHandler: { grace: 0, limit: (length) => length },
  /** A fake service may sleep, or hang on purpose. Its request only counts as open. */
  service: { grace: 0, limit: () => 0 },
  /** A server needs a moment to read a request whose client has left. */
  abort: { grace: 10, limit: () => 0 },
  /** An actor's interval may poll for a result, or only be a heartbeat. */
  interval: { grace: 0, limit: (length) => Math.min(length, 1_000) },
  /** Any promise may stand for work that the sweep cannot see. */
  unseen: { grace: 0, limit: (length) => (length < 100 ? 0 : 100) },
  /** The same, if the test has set its own `patience`. */
  awaited: { grace: 0, limit: (length) => length }
} satisfies Record<string, Terms>

export type Kind = keyof typeof terms

export interface Silence {
  readonly kind: Kind
  /** A real time. */
  readonly since: number
}

interface Hold {
  kind: Kind
  readonly hasEnded?: () => boolean
  /** The sweep itself keeps the work waiting. */
  readonly isParked?: () => boolean
}

/** Similar lengths share a lesson, because a sleep may have jitter. */
const lessonOf = (kind: Kind, length: number): string => `${kind} ${Math.round(2 * Math.log2(length))}`

/** A longer turn means that a busy machine has stalled this process, and probably the work too. */
const longestTurnMillis = 5

export class Holds {
  private readonly open = new Map<Hold, number | undefined>()
  private readonly patience: number
  private readonly outlasted: Set<string>
  private hasJustEnded = false
  /** The real time of the last turn, if the clock stood then. */
  private heldAt: number | undefined

  constructor(patience: number, outlasted: Set<string>) {
    this.patience = patience
    this.outlasted = outlasted
  }

  /** Returns the function that ends the hold. */
  add(hold: Hold): () => void {
    this.open.set(hold, undefined)
    return () => this.end(hold)
  }

  get isEmpty(): boolean {
    return !this.has(...(Object.keys(terms) as Array<Kind>))
  }

  has(...kinds: ReadonlyArray<Kind>): boolean {
    const isActive = ({ hasEnded, isParked }: Hold) => hasEnded?.() !== true && isParked?.() !== true
    return [...this.open.keys()].some((hold) => kinds.includes(hold.kind) && isActive(hold))
  }

  /** Call this when the background falls asleep or wakes up. During a request, that is most likely its server. */
  noteServer(): void {
    for (const hold of this.open.keys()) {
      if (hold.kind !== "http" && hold.kind !== "served") continue
      hold.kind = "served"
      this.open.set(hold, undefined)
    }
  }

  /** Whether the alarm must wait for an open hold, or for one of `others`. */
  keepsBack({ length }: Alarm, others: ReadonlyArray<Silence>): boolean {
    const now = realNow()
    this.discountStall(now)
    const silences = [...this.silences(now), ...others]
    // a client needs one more turn of the event loop to pass its answer on
    const { hasJustEnded } = this
    this.hasJustEnded = false
    if (hasJustEnded || silences.some(({ kind, since }) => now - since < this.limitOf(kind, length))) return true
    this.heldAt = undefined
    for (const { kind } of silences) this.outlasted.add(lessonOf(kind, length))
    return false
  }

  private discountStall(now: number): void {
    const stall = now - (this.heldAt ?? now) - longestTurnMillis
    this.heldAt = now
    if (stall <= 0) return
    for (const [hold, since] of this.open) if (since !== undefined) this.open.set(hold, since + stall)
  }

  private end(hold: Hold): void {
    if (this.open.delete(hold) && hold.kind !== "service") this.hasJustEnded = true
  }

  private *silences(now: number): Iterable<Silence> {
    for (const [hold, since = now] of this.open) {
      if (hold.hasEnded?.() === true) this.end(hold)
      else if (hold.isParked?.() === true) this.open.set(hold, undefined)
      else {
        this.open.set(hold, since)
        yield { kind: hold.kind, since }
      }
    }
  }

  private limitOf(kind: Kind, length: number): number {
    const { grace, limit }: Terms = terms[kind]
    const mayBeDeadline = length > 0 && !this.outlasted.has(lessonOf(kind, length))
    return Math.min(this.patience, Math.max(grace, mayBeDeadline ? limit(length) : 0))
  }
}
