import type * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { WaitedFor } from "../../../Format.ts"

interface Wait {
  readonly tool: string
  /** Milliseconds since 1970. */
  readonly since: number
  endedAt: number | undefined
}

/** The waits of one run for writes in flight. Most runs have none, and so no such object. */
export class LandingWaits {
  /** By call: the waits before its start and between the questions to its probe. */
  private readonly byCall = new Map<number, Array<Wait>>()
  /** In an outermost run: for how many milliseconds some undo in its tree has waited, or is going to. */
  undoMillis = 0
  private undosWaitUntil = -Infinity
  private nextTick: Latch.Latch | undefined

  /** A tick may decide the call that waits, which then needs no answer. */
  awaitTick(): Effect.Effect<void> {
    return (this.nextTick ??= Latch.makeUnsafe()).await
  }

  announceTick(): void {
    const { nextTick } = this
    this.nextTick = undefined
    nextTick?.openUnsafe()
  }

  /** Returns the function that ends this wait. */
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

  /** Waits that overlap count once. */
  addUndoWait(now: number, until: number): void {
    this.undoMillis += Math.max(0, until - Math.max(now, this.undosWaitUntil))
    this.undosWaitUntil = Math.max(until, this.undosWaitUntil)
  }
}
