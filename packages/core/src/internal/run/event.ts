/**
 * The events of a run: facts that do not follow from earlier events. Everything else (decisions, starts, stops, undos) follows from them by
 * `Run.apply`.
 *
 * - **I2 Judged once.** We decide what an event means (`acted`, `result`, `effect`) when it happens, and store that. Correcting a contract
 *   does not change the past.
 * - **I9 Together or not at all.** Whatever must not be separated by a crash is one event.
 *
 * `node` is the index of a call or of a policy in the plan of the run.
 */
import type { Amounts, Shortage } from "../../Budget.ts"
import type { Acted } from "../../Decision.ts"
import type { Question } from "../../Question.ts"
import type { StopReason } from "../../Format.ts"
import type { Encoded } from "../data/codec.ts"
import type { AttemptEnd } from "./ending.ts"

/** When something happened: milliseconds since 1970, and how long the session had been alive. */
export interface Instant {
  readonly time: number
  readonly age: number
}

/** Why an attempt did not begin. */
export type Refusal = "stop" | "journal" | "budget" | "overloaded" | "denied"

/**
 * The known state of an effect.
 *
 * - `running`: its start is stored and its end is not. After a crash it stays in doubt (invariant I13).
 * - `absent`: nothing happened, or nothing that its `before` does not say.
 */
export type EffectState = "running" | "absent" | "committed" | "unknown" | "compensated" | "compensationFailed"

/** One effect of a call. */
export interface EffectFact {
  /** Which commit of its attempt it was; a tool that commits at start has one effect, 0. */
  readonly ordinal: number
  readonly key: string
  /** Its place among all effects of the session: an undo goes backwards. It also names the effect while the process lives. */
  readonly order: number
  readonly state: EffectState
  readonly value?: unknown
  readonly hasValue: boolean
  /** Why it could not be undone. */
  readonly error?: string
  /** The place of the child run that reported it, if an earlier process began that run. */
  readonly origin?: string
  /** A crash has cut off the scope around it. Unless its child run continues, the caller undoes it before it settles. */
  readonly isLeftover?: true
}

/** The end of an attempt, or of a call that will not start. `leftBehind`: the attempt had not ended at its bound. */
export interface Over {
  readonly type: "ended" | "leftBehind"
  readonly node: number
  /** The attempt that is over, or that did not begin. */
  readonly attempt: number
  readonly end: AttemptEnd
  /** The result, as the policies hear it. */
  readonly result: "success" | "failure" | "retry"
  readonly acted: Acted
  /** The one effect of a tool that commits at start, if it may have happened. */
  readonly effect?: EffectFact
  /** The answer of the probe for that effect, if the probe was asked. */
  readonly probed?: ProbeAnswer
  /** With `retry`: milliseconds until the next attempt is due. Absent while the retry schedule has not answered. */
  readonly delay?: number
  readonly refusal?: Refusal
  readonly shortage?: Shortage
  readonly cleanup?: string
  readonly charged?: Amounts
  /** Effects so far of child runs that are still open. */
  readonly inside?: ReadonlyArray<EffectFact>
  /** Its process had died. The attempt that follows is the same one, run again. */
  readonly isOrphan?: true
}

export type ProbeAnswer = "yes" | "no" | "unknown"

/** The reply to a question, as its asker is told. */
export type Reply =
  | ({ readonly _tag: "answer"; readonly by?: string } & Encoded)
  | { readonly _tag: "denied"; readonly by?: string; readonly reason?: string; readonly expired: boolean }

/** Events that are applied together with everything else of their instant, because policies decide by them. */
export type Event =
  | Over
  /** The answer of a retry schedule that took its time: so many milliseconds until the next attempt is due, or none will follow. */
  | { readonly type: "backoff"; readonly node: number; readonly delay: number }
  | { readonly type: "gaveUp"; readonly node: number; readonly end?: AttemptEnd; readonly shortage?: Shortage }
  | { readonly type: "undone"; readonly node: number; readonly result: "success" | "failure" }
  /** A call waits for people and gives its permit back; it wants one again. */
  | { readonly type: "asks" | "answered"; readonly node: number }
  /** `isTotal`: the `totalTimeout` of the attempt has elapsed, and not its `timeout`. */
  | { readonly type: "timeout"; readonly node: number; readonly isTotal?: true }
  | { readonly type: "retryDue" | "grace" | "stagger" | "deadline"; readonly node: number }
  | { readonly type: "stop"; readonly node: 0; readonly reason: StopReason }
  /**
   * The owner is gone, and nobody will get the result. `byProgram`: the program or the handler around this run has interrupted the owner and
   * continues. Whenever it runs again, it will interrupt the owner again.
   */
  | { readonly type: "abandoned"; readonly node: 0; readonly reason: StopReason; readonly byProgram?: true }
  /** The session has permits and a budget for the next attempt of this call, or for an attempt that wants to continue. */
  | { readonly type: "granted"; readonly node: number; readonly reserved?: Amounts }

/** Events that no policy hears of. They are applied as soon as they happen. */
export type Note =
  | { readonly type: "intended"; readonly node: number; readonly attempt: number; readonly effect: EffectFact }
  | {
      readonly type: "effect"
      readonly node: number
      readonly attempt: number
      readonly order: number
      readonly state: Exclude<EffectState, "running">
      readonly value?: unknown
      readonly error?: string
      /** Why nothing happened. */
      readonly why?: EffectRefusal
      readonly probed?: ProbeAnswer
    }
  /** The gate did not let an effect pass. */
  | {
      readonly type: "effectRefused"
      readonly node: number
      readonly attempt: number
      readonly key: string
      readonly why: EffectRefusal
    }
  | { readonly type: "compensating"; readonly node: number; readonly order: number }
  /** The process of this call died, an effect is in doubt, and the contract forbids a repetition: what the call did is undone before it ends. */
  | {
      readonly type: "undoingOrphan"
      readonly node: number
      /** The one effect of a tool that commits at start. */
      readonly effect?: EffectFact
    }
  /** `ordinal`: which question of its attempt it is; `-1` for an approval. */
  | {
      readonly type: "question"
      readonly node: number
      readonly attempt: number
      readonly ordinal: number
      readonly question: Question
    }
  | { readonly type: "reply"; readonly node: number; readonly question: string; readonly reply: Reply }
  | { readonly type: "withdrawn"; readonly node: number; readonly question: string; readonly reason: string }
  /** A child run of this call has closed: what it did is what the call did. */
  | {
      readonly type: "childClosed"
      readonly node: number
      readonly effects: ReadonlyArray<EffectFact>
      /** The place of that run, if it has closed after a restart. */
      readonly place?: string
      readonly hasLeftBehind: boolean
    }
  /** An attempt that was left behind has ended; `isUndo`, the undo of an effect of this call. */
  | {
      readonly type: "late"
      readonly node: number
      readonly attempt: number
      readonly answer: "success" | "failure" | "noAnswer"
      readonly isUndo?: true
    }
  /** A handler has ended after its stop, and its cleanup begins. */
  | { readonly type: "stopObserved"; readonly node: number; readonly attempt: number }
  /** A handler that ended because its run was suspended has failed to clean up. */
  | { readonly type: "cleanupFailed"; readonly node: number; readonly cleanup: string }
  /** Something of this call had not ended at its bound: an undo, or an attempt whose run is being suspended. */
  | { readonly type: "strayed"; readonly node: number }
  /** The session was handed over before the handler of this attempt began. */
  | { readonly type: "notBegun"; readonly node: number }

export type EffectRefusal = "stop" | "journal" | "contract" | "failure" | "probe"
