/**
 * `TurnStops` owns the stops of single calls in one turn, from the model's first word to the results. A reader may see a
 * call before its fan-out opens. Such a stop waits, and joins the first instant of that fan-out.
 */
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import { stoppedByUser } from "@toolscope/core/internal/shared/stops"
import type { OpenRun } from "@toolscope/core/internal/shared/turnOptions"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

/** Asks at once. The Effect waits until the stop is stored. */
type Stop = (reason: string) => Effect.Effect<boolean>

/** Events are plain data, which readers compare and serialize. */
const stops = new WeakMap<object, Stop>()

export const withStop = <A extends object>(shown: A, stop: Stop | undefined): A => {
  if (stop !== undefined) stops.set(shown, stop)
  return shown
}

export const withStopOf = <A extends object>(original: object, copy: A): A => withStop(copy, stops.get(original))

export const stopShown = (shown: object, reason: string = stoppedByUser): Effect.Effect<boolean> =>
  Effect.suspend(() => {
    const refuse = (why: string) => Effect.die(new TypeError(`Agent.stopCall: ${why}`))
    if (typeof reason !== "string") return refuse(mustBe("reason", "a string", reason))
    return (
      stops.get(shown)?.(reason) ??
      refuse(
        "pass a Started, Progress or Asked event, or one of the calls of a Called event, as the stream gave it: a copy does not work"
      )
    )
  })

/** The name by which a chat asks its process to stop a call of the model. */
export const nameInTurn = (turn: number, id: string): string => `${turn} ${id}`

interface Waiting {
  readonly id: string
  readonly reason: string
  readonly asked: Deferred.Deferred<Effect.Effect<boolean>>
}

type State =
  | { readonly _tag: "before"; readonly waiting: Array<Waiting> }
  | { readonly _tag: "open"; readonly run: OpenRun; readonly ids: ReadonlyMap<string, string> }
  | { readonly _tag: "ended" }

const no = Effect.succeed(false)

export const cannotStop: Stop = () => no

export class TurnStops {
  private state: State = { _tag: "before", waiting: [] }
  /** By the id of their call: stops an early read, and returns whether it still ran. */
  private readonly early = new Map<string, (reason: string) => boolean>()

  /** Lets `forId` stop a read that has started before the fan-out. */
  addEarlyRead(id: string, stop: (reason: string) => boolean): void {
    this.early.set(id, stop)
  }

  /** `ids` has the provider's id for each path. Child runs open later, and are ignored. */
  open(run: OpenRun, ids: ReadonlyMap<string, string>): void {
    if (this.state._tag === "before") this.enter({ _tag: "open", run, ids })
  }

  end(): void {
    this.early.clear()
    this.enter({ _tag: "ended" })
  }

  forPath(path: string, runId: string | undefined): Stop {
    return (reason) => (this.state._tag === "open" ? this.state.run.stopCall(path, reason, runId) : no)
  }

  /** A plan that the model wrote has one id for all its calls. No log knows an early read, so its stop need not wait. */
  forId(id: string): Stop {
    return (reason) => {
      const wasEarly = this.early.get(id)?.(reason) === true
      const stored = this.request(id, reason)
      return wasEarly ? Effect.succeed(true) : stored
    }
  }

  private request(id: string, reason: string): Effect.Effect<boolean> {
    const { state } = this
    if (state._tag === "ended") return no
    if (state._tag === "open") {
      const stored = [...state.ids].flatMap(([path, own]) => (own === id ? [state.run.stopCall(path, reason)] : []))
      return Effect.map(Effect.all(stored), (stopped) => stopped.includes(true))
    }
    const asked = Deferred.makeUnsafe<Effect.Effect<boolean>>()
    state.waiting.push({ id, reason, asked })
    return Effect.flatten(Deferred.await(asked))
  }

  private enter(next: State): void {
    const waiting = this.state._tag === "before" ? this.state.waiting : []
    this.state = next
    for (const { asked, id, reason } of waiting) Deferred.doneUnsafe(asked, Effect.succeed(this.request(id, reason)))
  }
}
