/**
 * Records how long the calls and undos of a run wait for an earlier write to land.
 *
 * If the answer to "set the price to 10" is lost, its service may still carry that write out, for as long as the
 * contract's `landsWithin`. "Set the price to 12" must wait so long, or the older write could overwrite it. An undo
 * waits likewise, and so does a probe before it is asked again. Timeouts do not count these waits, and the report shows
 * them as `waitedFor`.
 */
import type * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { WaitedFor } from "../../../Format.ts"

interface Wait {
  /** The tool of the earlier write. */
  readonly tool: string
  readonly since: number
  endedAt: number | undefined
}

/** Each `call` is the index of a call in its plan. All times are milliseconds since 1970. */
export class LandingWaits {
  /** The waits of each call: before its start, and before its probe is asked again. */
  private readonly byCall = new Map<number, Array<Wait>>()
  /**
   * Set only in an outermost run: the time that undos in it or in its child runs spend waiting. A wait counts in
   * full as soon as it begins.
   */
  undoMillis = 0
  /** When the last of those waits ends. */
  private undosWaitUntil = -Infinity
  private nextTick: Latch.Latch | undefined

  /** Waits for the run's next tick. That tick may decide the plan, and then the waiting call needs no second probe. */
  awaitTick(): Effect.Effect<void> {
    return (this.nextTick ??= Latch.makeUnsafe()).await
  }

  /** Wakes everybody in {@link awaitTick}. */
  announceTick(): void {
    const { nextTick } = this
    this.nextTick = undefined
    nextTick?.openUnsafe()
  }

  /** Notes that a call begins to wait for a write of `tool`. Returns the function that ends this wait. */
  begin(call: number, tool: string, now: number): (now: number) => void {
    const wait: Wait = { tool, since: now, endedAt: undefined }
    this.byCall.set(call, [...(this.byCall.get(call) ?? []), wait])
    return (now) => void (wait.endedAt = now)
  }

  isWaiting(call: number): boolean {
    return this.byCall.get(call)?.some(({ endedAt }) => endedAt === undefined) === true
  }

  /** The sum of a call's waits so far, and the cause of the first. */
  summarize(call: number, now: number): WaitedFor | undefined {
    const waits = this.byCall.get(call)
    if (waits === undefined) return undefined
    const millis = waits.reduce((sum, { endedAt = now, since }) => sum + endedAt - since, 0)
    return { tool: waits[0]!.tool, millis: Math.round(millis) }
  }

  /** Adds a wait to `undoMillis`. Waits that overlap count once. */
  addUndoWait(now: number, until: number): void {
    this.undoMillis += Math.max(0, until - Math.max(now, this.undosWaitUntil))
    this.undosWaitUntil = Math.max(until, this.undosWaitUntil)
  }
}
