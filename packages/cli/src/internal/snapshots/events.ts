/**
 * Turns the steps of a snapshot into the events that a log would hold, and applies them to a run of stubs, which tells
 * the calls that they start.
 *
 * - **Same state or none.** If the events do not lead every call to the state that the snapshot names, we refuse it.
 *   So a call that has ended never starts again.
 * - **Last facts only.** A snapshot has only the last state of each effect and question, so one attempt gets them all.
 */
import type { Question } from "@toolscope/core"
import * as Decision from "@toolscope/core/internal/shared/decision"
import {
  type CallFacts,
  decodeEvent,
  type Event,
  type Note,
  type RunEvents,
  type Run
} from "@toolscope/core/internal/shared/storedRuns"
import type { Json } from "effect/Schema"
import { damaged, NotImportable, type SavedCall, type SavedEffect, type Snapshot, type Step } from "./format.ts"
import { makeStubRun, namesOf, type Opened } from "./opening.ts"

/** The events of one tick, and the deadlines whose time runs until the next tick. */
export interface TimedRunEvents {
  readonly runEvents: RunEvents
  readonly runningDeadlines: ReadonlyArray<number>
}

interface Call {
  readonly node: number
  readonly saved: SavedCall
  readonly questions: ReadonlyArray<Question.Question>
  retryCount: number
  hasHandlerFacts: boolean
}

const rootNode = 0
const approvalOrdinal = -1

/** Later snapshots wrap an error in the format of the log. The oldest ones have that format themselves. */
const errorOf = (saved: SavedCall["lastError"]): Json | undefined => (saved?.["of"] === "log" ? saved["error"] : saved)

/** The orders of a log begin at 1. */
const factOf = ({ adopted: _, answered, order, ...fact }: SavedEffect) => ({
  ...fact,
  order: order + 1,
  hasValue: answered
})

const actsAtStart = ({ contract }: SavedCall): boolean => contract.effect !== "none" && contract.commit !== "marked"

export class EventWriter {
  readonly eventsByTick: Array<TimedRunEvents> = []
  readonly run: Run
  private readonly snapshot: Snapshot
  private readonly calls: ReadonlyMap<number, Call>
  private readonly customQuorums: ReadonlyArray<number>
  private readonly storedQuestions = new Map<string, "open" | "closed">()
  /** The used budget, until an event has taken it. */
  private uncharged: object | undefined

  constructor(snapshot: Snapshot, opened: Opened) {
    const { calls, used } = snapshot.fanout
    const questionsByCall = Map.groupBy(snapshot.questions, ({ call }) => call)
    const { wallClock: _, ...amounts } = used
    this.snapshot = snapshot
    this.run = makeStubRun(opened)
    this.uncharged = snapshot.settings.budget && amounts
    this.calls = new Map(
      this.run.compiled.calls().map(({ id, index: node }, i) => {
        const questions = questionsByCall.get(id) ?? []
        return [node, { node, saved: calls[i]!, questions, retryCount: 0, hasHandlerFacts: false }]
      })
    )
    // We lack the function `agree` of a quorum, but equal results agree under any. `checkQuorums` refuses the others.
    const { nodes } = this.run.compiled
    this.customQuorums = nodes.flatMap(({ node }, i) =>
      node.policy === "quorum" && node.agree === "custom" ? [i] : []
    )
    for (const quorum of this.customQuorums) Object.assign(nodes[quorum]!.node, { agree: true })
  }

  /** Writes all events, or throws. */
  write(): this {
    this.storeInstant([])
    for (const steps of this.snapshot.fanout.steps) this.storeInstant(steps.map((step) => this.eventOf(step)))
    for (const call of this.calls.values()) this.storeLastFacts(call)
    this.checkQuorums()
    for (const call of this.calls.values()) {
      const contradiction = this.findContradiction(call)
      if (contradiction !== undefined) throw damaged(`call ${call.saved.id} ${contradiction}`)
    }
    if (!this.run.isClosed && !Decision.isIdle(this.run.decisionState, rootNode))
      throw damaged("its steps do not lead to a suspension")
    return this
  }

  private factsOf({ node }: Call): CallFacts {
    return this.run.calls.get(node)!
  }

  private addRunEvents(events: ReadonlyArray<object>, starts: ReadonlyArray<number>): void {
    const { agreements, opening, timersByNode } = this.run
    const runningDeadlines = [...timersByNode.values()].flatMap(({ left, node, type }) =>
      type === "deadline" && left === undefined ? [node] : []
    )
    const runEvents = {
      run: opening.place,
      events: events as ReadonlyArray<Json>,
      starts,
      ...agreements.takeFindings()
    }
    this.eventsByTick.push({ runEvents, runningDeadlines })
  }

  private storeInstant(events: ReadonlyArray<object>): void {
    const { run, snapshot } = this
    const now = { time: snapshot.takenAt, age: 0 }
    const decoded = events.map((event) => decodeEvent(event as Json, run.compiled) as Event)
    const { requests, starts } = this.eventsByTick.length === 0 ? run.open(now) : run.apply(decoded, now)
    this.addRunEvents(
      events,
      starts.map(({ spec }) => spec.index)
    )
    // a snapshot omits the waits for permits
    if (requests.length > 0) this.storeInstant(requests.map(({ spec }) => this.grantOf(spec.index)))
    // the release of the oldest snapshots started any number of calls in one instant
    if (snapshot.fanout.opening === undefined && Decision.canStartMore(run.decisionState)) this.storeInstant([])
  }

  private storeNote(note: object): void {
    this.run.applyNote(decodeEvent(note as Json, this.run.compiled) as Note, this.run.now)
    this.addRunEvents([note], [])
  }

  private takeUncharged(): object | undefined {
    const { uncharged } = this
    this.uncharged = undefined
    return uncharged
  }

  /** If no attempt has ended, those that wait have used the budget, and only a reservation can say so. */
  private grantOf(node: number): object {
    const takesBudget =
      this.uncharged !== undefined &&
      this.calls.get(node)!.saved.attempts > 0 &&
      !this.snapshot.fanout.steps.flat().some(({ type }) => type === "ended" || type === "leftBehind")
    return { type: "granted", node, ...(takesBudget && { reserved: this.takeUncharged() }) }
  }

  /** Stores the notes that come before a step, and returns its event. */
  private eventOf(step: Step): object {
    const { node, type } = step
    if (type === "stop" || type === "abandoned") {
      const reason = this.snapshot.fanout.calls.findLast(({ stoppedBy }) => stoppedBy !== undefined)?.stoppedBy
      return { ...step, reason: reason ?? { source: "user", reason: "the run was stopped" } }
    }
    const call = this.calls.get(node)
    if (call === undefined) {
      const isPolicyStep = ["undone", "grace", "stagger", "deadline"].includes(type)
      if (isPolicyStep && this.run.compiled.nodes[node] !== undefined) return step
      throw damaged(`node ${node} cannot have the step ${type}`)
    }
    const approval = call.questions.find(({ kind }) => kind === "approval")
    if (approval !== undefined) this.storeQuestion(call, approval, { closes: type !== "asks" })
    else if (type === "answered" && this.run.needsStartCheck(node)) this.storeNote({ type: "cleared", call: node })
    // a handler that asks has passed its rate limit
    if (type === "asks" && this.factsOf(call).history.recoveryState === "notBegun")
      this.storeNote({ type: "proceeds", node })
    this.storeHandlerFacts(call)
    if (type === "stopCall") return { ...step, reason: call.saved.stoppedBy?.reason ?? "the call was stopped" }
    if (type === "gaveUp") return { ...step, end: endOf(call.saved), shortage: call.saved.shortage }
    if (type !== "ended" && type !== "leftBehind") return step
    return { ...step, ...this.attemptEndOf(call, step), charged: this.takeUncharged() }
  }

  private attemptEndOf(call: Call, { result }: Step): object {
    const { saved } = call
    const { attempts: attempt, isRunning } = this.factsOf(call)
    const wasNeverGranted = attempt > saved.attempts
    if (result !== "retry" && (wasNeverGranted || !isRunning || saved.end?.end === "refused")) {
      const isStop = saved.stoppedBy !== undefined
      return {
        attempt: wasNeverGranted ? attempt : attempt + 1,
        end: endOf(saved),
        refusal: saved.shortage !== undefined ? "budget" : isStop ? "stop" : "denied",
        shortage: saved.shortage
      }
    }
    const ownEffects = attempt === saved.attempts ? saved.effects.filter(({ adopted }) => !adopted) : []
    const doubts = ownEffects.filter(({ state }) => state === "unknown")
    const common = {
      attempt,
      effect: actsAtStart(saved) ? ownEffects.map(factOf)[0] : undefined,
      fates: doubts.length === 0 ? undefined : Object.fromEntries(doubts.map(({ ordinal }) => [ordinal, "inDoubt"]))
    }
    if (result !== "retry") return { ...common, end: endOf(saved), cleanup: saved.cleanup }
    // the attempts that an earlier suspension has cut off must use up no retry
    const isOrphan = ++call.retryCount > saved.retries && saved.end === undefined
    const end = { end: "failure", error: errorOf(saved.lastError) }
    return { ...common, delay: 0, ...(isOrphan ? { end: { end: "noAnswer" }, isOrphan } : { end }) }
  }

  /** See "Last facts only". */
  private storeHandlerFacts(call: Call): void {
    const { node, questions, saved } = call
    const { attempts: attempt } = this.factsOf(call)
    if (call.hasHandlerFacts || attempt === 0 || attempt < Math.min(saved.retries + 1, saved.attempts)) return
    call.hasHandlerFacts = true
    const commits = actsAtStart(saved) ? [] : saved.effects.filter(({ adopted }) => !adopted)
    for (const { error, hasValue, value, ...fact } of commits.map(factOf)) {
      const { order, state } = fact
      this.storeNote({ type: "intended", node, attempt, effect: { ...fact, state: "running", hasValue: false } })
      this.storeNote({ type: "effect", node, attempt, order, state, error, ...(hasValue && { value }) })
    }
    const effects = saved.effects.filter(({ adopted }) => adopted).map(factOf)
    if (effects.length > 0) this.storeNote({ type: "childClosed", node, effects, hasLeftBehind: false })
    for (const question of questions)
      if (question.kind === "question") this.storeQuestion(call, question, { closes: question.state !== "withdrawn" })
  }

  private storeLastFacts(call: Call): void {
    const { node, questions, saved } = call
    for (const question of questions) this.storeQuestion(call, question, { closes: true })
    if (saved.leftBehind && !this.factsOf(call).history.leftBehind) this.storeNote({ type: "strayed", node })
    for (const attempt of saved.late) this.storeNote({ type: "late", node, attempt, answer: "noAnswer" })
  }

  private storeQuestion(call: Call, question: Question.Question, { closes }: { readonly closes: boolean }): void {
    const { node, saved } = call
    const { answer, by, reason, ...asked } = question
    const { id, kind, prompt, state } = asked
    // the questions of a child run may have the path of its caller
    if (!id.startsWith(`${namesOf(this.snapshot).questionIds}${saved.id}?`)) return
    const ordinal = kind === "approval" ? approvalOrdinal : Number(id.slice(id.lastIndexOf("?") + 1))
    if (!this.storedQuestions.has(id)) {
      const { attempts: attempt } = this.factsOf(call)
      this.storeNote({ type: "question", node, attempt, ordinal, question: { ...asked, state: "open" } })
      this.storedQuestions.set(id, "open")
    }
    if (!closes || state === "open" || this.storedQuestions.get(id) === "closed") return
    this.storedQuestions.set(id, "closed")
    if (state === "withdrawn") return this.storeNote({ type: "withdrawn", node, question: id, reason })
    const unmasked = saved.replies.find((reply) => reply.ordinal === ordinal && reply.prompt === prompt)?.answer
    const edit = kind === "approval" ? saved.edit : undefined
    const reply =
      state === "answered"
        ? { _tag: "answer", json: unmasked ?? answer ?? null, shown: answer, by, edit }
        : { _tag: "denied", by, reason, expired: state === "expired" }
    this.storeNote({ type: "reply", node, question: id, reply })
  }

  private checkQuorums(): void {
    const { compiled, decisionState } = this.run
    const agreeing = new Set(
      this.eventsByTick.flatMap(({ runEvents }) => runEvents.agreed?.map(([child]) => child) ?? [])
    )
    for (const quorum of this.customQuorums) {
      const opinions = compiled.nodes[quorum]!.children.filter(
        (child) => Decision.decision(decisionState, child) === "succeeded" && !agreeing.has(child)
      )
      if (opinions.length > 1)
        throw new NotImportable(
          `the quorum at ${compiled.pointerAt(quorum)} has different results, and only its function agree can compare them. Finish it with the release that took it`
        )
    }
  }

  /** See "Same state or none". */
  private findContradiction(call: Call): string | undefined {
    const { node, saved } = call
    const { approval, effects, openQuestions } = this.factsOf(call)
    const phase = Decision.phase(this.run.decisionState, node)
    const hasEnded = phase === "ended" || phase === "skipped"
    const state = hasEnded ? "over" : phase === "waiting" || phase === "returning" ? "waiting" : "idle"
    if (state !== (saved.state === "settled" ? "over" : saved.state)) return `is not ${saved.state} by its steps`
    if (Decision.verdict(this.run.decisionState, node) === "succeeded" && saved.end?.end !== "success")
      return "has succeeded, but has no result"
    if (!hasEnded && saved.end !== undefined) return "has a result, but has not ended"
    if (saved.approved !== (approval?.state === "answered")) return "disagrees with its approval"
    if (openQuestions.length !== saved.open.length) return "disagrees with its open questions"
    const storedEffects = new Set(effects.map(({ key, state }) => `${state} ${key}`))
    const lost = saved.effects.find(({ key, state }) => state !== "absent" && !storedEffects.has(`${state} ${key}`))
    return lost && `has the effect ${lost.key}, which none of its attempts can have made`
  }
}

/** Readers of the log hide an imported result that has no `shown`. */
const endOf = ({ end = { end: "noAnswer" }, hasNoSecrets }: SavedCall): object => ({
  ...end,
  error: errorOf(end.error),
  ...(hasNoSecrets && { shown: end.json })
})
