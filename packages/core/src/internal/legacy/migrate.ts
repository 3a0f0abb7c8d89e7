/**
 * Turns a snapshot into the state that a replay of a log would give, so that recovery can continue the run.
 *
 * A snapshot holds the events that the policies saw, but only the last state of each call. So we apply those events to
 * the `Run`, and then write the facts of each call. Nothing else changes a `Run` from outside
 * ("Read-only engine").
 *
 * A **step** is one of those events, and an **instant** is a batch of them. A run's **opening** holds the facts that are fixed
 * when it starts. 7669f81 is the commit of the oldest version whose snapshots still open.
 *
 * A **note** is an event that changes the facts of a call, and that the policies do not see. A side effect is
 * **adopted** if a child run of the call has made it. `format.ts` explains the stored keys.
 *
 * - **Same state or none.** If the events do not lead every call to the state that the snapshot names, we refuse it.
 *   So a call that has ended never starts again.
 * - **Effects are inherited.** Stored effects get negative orders, so `Commit.run` treats them as those of an earlier
 *   process: it returns their values, and does not repeat them. A commit that only a probe has confirmed returns
 *   `undefined`, as it did in 7669f81.
 */
import * as Result from "effect/Result"
import * as Contract from "../../Contract.ts"
import * as Decision from "../decision/decision.ts"
import type { Question, StopReason } from "../../Format.ts"
import type * as Tool from "../../Tool.ts"
import * as codec from "../data/json/codec.ts"
import { omitUndefined, isSameJson } from "../data/json/json.ts"
import { isSamePlan } from "../log/encode.ts"
import { restoreError, type SavedError } from "../log/errors.ts"
import { unreadableEdit } from "../plan/edit.ts"
import type { CompiledPlan, Opening } from "../plan/node.ts"
import type { KnownEffect } from "../run/effects.ts"
import type { Event, Instant, Reply } from "../run/event.ts"
import type { CallFacts } from "../run/facts.ts"
import type { AttemptEnd } from "../run/outcomeRules.ts"
import type { Run } from "../run/runState.ts"
import type { Call, Snapshot } from "./format.ts"
import { stepActedValues, stepResults, type Step, stepTypes } from "./steps.ts"
import { snapshotStateOf } from "./take.ts"

/** The names and rules under which a snapshot's run began. 7669f81 derived all names from the run id. */
export const savedOpeningOf = ({ fanout, runId }: Snapshot): NonNullable<Snapshot["fanout"]["opening"]> =>
  fanout.opening ?? { rules: 1, keys: runId, questionIds: runId }

const rootNode = 0

/** Numbers a question as an approval, which comes before attempt 1, and before question 0 of a handler. */
const beforeFirstAttempt = { attempt: 0, ordinal: -1 } as const

const approvalIdOf = (snapshot: Snapshot, call: string): string =>
  `${savedOpeningOf(snapshot).questionIds}${call}?approval`

/**
 * Gives a new run the identity of the snapshot. A call that has started needs no approval that it was not asked for. A
 * snapshot cannot hold a rule that is a function, so the rule's demands remain unless the resume `hasApprovalRule` of its own.
 */
export const restoreOpening = (
  snapshot: Snapshot,
  newOpening: Opening,
  compiled: CompiledPlan,
  hasApprovalRule: boolean
): Opening => {
  // The snapshot decides these three: whether writes wait for all approvals, the order of calls on each resource
  // (`lines`), and the calls that `authorize` judges in advance (`ruled`).
  const { approveFirst: _first, lines: _lines, ruled: _ruled, ...rest } = newOpening
  const prompts = new Map(snapshot.questions.map(({ id, prompt }) => [id, prompt]))
  const approvals = compiled.calls().flatMap(({ id, index }, i) => {
    const saved = snapshot.fanout.calls[i]
    const requiredPrompt = newOpening.approvals.get(index) ?? (hasApprovalRule ? undefined : saved?.approvalPrompt)
    // Keep the prompt that a person was shown. Otherwise only a call that has not started needs one.
    const prompt = prompts.get(approvalIdOf(snapshot, id)) ?? (saved?.attempts === 0 ? requiredPrompt : undefined)
    return prompt === undefined ? [] : [[index, prompt] as const]
  })
  const { concurrency } = snapshot.settings
  return { ...rest, ...savedOpeningOf(snapshot), id: snapshot.runId, concurrency, approvals: new Map(approvals) }
}

/** Lists where a plan and its tools differ from those of the snapshot: `/plan`, or the ids of calls. */
export const listPlanDifferences = ({ fanout }: Snapshot, compiled: CompiledPlan): ReadonlyArray<string> => {
  if (!isSamePlan(compiled, fanout.plan) || compiled.calls().length !== fanout.calls.length) return ["/plan"]
  return compiled.calls().flatMap(({ contract, id, tool }, i) => {
    const saved = fanout.calls[i]!
    const isSameCall = saved.id === id && isSameJson(Contract.toData(contract), saved.contract)
    const isEndReadable = () => saved.end === undefined || restoreAttemptEnd(saved.end, tool) !== undefined
    return isSameCall && isEndReadable() ? [] : [id]
  })
}

const restoreSavedError = (saved: NonNullable<Call["lastError"]>, tool: Tool.Any): unknown =>
  // `of: "log"` wraps an error in the format of the log.
  restoreError((saved.of === "log" ? saved.error : saved) as SavedError, tool)

/** Returns `undefined` if the tool's schema rejects the stored result. */
const restoreAttemptEnd = (saved: NonNullable<Call["end"]>, tool: Tool.Any): AttemptEnd | undefined => {
  if (saved.end !== "success")
    return {
      _tag: saved.end,
      ...omitUndefined({ error: saved.error && restoreSavedError(saved.error, tool) })
    } as AttemptEnd
  const value = codec.restoreResult(tool.success, saved.json)
  if (Result.isFailure(value)) return undefined
  return { _tag: "success", value: value.success, ...codec.withMaskedCopy(codec.of(tool.success).mask, saved.json) }
}

interface SavedCall {
  readonly saved: Call
  readonly end: AttemptEnd | undefined
  readonly approval: Question | undefined
  /** Whether the journal has the call's effects. 7669f81 wrote that of a tool without `Commit.run` only when the call settled. */
  readonly isInJournal: boolean
}

/**
 * Brings a run that has not opened to the state of the snapshot. Returns the first contradiction between its
 * events and the state that it names ("Same state or none").
 */
export const migrate = (snapshot: Snapshot, run: Run, now: Instant): string | undefined => {
  const { calls, deadlines, opening, steps } = snapshot.fanout
  const questions = new Map(snapshot.questions.map((question) => [question.id, question]))
  const savedCalls = new Map(
    run.compiled.calls().map(({ contract, id, index, tool }, i): [number, SavedCall] => {
      const saved = calls[i]!
      const approval = questions.get(approvalIdOf(snapshot, id))
      const isInJournal = opening !== undefined || saved.state !== "over" || !Contract.actsAtStart(contract)
      return [index, { saved, approval, isInJournal, end: saved.end && restoreAttemptEnd(saved.end, tool) }]
    })
  )
  const impossibleStep = steps.flat().find((step) => !isValidStep(step, run, savedCalls.has(step.node)))
  if (impossibleStep !== undefined)
    return `node ${impossibleStep.node} cannot have the event ${JSON.stringify(impossibleStep)}`
  applySteps(snapshot, run, savedCalls, now)
  if (!Decision.isIdle(run.decisionState, rootNode)) return "its steps do not lead to a suspension"
  // subtracting this makes the order of every stored effect negative ("Effects are inherited")
  const orderOffset = calls
    .flatMap(({ effects }) => effects)
    .reduce((maximum, { order }) => Math.max(maximum, order + 1), 0)
  for (const [index, savedCall] of savedCalls) {
    const call = run.calls.get(index)!
    const contradiction = findContradiction(run, call, savedCall)
    if (contradiction !== undefined) return `call ${call.spec.id} ${contradiction}`
    restoreQuestions(snapshot, call, savedCall, questions)
    restoreCallFacts(run, call, savedCall, orderOffset, now)
  }
  // stopped calls that were still running at the suspension belong to the process that ran them
  run.leftBehindCalls.clear()
  // keep only the timers of active deadlines, with the time that remained at the suspension
  const remainingMillis = new Map(deadlines.map(({ left, node }) => [node, left]))
  for (const timer of [...run.timersByNode.values()]) {
    // Only a paused deadline has `left`, its remaining milliseconds.
    if (timer.left === undefined || !Decision.isActive(run.decisionState, timer.node))
      run.timersByNode.delete(timer.node)
    else if (remainingMillis.has(timer.node))
      run.timersByNode.set(timer.node, { ...timer, left: remainingMillis.get(timer.node)! })
    else return `it does not say how much is left of the deadline of node ${timer.node}`
  }
  return undefined
}

const policyEventTypes = new Set(["undone", "grace", "stagger", "deadline"])

const isValidStep = ({ acted, node, result, type }: Step, { compiled }: Run, isCall: boolean): boolean =>
  stepTypes.includes(type) &&
  stepResults.includes(result) &&
  stepActedValues.includes(acted) &&
  (isCall || (policyEventTypes.has(type) && compiled.nodes[node] !== undefined))

const applySteps = ({ fanout }: Snapshot, run: Run, savedCalls: ReadonlyMap<number, SavedCall>, now: Instant): void => {
  const eventOf = (step: Step): Event => {
    if (step.type === "answered") applyApproval(run, step.node, savedCalls.get(step.node)!, now)
    if (step.type !== "ended" && step.type !== "leftBehind") return step as Event
    const end = step.result === "retry" ? undefined : savedCalls.get(step.node)!.end
    return { ...step, attempt: run.calls.get(step.node)!.attempts, end: end ?? { _tag: "noAnswer" } } as Event
  }
  // 7669f81 started any number of calls in one instant, whereas the decision core now starts a limited number. So for its
  // snapshots, which have no `opening`, apply empty instants until all calls have started.
  const startRemainingCalls = () => {
    while (fanout.opening === undefined && Decision.canStartMore(run.decisionState)) run.apply([], now)
  }
  // `needsSessionPermits` makes each attempt wait until the session grants it a permit and budget. The steps do not include those
  // grants, so switch it off while applying them. An approval that edits a call's resource may switch it on again.
  const { needsSessionPermits } = run
  run.needsSessionPermits = false
  run.legacySteps = []
  run.open(now)
  startRemainingCalls()
  let hasEditedResource = false
  for (const instant of fanout.steps) {
    const events = instant.map(eventOf)
    hasEditedResource ||= run.needsSessionPermits
    run.needsSessionPermits = false
    run.apply(events, now)
    startRemainingCalls()
  }
  run.needsSessionPermits = needsSessionPermits || hasEditedResource
}

/** Applies the approval of a call at the point where the policies learned of it. */
const applyApproval = (run: Run, node: number, { approval, saved: { edit } }: SavedCall, now: Instant): void => {
  // `cleared`: the check before the start has let the call through
  if (approval === undefined && run.needsStartCheck(node)) run.applyNote({ type: "cleared", call: node }, now)
  if (approval?.state !== "answered" || run.calls.get(node)!.approval !== undefined) return
  const reply: Reply = { _tag: "answer", json: approval.answer, ...omitUndefined({ edit }) }
  run.applyNote({ type: "question", node, ...beforeFirstAttempt, question: approval }, now)
  run.applyNote({ type: "reply", node, question: approval.id, reply }, now)
}

const findContradiction = (
  { decisionState }: Run,
  call: CallFacts,
  { approval, end, saved }: SavedCall
): string | undefined => {
  const hasEnded = (state: Call["state"]) => state === "over" || state === "settled"
  const state = snapshotStateOf(decisionState, call)
  if (state !== saved.state && !(hasEnded(state) && hasEnded(saved.state))) return `is not ${saved.state} by its steps`
  if (Decision.verdict(decisionState, call.spec.index) === "succeeded" && end?._tag !== "success")
    return "has succeeded, but has no result"
  if (!hasEnded(state) && end !== undefined) return "has a result, but has not ended"
  if (saved.approved !== (approval?.state === "answered")) return "disagrees with its approval"
  return call.spec.params === unreadableEdit ? "was approved with parameters that its tool now rejects" : undefined
}

const restoreQuestions = (
  snapshot: Snapshot,
  call: CallFacts,
  { approval, saved }: SavedCall,
  questions: ReadonlyMap<string, Question>
): void => {
  const { id: path, index: node } = call.spec
  const recordQuestion = (question: Question | undefined) => {
    if (question !== undefined) call.applyNote({ type: "question", node, ...beforeFirstAttempt, question })
  }
  recordQuestion(approval)
  for (const { answer = null, denied, ordinal, prompt } of saved.replies) {
    const id = `${savedOpeningOf(snapshot).questionIds}${path}?${ordinal}`
    const question = questions.get(id)
    if (question === undefined) continue
    // a later attempt may have asked something else under this id
    recordQuestion({ ...question, prompt })
    const reply: Reply = denied === undefined ? { _tag: "answer", json: answer } : { _tag: "denied", ...denied }
    call.applyNote({ type: "reply", node, question: id, reply })
    recordQuestion(question)
  }
  for (const id of saved.open) recordQuestion(questions.get(id))
}

const restoreCallFacts = (
  run: Run,
  call: CallFacts,
  { end, isInJournal, saved }: SavedCall,
  orderOffset: number,
  now: Instant
): void => {
  const { attempts, lastError, retries, settledAt, startedAt, stoppedBy } = saved
  const { contract, index: node, tool } = call.spec
  const effects = saved.effects.map(({ adopted, answered, order, undo: _, value, ...effect }) => {
    // a tool that commits at start has one effect, whose value is the result of the call
    const valueIsCallResult = !adopted && end?._tag === "success" && Contract.actsAtStart(contract)
    // `before` is the state before the latest repetition, and `isTold` says whether the journal has the current state
    const knownEffect: KnownEffect = {
      ...effect,
      ...(valueIsCallResult ? { value: end.value, hasValue: true } : { value, hasValue: answered }),
      ...{ order: order - orderOffset, before: "absent", isTold: isInJournal }
    }
    return { adopted, knownEffect }
  })
  const history = call.mutableHistory
  for (const { adopted, knownEffect } of effects.sort((a, b) => a.knownEffect.ordinal - b.knownEffect.ordinal))
    if (adopted) call.applyNote({ type: "childClosed", node, effects: [knownEffect], hasLeftBehind: false })
    else {
      call.applyNote({ type: "intended", node, attempt: attempts, effect: knownEffect })
      call.changeEffect(knownEffect.order, () => knownEffect)
    }
  const error = lastError && restoreSavedError(lastError, tool)
  history.previousAttempt =
    error === undefined ? undefined : { end: { _tag: "failure", error }, error, stop: undefined }
  // An orphan is an attempt whose process ended before it did. The snapshot does not count them, so take the attempts
  // that are neither retried nor the current one.
  history.orphanCount = Math.max(0, attempts - retries - (call.isRunning || end !== undefined ? 1 : 0))
  // the next attempt of a call that is held back must find its effects, as the repetition of an orphan does ("Effects
  // are inherited")
  history.attemptAfterOrphan = attempts > 0 && !call.isRunning ? attempts + 1 : undefined
  history.shortage = saved.shortage
  history.cleanup = saved.cleanup
  history.lateAttempts = saved.late
  history.leftBehind = saved.leftBehind
  const timeout = stoppedBy?.source === "timeout" ? (call.stop?.timeout ?? run.timeoutMillisOf(call.spec)) : undefined
  call.stop = stoppedBy && { reason: stoppedBy as StopReason, ...omitUndefined({ timeout }) }
  call.attempts = attempts
  call.end = end
  call.startedAt = startedAt === undefined ? undefined : { ...now, time: startedAt }
  if (call.settledAt !== undefined) call.settle({ ...now, time: settledAt ?? now.time })
}
