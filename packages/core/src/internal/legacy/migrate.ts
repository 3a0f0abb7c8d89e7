/**
 * Turns a snapshot into the state that a replay of a log would give, so that recovery can continue the run.
 *
 * A snapshot holds the events that the policies saw, but only the last state of each call. So we apply those events to
 * the `Run`, and then write the facts of each call. This is the one exception to "Read-only engine".
 *
 * - **Same state or none.** If the events do not lead every call to the state that the snapshot names, we refuse it.
 *   So a call that has ended never starts again.
 * - **Effects are inherited.** Stored effects get negative orders, so the gate treats them as those of an earlier
 *   process: it returns their values, and does not repeat them. A commit that only a probe has confirmed returns
 *   `undefined`, as it did in 7669f81.
 */
import * as Result from "effect/Result"
import * as Contract from "../../Contract.ts"
import * as Decision from "../decision/decision.ts"
import type { Question, StopReason } from "../../Format.ts"
import type * as Tool from "../../Tool.ts"
import * as codec from "../data/json/codec.ts"
import { defined, isSame } from "../data/json/json.ts"
import { isSamePlan } from "../log/encode.ts"
import { restoreError, type SavedError } from "../log/errors.ts"
import { unreadable } from "../plan/edit.ts"
import type { Compiled, Opening } from "../plan/node.ts"
import type { KnownEffect } from "../run/effects.ts"
import type { Event, Instant, Reply } from "../run/event.ts"
import type { CallFacts } from "../run/facts.ts"
import type { AttemptEnd } from "../run/outcomeRules.ts"
import type { Run } from "../run/runState.ts"
import type { Call, Snapshot } from "./format.ts"
import { acts, results, type Step, stepTypes } from "./steps.ts"
import { stateOf } from "./take.ts"

/** The names and rules under which a snapshot's run began. 7669f81 derived all names from the run id. */
export const beginningOf = ({ fanout, runId }: Snapshot): NonNullable<Snapshot["fanout"]["opening"]> =>
  fanout.opening ?? { rules: 1, keys: runId, questionIds: runId }

const approvalIdOf = (snapshot: Snapshot, call: string): string =>
  `${beginningOf(snapshot).questionIds}${call}?approval`

/**
 * Gives a new run the identity of the snapshot. A call that has started needs no approval that it was not asked for. A
 * snapshot cannot hold a rule that is a function, so the rule's demands remain unless the resume `hasRule` of its own.
 */
export const openingOf = (snapshot: Snapshot, fresh: Opening, compiled: Compiled, hasRule: boolean): Opening => {
  const { approveFirst: _first, lines: _lines, ruled: _ruled, ...rest } = fresh
  const prompts = new Map(snapshot.questions.map(({ id, prompt }) => [id, prompt]))
  const approvals = compiled.calls().flatMap(({ id, index }, i) => {
    const saved = snapshot.fanout.calls[i]
    const needed = fresh.approvals.get(index) ?? (hasRule ? undefined : saved?.approvalPrompt)
    const prompt = prompts.get(approvalIdOf(snapshot, id)) ?? (saved?.attempts === 0 ? needed : undefined)
    return prompt === undefined ? [] : [[index, prompt] as const]
  })
  const { concurrency } = snapshot.settings
  return { ...rest, ...beginningOf(snapshot), id: snapshot.runId, concurrency, approvals: new Map(approvals) }
}

/** The places where a plan and its tools differ from those of the snapshot. */
export const differencesOf = ({ fanout }: Snapshot, compiled: Compiled): ReadonlyArray<string> => {
  if (!isSamePlan(compiled, fanout.plan) || compiled.calls().length !== fanout.calls.length) return ["/plan"]
  return compiled.calls().flatMap(({ contract, id, tool }, i) => {
    const saved = fanout.calls[i]!
    const isSameCall = saved.id === id && isSame(Contract.toData(contract), saved.contract)
    return isSameCall && (saved.end === undefined || endOf(saved.end, tool) !== undefined) ? [] : [id]
  })
}

const errorOf = (saved: NonNullable<Call["lastError"]>, tool: Tool.Any): unknown =>
  restoreError((saved.of === "log" ? saved.error : saved) as SavedError, tool)

/** Returns `undefined` if the tool's schema rejects the stored result. */
const endOf = (saved: NonNullable<Call["end"]>, tool: Tool.Any): AttemptEnd | undefined => {
  if (saved.end !== "success")
    return { _tag: saved.end, ...defined({ error: saved.error && errorOf(saved.error, tool) }) } as AttemptEnd
  const value = codec.restore(tool.success, saved.json)
  if (Result.isFailure(value)) return undefined
  return { _tag: "success", value: value.success, ...codec.encodedBy(codec.of(tool.success).mask, saved.json) }
}

interface Stored {
  readonly saved: Call
  readonly end: AttemptEnd | undefined
  readonly approval: Question | undefined
  /** Whether the journal has the call's effects. 7669f81 wrote that of a tool without a gate only when the call settled. */
  readonly isTold: boolean
}

/**
 * Brings a run that has not opened to the state of the snapshot. Returns the first contradiction ("Same state or
 * none").
 */
export const migrate = (snapshot: Snapshot, run: Run, now: Instant): string | undefined => {
  const { calls, deadlines, opening, steps } = snapshot.fanout
  const questions = new Map(snapshot.questions.map((question) => [question.id, question]))
  const stored = new Map(
    run.compiled.calls().map(({ contract, id, index, tool }, i): [number, Stored] => {
      const saved = calls[i]!
      const approval = questions.get(approvalIdOf(snapshot, id))
      const isTold = opening !== undefined || saved.state !== "over" || !Contract.actsAtStart(contract)
      return [index, { saved, approval, isTold, end: saved.end && endOf(saved.end, tool) }]
    })
  )
  const wrong = steps.flat().find((step) => !isPossible(step, run, stored.has(step.node)))
  if (wrong !== undefined) return `node ${wrong.node} cannot have the event ${JSON.stringify(wrong)}`
  applySteps(snapshot, run, stored, now)
  if (!Decision.isIdle(run.core, 0)) return "its steps do not lead to a suspension"
  const firstOrder = calls.flatMap(({ effects }) => effects).reduce((most, { order }) => Math.max(most, order + 1), 0)
  for (const [index, one] of stored) {
    const call = run.calls.get(index)!
    const why = contradictionIn(run, call, one)
    if (why !== undefined) return `call ${call.spec.id} ${why}`
    writeQuestions(snapshot, call, one, questions)
    writeFacts(run, call, one, firstOrder, now)
  }
  // the process that left these calls behind is responsible for them
  run.leftBehind.clear()
  const left = new Map(deadlines.map(({ left, node }) => [node, left]))
  for (const due of [...run.due.values()]) {
    if (due.left === undefined || !Decision.isActive(run.core, due.node)) run.due.delete(due.node)
    else if (left.has(due.node)) run.due.set(due.node, { ...due, left: left.get(due.node)! })
    else return `it does not say how much is left of the deadline of node ${due.node}`
  }
  return undefined
}

const ofPolicies = new Set(["undone", "grace", "stagger", "deadline"])

const isPossible = ({ acted, node, result, type }: Step, { compiled }: Run, isCall: boolean): boolean =>
  stepTypes.includes(type) &&
  results.includes(result) &&
  acts.includes(acted) &&
  (isCall || (ofPolicies.has(type) && compiled.nodes[node] !== undefined))

const applySteps = ({ fanout }: Snapshot, run: Run, stored: ReadonlyMap<number, Stored>, now: Instant): void => {
  const eventOf = (step: Step): Event => {
    if (step.type === "answered") approve(run, step.node, stored.get(step.node)!, now)
    if (step.type !== "ended" && step.type !== "leftBehind") return step as Event
    const end = step.result === "retry" ? undefined : stored.get(step.node)!.end
    return { ...step, attempt: run.calls.get(step.node)!.attempts, end: end ?? { _tag: "noAnswer" } } as Event
  }
  // 7669f81 started any number of calls in one instant
  const startRest = () => {
    while (fanout.opening === undefined && Decision.canStartMore(run.core)) run.apply([], now)
  }
  // the steps do not include grants, so every attempt begins at once
  const { isShared } = run
  run.isShared = false
  run.steps = []
  run.open(now)
  startRest()
  let hasEditedResource = false
  for (const instant of fanout.steps) {
    const events = instant.map(eventOf)
    hasEditedResource ||= run.isShared
    run.isShared = false
    run.apply(events, now)
    startRest()
  }
  run.isShared = isShared || hasEditedResource
}

/** Applies the approval of a call at the point where the policies learned of it. */
const approve = (run: Run, node: number, { approval, saved: { edit } }: Stored, now: Instant): void => {
  if (approval === undefined && run.needsCheck(node)) run.note({ type: "cleared", call: node }, now)
  if (approval?.state !== "answered" || run.calls.get(node)!.approval !== undefined) return
  const reply: Reply = { _tag: "answer", json: approval.answer, ...defined({ edit }) }
  run.note({ type: "question", node, attempt: 0, ordinal: -1, question: approval }, now)
  run.note({ type: "reply", node, question: approval.id, reply }, now)
}

const contradictionIn = ({ core }: Run, call: CallFacts, { approval, end, saved }: Stored): string | undefined => {
  const isOver = (state: Call["state"]) => state === "over" || state === "settled"
  const state = stateOf(core, call)
  if (state !== saved.state && !(isOver(state) && isOver(saved.state))) return `is not ${saved.state} by its steps`
  if (Decision.verdict(core, call.spec.index) === "succeeded" && end?._tag !== "success")
    return "has succeeded, but has no result"
  if (!isOver(state) && end !== undefined) return "has a result, but has not ended"
  if (saved.approved !== (approval?.state === "answered")) return "disagrees with its approval"
  return call.spec.params === unreadable ? "was approved with parameters that its tool now rejects" : undefined
}

const writeQuestions = (
  snapshot: Snapshot,
  call: CallFacts,
  { approval, saved }: Stored,
  questions: ReadonlyMap<string, Question>
): void => {
  const { id: path, index: node } = call.spec
  const note = (question: Question | undefined) => {
    if (question !== undefined) call.note({ type: "question", node, attempt: 0, ordinal: -1, question })
  }
  note(approval)
  for (const { answer = null, denied, ordinal, prompt } of saved.replies) {
    const id = `${beginningOf(snapshot).questionIds}${path}?${ordinal}`
    const question = questions.get(id)
    if (question === undefined) continue
    // a later attempt may have asked something else under this id
    note({ ...question, prompt })
    const reply: Reply = denied === undefined ? { _tag: "answer", json: answer } : { _tag: "denied", ...denied }
    call.note({ type: "reply", node, question: id, reply })
    note(question)
  }
  for (const id of saved.open) note(questions.get(id))
}

const writeFacts = (
  run: Run,
  call: CallFacts,
  { end, isTold, saved }: Stored,
  firstOrder: number,
  now: Instant
): void => {
  const { attempts, lastError, retries, settledAt, startedAt, stoppedBy } = saved
  const { contract, index: node, tool } = call.spec
  const effects = saved.effects.map(({ adopted, answered, order, undo: _, value, ...effect }) => {
    // a tool that commits at start has one effect, whose value is the result of the call
    const isResult = !adopted && end?._tag === "success" && Contract.actsAtStart(contract)
    const known: KnownEffect = {
      ...effect,
      ...(isResult ? { value: end.value, hasValue: true } : { value, hasValue: answered }),
      ...{ order: order - firstOrder, before: "absent", isTold }
    }
    return { adopted, known }
  })
  const history = call.writable
  for (const { adopted, known } of effects.sort((a, b) => a.known.ordinal - b.known.ordinal))
    if (adopted) call.note({ type: "childClosed", node, effects: [known], hasLeftBehind: false })
    else {
      call.note({ type: "intended", node, attempt: attempts, effect: known })
      call.changeEffect(known.order, () => known)
    }
  const error = lastError && errorOf(lastError, tool)
  history.last = error === undefined ? undefined : { end: { _tag: "failure", error }, error, stop: undefined }
  history.orphans = Math.max(0, attempts - retries - (call.isRunning || end !== undefined ? 1 : 0))
  // the next attempt of a call that is held back must find its effects, as the repetition of an orphan does ("Effects
  // are inherited")
  history.repeats = attempts > 0 && !call.isRunning ? attempts + 1 : undefined
  history.shortage = saved.shortage
  history.cleanup = saved.cleanup
  history.late = saved.late
  history.leftBehind = saved.leftBehind
  const timeout = stoppedBy?.source === "timeout" ? (call.stop?.timeout ?? run.timeoutOf(call.spec)) : undefined
  call.stop = stoppedBy && { reason: stoppedBy as StopReason, ...defined({ timeout }) }
  call.attempts = attempts
  call.end = end
  call.startedAt = startedAt === undefined ? undefined : { ...now, time: startedAt }
  if (call.settledAt !== undefined) call.settle({ ...now, time: settledAt ?? now.time })
}
