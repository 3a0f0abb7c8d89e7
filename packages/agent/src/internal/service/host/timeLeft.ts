/**
 * Decides whether this process has the time to begin work. `TimeLeft` owns the reasons for which it stays awake, and its drain.
 *
 * - **Only in the first half.** Work that begins by then has as long as the work whose place it takes.
 * - **A short drain begins nothing that has waited.** A successor can run that without haste.
 */
import { chatOf } from "@toolscope/core/internal/shared/chats"

/** A request to this process that has a place at once, one that must wait, or a row that belongs to no process. */
export type Origin = "request" | "queue" | "look"

/** One call of `work`, and the chats that it has begun or found running. */
export interface Shift {
  readonly halfAt: number
  readonly endsAt: number
  readonly chats: Set<string>
}

/** Milliseconds: that a drain must leave to a queued answer; and from its limit until a service that has outlived it works again. */
const [ample, afterDrain] = [30_000, 3_000]

export class TimeLeft {
  readonly now: () => number
  readonly shifts = new Set<Shift>()
  /** The chats for which each caller of `settle` waits. */
  readonly awaited = new Set<ReadonlySet<string>>()
  /** The open requests, and the callers of `settle` that do not know their chats yet. */
  visits = 0
  settling = 0
  private readonly staysAwake: boolean
  private drain = { halfAt: -Infinity, until: -Infinity, isDone: true }

  constructor(now: () => number, staysAwake: boolean) {
    this.now = now
    this.staysAwake = staysAwake
  }

  get isDraining(): boolean {
    return this.now() < this.drain.until + afterDrain
  }

  /** Returns the milliseconds that are left. Of several drains, the first sets the limit. */
  beginDrain(millis: number): number {
    const now = this.now()
    if (this.isDraining) this.drain.isDone = false
    else this.drain = { halfAt: now + millis / 2, until: now + millis, isDone: false }
    return this.drain.until - now
  }

  /** All work has ended in time, so a later request shows that the service lives on. */
  finishDrain(): void {
    this.drain.isDone = true
  }

  /** Whether anything but a shift keeps the process from being frozen under this session. */
  private isCovered(session: string): boolean {
    return (
      this.staysAwake ||
      this.visits + this.settling > 0 ||
      [...this.awaited].some((chats) => chats.has(chatOf(session)))
    )
  }

  /** Whether a session may keep running when this shift ends. */
  outlasts(shift: Shift, session: string): boolean {
    return this.isCovered(session) || [...this.shifts].some((other) => other !== shift && other.endsAt > shift.endsAt)
  }

  noteBegun(session: string): void {
    for (const { chats } of this.shifts) chats.add(chatOf(session))
  }

  allows(session: string, origin: Origin): boolean {
    if (this.isDraining) return this.drainAllows(origin)
    if (this.isCovered(session)) return true
    const shifts = [...this.shifts]
    if (shifts.some(({ halfAt }) => this.now() < halfAt)) return true
    return origin !== "look" && !shifts.some(({ chats }) => chats.has(chatOf(session)))
  }

  private drainAllows(origin: Origin): boolean {
    const [{ halfAt, isDone, until }, now] = [this.drain, this.now()]
    if (origin === "look") return false
    if (isDone) return true
    return now < halfAt && (origin === "request" || until - now > ample)
  }
}
