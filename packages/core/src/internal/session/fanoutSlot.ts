/**
 * A session has a single **slot**: the right to run a fan-out. A fan-out holds the slot, or a pending replan reserves it.
 *
 * - **One at a time.** A fan-out takes the slot in one synchronous step, and releases it after its drain.
 *   Only an agent can set one aside, which then runs on without the slot (`overlap.ts`).
 * - **The last one counts.** Of several replans and cancels that wait for the same drain, only the last proceeds.
 * - **The first reason stays.** A fan-out is stopped once, even if it has not begun yet.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { StopReason } from "../../Report.ts"
import { Busy, type Reason, Stopping, Superseded } from "../../SessionError.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"

/** The fan-out that holds the slot. */
export interface SessionFanout {
  /** Completes when the fan-out has ended and drained. */
  readonly ended: Deferred.Deferred<void>
  /** Absent while the plan is being checked. */
  live: LiveRun | undefined
  /** Keeps a stop that is requested before the run begins. */
  stopReason: StopReason | undefined
}

export class FanoutSlot {
  current: SessionFanout | undefined
  /** Fan-outs that have given up the slot, and still run. */
  private readonly runningAside = new Set<SessionFanout>()
  /** Grows with each `replan` and `cancel` ("The last one counts"). */
  private lastRequestNumber = 0
  private lastRequestKind: "replan" | "cancel" = "replan"
  /** The request number of the replan that reserves the slot. */
  private pendingReplan: number | undefined

  /** Waits until no fan-out runs. Rechecks, because another fan-out may have begun meanwhile. */
  readonly drained: Effect.Effect<void> = Effect.suspend(() => {
    const [first] = this.running
    return first === undefined ? Effect.void : Effect.andThen(Deferred.await(first.ended), this.drained)
  })

  get running(): ReadonlyArray<SessionFanout> {
    return this.current === undefined ? [...this.runningAside] : [this.current, ...this.runningAside]
  }

  /** Frees the slot, if the fan-out of this epoch holds it. That fan-out continues. */
  setAside(epoch: number): void {
    if (this.current?.live?.context.epoch !== epoch) return
    this.runningAside.add(this.current)
    this.current = undefined
  }

  /** Why a fan-out cannot begin now, if it cannot. `runIdOf`: the id of the run of an epoch, or of the last one. */
  refusalIfTaken(runIdOf: (epoch: number | undefined) => string): Reason | undefined {
    const { current, pendingReplan } = this
    if (current === undefined && pendingReplan === undefined) return undefined
    const runId = runIdOf(current?.live?.context.epoch)
    // a pending replan reserves the slot even after the drain
    const isStopping = pendingReplan !== undefined || current?.live?.requestedStop !== undefined
    return isStopping ? new Stopping({ runId }) : new Busy({ runId })
  }

  /**
   * Reserves the slot for a replan. A later replan or cancel supersedes it ("The last one counts"). `release` ends the
   * reservation.
   */
  reserveForReplan(): { readonly refusalIfSuperseded: () => Reason | undefined; readonly release: () => void } {
    const requestNumber = ++this.lastRequestNumber
    this.lastRequestKind = "replan"
    this.pendingReplan = requestNumber
    return {
      refusalIfSuperseded: () =>
        requestNumber === this.lastRequestNumber ? undefined : new Superseded({ by: this.lastRequestKind }),
      release: () => {
        if (this.pendingReplan === requestNumber) this.pendingReplan = undefined
      }
    }
  }

  /** For a `cancel`: every replan that still waits for the drain will be refused. */
  supersedeReplans(): void {
    this.lastRequestNumber++
    this.lastRequestKind = "cancel"
    this.pendingReplan = undefined
  }

  /** Holds the slot until the Effect of `runFanout` ends ("One at a time"). */
  holdSlot<A, E>(runFanout: (fanout: SessionFanout) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    const fanout: SessionFanout = { ended: Deferred.makeUnsafe<void>(), live: undefined, stopReason: undefined }
    this.current = fanout
    this.pendingReplan = undefined
    return Effect.onExit(runFanout(fanout), () =>
      Effect.sync(() => {
        const wasSetAside = this.runningAside.delete(fanout)
        if (!wasSetAside) this.current = undefined
        Deferred.doneUnsafe(fanout.ended, Effect.void)
      })
    )
  }
}

/** Asks a fan-out to stop ("The first reason stays"). */
export const stopFanout = (fanout: SessionFanout, reason: StopReason): void => {
  fanout.stopReason ??= reason
  fanout.live?.requestStop(reason)
}
