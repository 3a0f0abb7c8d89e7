/** The two observers that the engine may attach to a `Run`: one for the journal, and one for the checks before a start. */
import type { Amounts } from "../../Budget.ts"
import type { StopReason } from "../../Format.ts"
import type { CallNote, Discarded, EffectFact, Over } from "./event.ts"
import type { CallFacts } from "./facts.ts"

/** Observes the changes of a run, in order. `Recorder` implements this. */
export interface Trace {
  readonly queued: (node: number, attempt: number) => void
  readonly started: (call: CallFacts, reserved: Amounts | undefined) => void
  /** One attempt has ended. Its call may get another. */
  readonly attemptOver: (event: Over, call: CallFacts, attempt: number) => void
  /** The fiber that waited for the run is gone, so nobody will get its result. */
  readonly abandoned: (reason: StopReason) => void
  /** An atomic scope around the run has failed, so the run's writes are to be undone. */
  readonly discarded: (note: Discarded) => void
  readonly decided: (node: number) => void
  readonly stopRequested: (call: CallFacts, reason?: StopReason) => void
  readonly effectChanged: (call: CallFacts, effect: EffectFact) => void
  readonly settled: (call: CallFacts) => void
  readonly noteApplied: (note: CallNote, call: CallFacts) => void
}

/**
 * Screens the calls of a run: it picks those that must be checked before their first attempt, such as a model's write
 * that may be a duplicate. Such a check may wait for an equal call, so this also follows the calls that run.
 * `engine/steps/screen.ts` implements this.
 */
export interface StartScreen {
  /** Whether a call that is ready to start must be checked first. The log stores the answer for replays. */
  readonly needsCheck: (call: CallFacts) => boolean
  readonly onStarted: (call: CallFacts) => void
  /** The call waits for a person, or for its retry. */
  readonly onPaused: (call: CallFacts) => void
  /** The call gets no further attempt. It settles at the end of this instant, or later. */
  readonly onOver: (call: CallFacts) => void
}
