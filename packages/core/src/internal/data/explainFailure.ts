/**
 * Says why a run has failed, for a programmer: which call to blame, and what to do about it. Reads a report or its JSON
 * form, so Effects and promises get the same answer.
 *
 * - **A doubt comes first.** If the write of that call may have happened, its error does not count. So a timeout always
 *   means that the call has changed nothing.
 * - **The innermost call is to blame.** A composite tool only passes a failure on.
 *
 * No model reads these texts, and no log stores them.
 */
import type * as Format from "../../Format.ts"
import type { Blame, InDoubt } from "./blame.ts"
import { requestIdOf } from "./requestId.ts"

interface Call<Self> extends Pick<Format.CallReport, "effects" | "id" | "settledAt" | "stoppedBy" | "tool"> {
  readonly runId?: string
  readonly calls?: ReadonlyArray<Self>
}

/** How a call has ended. `reason` is absent without an error, and if the error is the tool's own. */
export interface CallEnd {
  readonly outcome: Format.CallReport["outcome"]
  readonly reason: { readonly _tag: string; readonly hasHappened?: boolean } | undefined
}

export interface Explanation<C> {
  readonly culprit: C
  readonly blame: Blame
  /** Present if it replaces the reason of the culprit. */
  readonly doubt: InDoubt | undefined
}

const hasFailed = ({ outcome }: CallEnd): boolean => ["Failed", "Unknown", "Denied"].includes(outcome)

const isUnknown = ({ refused, state }: Format.EffectReport): boolean => state === "unknown" && refused !== true

/** See "The innermost call is to blame". The failure that a handler lets through is that of its last failed run. */
const findInnermost = <C extends Call<C>>(call: C, endOf: (call: C) => CallEnd): C => {
  const failed = call.calls?.filter((inner) => hasFailed(endOf(inner))) ?? []
  const ofLastRun = failed.filter(({ runId }) => runId === failed.at(-1)!.runId)
  const inner = ofLastRun.find(({ stoppedBy }) => stoppedBy === undefined) ?? ofLastRun[0]
  if (inner === undefined) return call
  const { outcome, reason } = endOf(call)
  // with an error of its own, the handler may have handled the inner failure, but it cannot have settled a doubt
  const isPassedOn = outcome === "Denied" || reason?._tag === "InnerFailed"
  return isPassedOn || inner.effects.some(isUnknown) ? findInnermost(inner, endOf) : call
}

const findDoubt = ({ effects }: Call<unknown>, { outcome }: CallEnd, subject: string): InDoubt | undefined => {
  const unknown = effects.filter(isUnknown)
  const unanswered = outcome === "Unknown" ? effects.filter(({ state }) => state === "committed") : []
  const hasHappened = unknown.length === 0
  const requestIds = (hasHappened ? unanswered : unknown).map(({ key }) => requestIdOf(key))
  if (requestIds.length === 0) return undefined
  const lookUp = `look request ${requestIds.join(", ")} up at its service`
  const message = hasHappened
    ? `${subject} has happened, but its result is lost: do not repeat it, and ${lookUp}`
    : `${subject} may have happened: before you repeat it, ${lookUp}, or let the inbox settle it`
  return { _tag: "InDoubt", hasHappened, requestIds, message }
}

const adviseOn = ({ outcome, reason }: CallEnd): string => {
  if (outcome === "Denied") return "was denied, or nobody answered in time: tell your user, and do not repeat it"
  if (reason === undefined) return "failed: to catch its own error, add Fanout.unwrap"
  if (reason._tag === "TimedOut")
    return "timed out: raise its timeout, let it call Attempt.progress, or find out why it hangs"
  if (reason._tag !== "RepeatRefused") return `failed with ${reason._tag}: look that up in the manual's errors.md`
  return reason.hasHappened === true
    ? "repeats a write that has happened: answer with a conflict, or release its identity if that write was reversed"
    : "repeats a write that still runs or may have happened: try again once that has ended, or the inbox has settled it"
}

/** Explains the failure of one call of a plan. */
export const explainCall = <C extends Call<C>>(call: C, endOf: (call: C) => CallEnd): Explanation<C> => {
  const innermost = findInnermost(call, endOf)
  const place = innermost === call ? `at ${call.id}` : `inside "${call.tool}" at ${call.id}`
  const subject = `"${innermost.tool}" ${place}`
  const innerEnd = endOf(innermost)
  const doubt = findDoubt(innermost, innerEnd, subject)
  // the error of an inner tool does not leave its composite tool, so that keeps its own reason
  const hasOwnError = innerEnd.reason === undefined && innerEnd.outcome !== "Denied"
  const culprit = hasOwnError && doubt === undefined ? call : innermost
  const advice = doubt?.message ?? `${subject} ${adviseOn(endOf(culprit))}`
  return { culprit, doubt, blame: { tool: innermost.tool, call: call.id, advice } }
}

/**
 * Explains a failed run by the call that has decided it. Without one, as after a deadline, only a doubt explains it.
 * The same holds if an undo has failed, because a caller that handled the reason would never learn of that.
 */
export const explainFailure = <C extends Call<C>>(
  { calls }: { readonly calls: ReadonlyArray<C> },
  decider: C | undefined,
  endOf: (call: C) => CallEnd,
  changesOfScope: ReadonlyArray<Pick<Format.Change, "state">>
): Explanation<C> | undefined => {
  const changes = [...changesOfScope, ...calls.flatMap(({ effects }) => effects)]
  const hasUndoFailed = changes.some(({ state }) => state === "compensationFailed")
  const explanations = (decider === undefined ? calls : [decider]).map((call) => explainCall(call, endOf))
  return decider === undefined || hasUndoFailed ? explanations.find(({ doubt }) => doubt) : explanations[0]
}

/** Whether a call was denied because nobody answered in time. */
export const hasQuestionExpired = (questions: ReadonlyArray<Format.Question>, { id, runId }: Call<unknown>): boolean =>
  questions.some((one) => one.state === "expired" && one.call === id && one.runId === (runId ?? one.runId))
