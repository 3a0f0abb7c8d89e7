/**
 * An early read, as the two runs that it joins see it: its own run, and the run whose call adopts it. `earlyRead.ts` has
 * the rules.
 */
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Progress } from "../../../../Attempt.ts"
import type { Event } from "../../../run/event.ts"
import type { Telemetry } from "../../../telemetry/spans.ts"
import type { Attempt } from "../../state/attempt.ts"

export type Timeout = Extract<Event, { readonly type: "timeout" }>

/** The run of an early read reports to this what its one attempt does. */
export interface EarlyReadObserver {
  readonly isDropped: boolean
  readonly onAttemptStarted: (attempt: Attempt) => void
  readonly progress: (progress: Progress) => void
  readonly onTimeout: (timeout: Timeout) => void
  /** The handler has asked for something that only the real call may do. */
  readonly deferToRealCall: (what: string) => void
  readonly onAttemptEnded: (attempt: Attempt, exit: Exit.Exit<unknown, unknown>) => void
}

type Handler = Effect.Effect<unknown, unknown>

export interface Adoptable<Caller> {
  readonly telemetry: Telemetry | undefined
  /** Whether the attempt of the real call may stand for the early read. */
  readonly canBeAdoptedBy: (caller: Caller) => boolean
  /**
   * Returns the Effect that the real attempt runs in place of its `handler`. `leaveBehind` leaves that attempt behind at
   * once, because the early read has used up its drain.
   */
  readonly adopt: (caller: Caller, handler: Handler, leaveBehind: () => void) => Handler
}

export const earlyReadKey: unique symbol = Symbol.for("@toolscope/core/headStart")

export interface EarlyReadRunOptions {
  readonly [earlyReadKey]?: EarlyReadObserver
}
