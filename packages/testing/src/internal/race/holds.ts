/**
 * Decides how long the virtual clock stands for real work. Such work may be waiting for the clock itself, as a query waits for the lock
 * of a sleeping transaction, so every **hold** (one piece of real work that stops the clock) has a limit in real time.
 *
 * - **No early deadline.** A sleep overtakes real work only when that has really lasted as long as the sleep, or for `patience`.
 * - **Learn once.** After that, sleeps of that length give that kind of work only its grace, in all runs of the sweep.
 * - **The sweep's own alarms are no deadlines**, so they give only the grace.
 */
import type { Alarm } from "../simulation/world.ts"
import { realNow } from "../sweep/realClock.ts"

interface HoldLimits {
  /** The real milliseconds for which the work holds any alarm. */
  readonly graceMillis: number
  /** The real milliseconds for which it holds a sleep of this length, until that is learnt. */
  readonly limitMillis: (sleepMillis: number) => number
}

const limitsByKind = {
  http: { graceMillis: 200, limitMillis: () => Infinity },
  /** A file operation, a job of the thread pool, or an attempt to connect. */
  system: { graceMillis: 1_000, limitMillis: () => Infinity },
  socket: { graceMillis: 40, limitMillis: (sleepMillis) => sleepMillis },
  /** A request whose server seems to run on the virtual clock. */
  served: { graceMillis: 10, limitMillis: (sleepMillis) => sleepMillis },
  process: { graceMillis: 100, limitMillis: (sleepMillis) => sleepMillis },
  handler: { graceMillis: 10, limitMillis: (sleepMillis) => sleepMillis },
  /** A handler with a sleep in another fiber, which may be a timeout around real work. */
  timedHandler: { graceMillis: 0, limitMillis: (sleepMillis) => sleepMillis },
  /** A fake service may sleep, or hang on purpose. Its request only counts as open. */
  service: { graceMillis: 0, limitMillis: () => 0 },
  /** A server needs a moment to read a request whose client has left. */
  abort: { graceMillis: 10, limitMillis: () => 0 },
  /** An actor's interval may poll for a result, or only be a heartbeat. */
  interval: { graceMillis: 0, limitMillis: (sleepMillis) => Math.min(sleepMillis, 1_000) },
  /** Any promise may stand for work that the sweep cannot see. */
  unseen: { graceMillis: 0, limitMillis: (sleepMillis) => (sleepMillis < 100 ? 0 : 100) },
  /** The same, if the test has set its own `patience`. */
  awaited: { graceMillis: 0, limitMillis: (sleepMillis) => sleepMillis }
} satisfies Record<string, HoldLimits>

export type HoldKind = keyof typeof limitsByKind

export interface SilentWork {
  readonly kind: HoldKind
  /** The real time since which the clock has waited for it. */
  readonly since: number
}

interface Hold {
  kind: HoldKind
  readonly hasEnded?: () => boolean
  /** The sweep itself keeps the work waiting. */
  readonly isParked?: () => boolean
}

/**
 * The key under which the sweep remembers that this kind of work outlasted a sleep of this length.
 * Similar lengths share a key, because a sleep may have jitter.
 */
const outlastedKey = (kind: HoldKind, sleepMillis: number): string =>
  `${kind} ${Math.round(2 * Math.log2(sleepMillis))}`

/** A longer gap between two polls means that a busy machine has stalled this process, and probably the work too. */
const maxPollGapMillis = 5

export class ClockHolds {
  /** The open holds, each with the real time since which it has blocked the clock, if it has. */
  private readonly startTimes = new Map<Hold, number | undefined>()
  private readonly patienceMillis: number
  private readonly outlastedKeys: Set<string>
  private hasJustEnded = false
  /** The real time of the last poll, if the clock was held then. */
  private heldAt: number | undefined

  constructor(patience: number, outlasted: Set<string>) {
    this.patienceMillis = patience
    this.outlastedKeys = outlasted
  }

  /** Returns the function that ends the hold. */
  add(hold: Hold): () => void {
    this.startTimes.set(hold, undefined)
    return () => this.end(hold)
  }

  get isEmpty(): boolean {
    return !this.hasActive(...(Object.keys(limitsByKind) as Array<HoldKind>))
  }

  hasActive(...kinds: ReadonlyArray<HoldKind>): boolean {
    const isActive = ({ hasEnded, isParked }: Hold) => hasEnded?.() !== true && isParked?.() !== true
    return [...this.startTimes.keys()].some((hold) => kinds.includes(hold.kind) && isActive(hold))
  }

  /**
   * Call this when a fiber that belongs to no actor or call begins or ends a sleep. During a request, that fiber is most likely
   * its server, which needs the clock to move. So open requests get the shorter limits of `served`.
   */
  markRequestsAsServed(): void {
    for (const hold of this.startTimes.keys()) {
      if (hold.kind !== "http" && hold.kind !== "served") continue
      hold.kind = "served"
      this.startTimes.set(hold, undefined)
    }
  }

  /** Whether the alarm must wait for an open hold, or for one of `otherSilentWork`. */
  blocksAlarm({ requestedMillis: sleepMillis }: Alarm, otherSilentWork: ReadonlyArray<SilentWork>): boolean {
    const now = realNow()
    this.discountStall(now)
    const silences = [...this.pollSilentWork(now), ...otherSilentWork]
    // a client needs one more turn of the event loop to pass its answer on
    const { hasJustEnded } = this
    this.hasJustEnded = false
    if (hasJustEnded || silences.some(({ kind, since }) => now - since < this.holdLimitMillis(kind, sleepMillis)))
      return true
    this.heldAt = undefined
    for (const { kind } of silences) this.outlastedKeys.add(outlastedKey(kind, sleepMillis))
    return false
  }

  private discountStall(now: number): void {
    const stallMillis = now - (this.heldAt ?? now) - maxPollGapMillis
    this.heldAt = now
    if (stallMillis <= 0) return
    for (const [hold, since] of this.startTimes) if (since !== undefined) this.startTimes.set(hold, since + stallMillis)
  }

  private end(hold: Hold): void {
    if (this.startTimes.delete(hold) && hold.kind !== "service") this.hasJustEnded = true
  }

  private *pollSilentWork(now: number): Iterable<SilentWork> {
    for (const [hold, since = now] of this.startTimes) {
      if (hold.hasEnded?.() === true) this.end(hold)
      else if (hold.isParked?.() === true) this.startTimes.set(hold, undefined)
      else {
        this.startTimes.set(hold, since)
        yield { kind: hold.kind, since }
      }
    }
  }

  private holdLimitMillis(kind: HoldKind, sleepMillis: number): number {
    const { graceMillis, limitMillis }: HoldLimits = limitsByKind[kind]
    const mayBeDeadline = sleepMillis > 0 && !this.outlastedKeys.has(outlastedKey(kind, sleepMillis))
    return Math.min(this.patienceMillis, Math.max(graceMillis, mayBeDeadline ? limitMillis(sleepMillis) : 0))
  }
}
