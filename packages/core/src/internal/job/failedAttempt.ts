/**
 * The facts about an attempt that has just failed, from which `heldWrites.ts` decides how a `Program` tries its call
 * again.
 *
 * Say a payment gets a 503. It may have happened, so its next try is a *recovery*, as after a crash: that probes the
 * write, and repeats it if that is safe. A failed read only needs an ordinary retry. And a handler that has run other
 * tools must be replayed, which only the next execution of its job can do.
 */
import type * as Contract from "../../Contract.ts"
import { judgeFailure } from "../data/clients/judgeFailure.ts"
import * as ContractRules from "../data/contractRules.ts"
import type { Attempt } from "../engine/state/attempt.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import type { WriteWait } from "../log/inbox/records.ts"
import { type KnownEffect, mayBeInEffect } from "../run/effects.ts"
import type { Over } from "../run/event.ts"
import type { Hold } from "./holds.ts"
import { recoverOrphan } from "./recovery/orphans.ts"

/** A child run, and how many commits its caller had begun before it. */
export interface ChildRun {
  readonly live: LiveRun
  readonly commitsBefore: number
}

/** An attempt that has just failed. */
export interface FailedAttempt {
  readonly live: LiveRun
  readonly attempt: Attempt
  /** The event that reports its end, which the engine has not applied yet. */
  readonly end: Over
  readonly childRuns: ReadonlyArray<ChildRun>
  /**
   * Whether nobody has declared its error, and that error shows neither an outage nor a final answer. It may well go
   * away, so the call gets a few tries. False once those are used up. Unlike an unclassified error, it may be that of a
   * read.
   */
  readonly isUnexplained: boolean
}

/** Whether the contract allows a second request although the first may have happened. */
export const mayRepeat = (contract: Contract.Contract): boolean => ContractRules.mayRepeat(contract, /* acted */ true)

export const errorOf = ({ end }: Over): unknown => ("error" in end ? end.error : undefined)

/** The end of the pause that an error asks for, as with `Retry-After`, or 0. */
export const findRetryTime = ({ engine }: LiveRun, error: unknown): number => {
  const millis = judgeFailure(error).retryAfterMillis
  return millis > 0 ? engine.clock.currentTimeMillisUnsafe() + millis : 0
}

/** A write that its service has refused keeps the state `unknown`, so the state alone does not tell. */
export const isInDoubt = (effect: KnownEffect): boolean => mayBeInEffect(effect) && effect.isRefused !== true

/** Whether a model has streamed text to the user before it failed. The agent counts that in the attempt's `tally`. */
const hasShownText = (end: Over): boolean => end.tally?.["shown"] !== undefined

/**
 * Whether the handler can run again without the stored order of its child runs, commits and questions, which only the
 * next execution of the job reads. A model whose text has been shown needs that execution too.
 */
export const canRecoverInProcess = ({ attempt: { call, gate }, childRuns, end }: FailedAttempt): boolean =>
  childRuns.length === 0 &&
  (gate?.commitCount ?? 0) <= 1 &&
  [...call.history.questions.values()].every(({ kind }) => kind === "approval") &&
  !hasShownText(end)

/**
 * Returns what continues the call in this process, or `undefined` if only a replay can. `waits` says why it is held.
 */
export const findNextTry = (failed: FailedAttempt, waits: ReadonlyArray<WriteWait>): Hold["tryAgain"] => {
  const { attempt, end, live } = failed
  const { call } = attempt
  if (call.spec.contract.effect !== "none" && canRecoverInProcess(failed)) return () => recoverOrphan(live, call)
  // a call that has changed nothing needs no recovery, so an ordinary retry will do
  const hasOpenChildWrites = end.inside !== undefined
  const hasInboxEntry = waits.some(({ entry }) => entry !== undefined)
  const mayHaveChanges = call.effects.some(mayBeInEffect) || hasOpenChildWrites || hasInboxEntry
  if (mayHaveChanges || hasShownText(end)) return undefined
  return () => live.pushEnd(attempt, { ...end, result: "retry", delay: 0 })
}
