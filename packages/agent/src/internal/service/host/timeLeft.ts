/**
 * Decides whether this process has the time to begin work. `TimeLeft` owns the reasons for which it stays awake, and its drain.
 *
 * A serverless process may be frozen when no request and no call of `work` is open. The *drain* is its graceful
 * shutdown.
 *
 * `work` is the method by which a scheduled task lets the service run for a limited time, its *window*. `settle` waits
 * for the work that the process has now, and a *visit* is an open HTTP request.
 *
 * - **Only in the first half.** Work that begins by then has as long as the work whose slot it takes.
 * - **A short drain begins nothing that has waited.** A successor can run that without haste.
 */
import { chatOf } from "@toolscope/core/internal/shared/chats"

/**
 * Where work comes from: a request to this process that gets a slot at once, one that waits in the queue, or a due row
 * that a poll has found (`"look"`), and that belongs to no process.
 */
export type WorkOrigin = "request" | "queue" | "look"

/** One call of `work`, and the chats that it has begun or found running. */
export interface WorkWindow {
  readonly halfwayAt: number
  readonly endsAt: number
  readonly chats: Set<string>
}

/** During a drain, a queued reply begins only if more than this time is left. */
const minMillisForQueuedReply = 30_000

/** A service that outlives the deadline of its drain works again after this time. */
const resumeAfterDrainMillis = 3_000

export class TimeLeft {
  readonly now: () => number
  readonly workWindows = new Set<WorkWindow>()
  /** The chats for which each caller of `settle` waits. */
  readonly awaitedChats = new Set<ReadonlySet<string>>()
  /** The number of open HTTP requests. */
  visits = 0
  /** The number of callers of `settle` that do not know their chats yet. */
  settling = 0
  private readonly staysAwake: boolean
  private drain = { halfwayAt: -Infinity, deadline: -Infinity, isDone: true }

  constructor(now: () => number, staysAwake: boolean) {
    this.now = now
    this.staysAwake = staysAwake
  }

  get isDraining(): boolean {
    return this.now() < this.drain.deadline + resumeAfterDrainMillis
  }

  /** Returns the milliseconds that are left. Of several drains, the first sets the limit. */
  beginDrain(millis: number): number {
    const now = this.now()
    if (this.isDraining) this.drain.isDone = false
    else this.drain = { halfwayAt: now + millis / 2, deadline: now + millis, isDone: false }
    return this.drain.deadline - now
  }

  /** All work has ended in time, so a later request shows that the service lives on. */
  finishDrain(): void {
    this.drain.isDone = true
  }

  /** Whether anything but a call of `work` keeps the process from being frozen while this session runs. */
  private isKeptAwake(session: string): boolean {
    return (
      this.staysAwake ||
      this.visits + this.settling > 0 ||
      [...this.awaitedChats].some((chats) => chats.has(chatOf(session)))
    )
  }

  /** Whether a session may keep running when this call of `work` ends. */
  mayOutlast(window: WorkWindow, session: string): boolean {
    return (
      this.isKeptAwake(session) ||
      [...this.workWindows].some((other) => other !== window && other.endsAt > window.endsAt)
    )
  }

  recordStartedChat(session: string): void {
    for (const { chats } of this.workWindows) chats.add(chatOf(session))
  }

  allows(session: string, origin: WorkOrigin): boolean {
    if (this.isDraining) return this.drainAllows(origin)
    if (this.isKeptAwake(session)) return true
    const workWindows = [...this.workWindows]
    if (workWindows.some(({ halfwayAt }) => this.now() < halfwayAt)) return true
    return origin !== "look" && !workWindows.some(({ chats }) => chats.has(chatOf(session)))
  }

  private drainAllows(origin: WorkOrigin): boolean {
    const { halfwayAt, isDone, deadline } = this.drain
    const now = this.now()
    if (origin === "look") return false
    if (isDone) return true
    return now < halfwayAt && (origin === "request" || deadline - now > minMillisForQueuedReply)
  }
}
