/**
 * `TurnStops` owns the stops of single calls in one turn, from the model's first word to the results. A reader may see a
 * call before its fan-out opens. Such a stop waits, and takes effect in the same round of the scheduler in which that
 * fan-out opens.
 */
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import { stoppedByUser } from "@toolscope/core/internal/shared/stops"
import type { OpenRun } from "@toolscope/core/internal/shared/turnOptions"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

/** Requests the stop at once. The returned Effect waits until it is stored, and says whether a call was stopped. */
type Stop = (reason: string) => Effect.Effect<boolean>

/** Kept beside the events and not in them, because readers compare and serialize events as plain data. */
const stopByEvent = new WeakMap<object, Stop>()

/** Lets `Agent.stopCall` stop a call through this object. */
export const attachStop = <A extends object>(eventOrCall: A, stop: Stop | undefined): A => {
  if (stop !== undefined) stopByEvent.set(eventOrCall, stop)
  return eventOrCall
}

/** Lets a copy of an event stop the same call as the original. */
export const copyStop = <A extends object>(original: object, copy: A): A => attachStop(copy, stopByEvent.get(original))

export const stopCallOfEvent = (eventOrCall: object, reason: string = stoppedByUser): Effect.Effect<boolean> =>
  Effect.suspend(() => {
    const dieOfMisuse = (why: string) => Effect.die(new TypeError(`Agent.stopCall: ${why}`))
    if (typeof reason !== "string") return dieOfMisuse(mustBe("reason", "a string", reason))
    return (
      stopByEvent.get(eventOrCall)?.(reason) ??
      dieOfMisuse(
        "pass a Started, Progress or Asked event, or one of the calls of a Called event, as the stream gave it: a copy does not work"
      )
    )
  })

/** The name by which a chat asks its process to stop a call of the model. */
export const callNameForStop = (turn: number, id: string): string => `${turn} ${id}`

interface PendingStop {
  readonly id: string
  readonly reason: string
  /** Completes when the fan-out opens or the turn ends, with the Effect that waits for the stop. */
  readonly requested: Deferred.Deferred<Effect.Effect<boolean>>
}

type State =
  | { readonly _tag: "before"; readonly waiting: Array<PendingStop> }
  | { readonly _tag: "open"; readonly run: OpenRun; readonly ids: ReadonlyMap<string, string> }
  | { readonly _tag: "ended" }

const notStopped = Effect.succeed(false)

export const cannotStop: Stop = () => notStopped

export class TurnStops {
  private state: State = { _tag: "before", waiting: [] }
  /** By the id of their call: stops an early read, and returns whether it still ran. */
  private readonly earlyReadStops = new Map<string, (reason: string) => boolean>()

  /** Lets `stopperForId` stop a read that has started before the fan-out. */
  addEarlyRead(id: string, stop: (reason: string) => boolean): void {
    this.earlyReadStops.set(id, stop)
  }

  /** `ids` has the provider's id for each path. Child runs open later, and are ignored. */
  open(run: OpenRun, ids: ReadonlyMap<string, string>): void {
    if (this.state._tag === "before") this.transitionTo({ _tag: "open", run, ids })
  }

  end(): void {
    this.earlyReadStops.clear()
    this.transitionTo({ _tag: "ended" })
  }

  stopperForPath(path: string, runId: string | undefined): Stop {
    return (reason) => (this.state._tag === "open" ? this.state.run.stopCall(path, reason, runId) : notStopped)
  }

  /**
   * Stops every call with this id of the model: a plan that the model wrote has one id for all its calls. No log
   * records an early read, so its stop need not wait to be stored.
   */
  stopperForId(id: string): Stop {
    return (reason) => {
      const stoppedEarlyRead = this.earlyReadStops.get(id)?.(reason) === true
      const stopsStored = this.requestStop(id, reason)
      return stoppedEarlyRead ? Effect.succeed(true) : stopsStored
    }
  }

  private requestStop(id: string, reason: string): Effect.Effect<boolean> {
    const { state } = this
    if (state._tag === "ended") return notStopped
    if (state._tag === "open") {
      const stopsStored = [...state.ids].flatMap(([path, modelId]) =>
        modelId === id ? [state.run.stopCall(path, reason)] : []
      )
      return Effect.map(Effect.all(stopsStored), (stopped) => stopped.includes(true))
    }
    const requested = Deferred.makeUnsafe<Effect.Effect<boolean>>()
    state.waiting.push({ id, reason, requested })
    return Effect.flatten(Deferred.await(requested))
  }

  private transitionTo(next: State): void {
    const waiting = this.state._tag === "before" ? this.state.waiting : []
    this.state = next
    for (const { requested, id, reason } of waiting)
      Deferred.doneUnsafe(requested, Effect.succeed(this.requestStop(id, reason)))
  }
}
