/**
 * Follows the journal of a run, so that we can list the unfinished calls and make a report when somebody presses Ctrl-C
 * twice. We note events as they are written, because an observer might be late.
 *
 * In doubt, the report assumes the worst: a call that may have acted is `Unknown`.
 */
import { PlanDocument, Report } from "@toolscope/core"
import type { Contract, Journal, Question } from "@toolscope/core"
import { refusedReport } from "@toolscope/core/internal/shared/reports"
import * as Outline from "@toolscope/trace/Outline"
import * as Struct from "effect/Struct"

type CallJson = Report.Json["calls"][number]
type Result = Extract<Journal.Event, { readonly type: "attempt.ended" }>["result"]
type EffectState = "intended" | "compensating" | CallJson["effects"][number]["state"]

interface CallScene {
  attempts: number
  /** The key of the running attempt's first effect. */
  key: string
  runs: boolean
  leftBehind: boolean
  result: Result | undefined
  readonly effects: Map<string, { readonly state: EffectState; readonly error?: string }>
  stoppedBy: CallJson["stoppedBy"]
  settled: { readonly outcome: string; readonly verdict: string; readonly at: number } | undefined
  startedAt: number | undefined
}

interface PlanCall {
  readonly id: string
  readonly tool: string
  readonly contract: Contract.Data
}

/** A call that may still be running, or whose undo has not ended. */
export interface Unfinished {
  readonly call: string
  readonly tool: string
  /** Says whether the call has acted, or may have. */
  readonly state: string
}

export class Scene {
  /** The report of a run that has closed. */
  closed: Report.Json | undefined
  private opened:
    Pick<Extract<Journal.Event, { readonly type: "fanout.opened" }>, "run" | "plan" | "contracts"> | undefined
  private isContinued = false
  private readonly questions = new Map<string, Question.Question>()
  private readonly calls = new Map<string, CallScene>()
  private readonly decisions = new Map<string, Extract<Journal.Event, { readonly type: "policy.decided" }>>()

  /** Call this if the run started in an earlier process, because its journal then starts in the middle. */
  continues(opened: NonNullable<Scene["opened"]>): void {
    // the plan comes from the document, and the journal describes its long form
    this.opened = PlanDocument.expand(opened)
    this.isContinued = true
  }

  /** Whether a question is open. */
  get isAsking(): boolean {
    for (const { state } of this.questions.values()) if (state === "open") return true
    return false
  }

  note(event: Journal.Event): void {
    this.noteQuestion(event)
    // skip fan-outs inside handlers: the events of their callers include what they did
    if (this.opened !== undefined && event.run !== this.opened.run) return
    switch (event.type) {
      case "fanout.opened":
        this.opened = event
        return
      case "fanout.closed":
        // building the report takes time, and most runs never need it here
        Object.defineProperty(this, "closed", { get: () => event.report })
        return
      case "policy.decided":
        this.decisions.set(event.node, event)
        return
      case "fanout.resumed":
      case "fanout.abandoned":
      case "fanout.discarded":
      case "fanout.drained":
      case "journal.dropped":
      case "attempt.progress":
      case "session.opened":
      case "session.replanned":
      case "session.overridden":
      case "session.failuresForgotten":
      case "session.closed":
        return
      default:
        this.noteCall(event, this.callOf(event.call))
    }
  }

  /** The number of calls whose attempt has not ended. */
  get running(): number {
    let count = 0
    for (const { runs } of this.calls.values()) if (runs) count++
    return count
  }

  /** Lists the unfinished calls in plan order. */
  unfinished(): ReadonlyArray<Unfinished> {
    return this.planned().calls.flatMap(({ contract, id, tool }): ReadonlyArray<Unfinished> => {
      const call = this.calls.get(id)
      const state = call === undefined ? undefined : stateOf(call, contract)
      return state === undefined ? [] : [{ call: id, tool, state }]
    })
  }

  /** Makes the report as if the time limit had just passed: calls that still run are left behind. */
  report(runId: string, now: number): Report.Json {
    if (this.closed !== undefined) return this.closed
    const { calls, nodes } = this.planned()
    const { faults: _, ...nothing } = refusedReport(runId, [])
    const root = nodes.length === 0 ? undefined : this.decisions.get(nodes[0]!.node)
    return {
      ...nothing,
      status: "interrupted",
      calls: calls.map((call) => callJson(call, this.calls.get(call.id), now, this.isContinued)),
      nodes: nodes.map(({ node, policy }) => {
        const { decidedBy, decision } = this.decisions.get(node) ?? { decision: "stopped", decidedBy: "stop" as const }
        return { node, policy, decision: decision as Report.Json["nodes"][number]["decision"], decidedBy }
      }),
      drained: this.unfinished().length === 0,
      drainMillis: root === undefined ? 0 : Math.max(0, now - root.time),
      questions: [...this.questions.values()].map((question) =>
        question.state === "open"
          ? { ...question, state: "withdrawn", reason: "the command was told to exit at once" }
          : question
      )
    }
  }

  private planned(): { readonly calls: ReadonlyArray<PlanCall>; readonly nodes: Outline.Item["nodes"] } {
    const items = this.opened === undefined ? [] : Outline.read(this.opened.plan, this.opened.contracts)
    return {
      calls: items.flatMap(({ call, path }) => (call === undefined ? [] : [{ id: path, ...call }])),
      nodes: items.flatMap(({ nodes }) => nodes)
    }
  }

  private callOf(id: string): CallScene {
    let call = this.calls.get(id)
    if (call === undefined) {
      call = {
        attempts: 0,
        key: "",
        runs: false,
        leftBehind: false,
        result: undefined,
        effects: new Map(),
        stoppedBy: undefined,
        settled: undefined,
        startedAt: undefined
      }
      this.calls.set(id, call)
    }
    return call
  }

  /** The run also lists the questions of fan-outs inside handlers. */
  private noteQuestion(event: Journal.Event): void {
    if (event.type === "question.asked") {
      const { call, kind, prompt, question: id, run: runId, schema, time: askedAt } = event
      const tool = this.planned().calls.find((one) => one.id === call)?.tool ?? ""
      const more = Struct.pick(event, ["params", "effectiveParams", "expiresAt"])
      this.questions.set(id, { id, runId, call, tool, kind, prompt, schema, ...more, state: "open", askedAt })
    } else if (event.type === "question.answered") {
      const { answer, by, question: id, reason, reply } = event
      const question = this.questions.get(id)
      if (question === undefined) return
      this.questions.set(id, {
        ...question,
        state: reply === "answer" ? "answered" : reply,
        ...(by === undefined ? {} : { by }),
        ...(answer === undefined ? {} : { answer }),
        ...(reason === undefined ? {} : { reason })
      })
    } else if (event.type === "question.withdrawn") {
      const question = this.questions.get(event.question)
      if (question !== undefined)
        this.questions.set(event.question, { ...question, state: "withdrawn", reason: event.reason })
    }
  }

  private noteCall(event: Extract<Journal.Event, { readonly call: string }>, call: CallScene): void {
    switch (event.type) {
      case "attempt.started":
        call.attempts = event.attempt
        call.key = event.key
        call.runs = true
        call.result = undefined
        call.startedAt ??= event.time
        break
      case "attempt.refused":
        call.attempts = event.attempt - 1
        call.runs = false
        call.result = "refused"
        break
      case "attempt.ended":
        call.runs = false
        call.result = event.result
        call.leftBehind ||= event.endUnseen === true
        break
      case "attempt.leftBehind":
        call.leftBehind = true
        break
      case "response.late":
        call.runs = false
        break
      case "effect.intended":
        call.effects.set(event.key, { state: "intended" })
        break
      case "effect.refused":
        call.effects.delete(event.key)
        break
      case "effect.committed":
      case "effect.unknown":
      case "effect.compensating":
      case "effect.compensated":
        call.effects.set(event.key, { state: event.type.slice("effect.".length) as EffectState })
        break
      case "effect.compensationFailed":
        call.effects.set(event.key, { state: "compensationFailed", error: event.error })
        break
      case "stop.requested": {
        const { origin, reason, source } = event
        const from = source
        call.stoppedBy ??= { source: from, ...(origin === undefined ? {} : { call: origin }), reason }
        break
      }
      case "call.settled":
        call.settled = { outcome: event.outcome, verdict: event.verdict, at: event.time }
        break
    }
  }
}

const stateOf = (call: CallScene, contract: Contract.Data): string | undefined => {
  const states = [...call.effects.values()].map(({ state }) => state)
  if (states.includes("compensating")) return "its undo had started, but may not have finished"
  if (call.runs) {
    if (contract.effect === "none") return "only reads"
    if (contract.commit !== "marked" || states.includes("intended")) return "may have acted"
    if (states.includes("committed")) return "has acted"
    return states.length === 0 ? "had not reached its commit" : "may have acted"
  }
  if (call.settled !== undefined || call.result === undefined) return undefined
  return effectsOf(call, contract).some(({ state }) => state === "committed" || state === "unknown")
    ? "has ended, but its change was not undone"
    : undefined
}

const effectsOf = (call: CallScene, contract: Contract.Data): CallJson["effects"] => {
  const known = [...call.effects].map(([key, { error, state }]) => ({
    key,
    state: state === "intended" || state === "compensating" ? ("unknown" as const) : state,
    ...(error === undefined ? {} : { error })
  }))
  const began = call.runs || (call.result !== undefined && call.result !== "refused")
  const actsAtStart = contract.effect !== "none" && contract.commit === "atStart"
  if (known.length > 0 || call.settled !== undefined || !began || !actsAtStart) return known
  if (call.result === "notReached" || (call.result === "failure" && contract.failure === "nothing")) return []
  return [{ key: call.key, state: call.result === "success" ? "committed" : "unknown" }]
}

const callJson = (
  { contract, id, tool }: PlanCall,
  call: CallScene | undefined,
  now: number,
  isContinued: boolean
): CallJson => {
  const about = { id, tool, contract }
  if (call === undefined) {
    const never = { attempts: 0, effects: [], leftBehind: false, settledAt: now }
    // an earlier process may have run this call
    return { ...about, outcome: isContinued ? "Unknown" : "Skipped", verdict: "none", used: false, ...never }
  }
  const effects = effectsOf(call, contract)
  return {
    ...about,
    outcome: (call.settled?.outcome as CallJson["outcome"] | undefined) ?? outcomeOf(call, effects),
    verdict: (call.settled?.verdict as CallJson["verdict"] | undefined) ?? "none",
    used: false,
    attempts: call.attempts,
    effects,
    ...(call.stoppedBy === undefined ? {} : { stoppedBy: call.stoppedBy }),
    leftBehind: call.runs || call.leftBehind,
    ...(call.startedAt === undefined ? {} : { startedAt: call.startedAt }),
    settledAt: call.settled?.at ?? now
  }
}

/** The outcome of a call that has not settled. */
const outcomeOf = (call: CallScene, effects: CallJson["effects"]): CallJson["outcome"] => {
  const acted = effects.some(({ state }) => state !== "compensated")
  if (!call.runs && call.result === "success") return "Succeeded"
  if (!call.runs && (call.result === "failure" || call.result === "malformed")) return "Failed"
  if (call.attempts === 0) return "Skipped"
  return acted ? "Unknown" : "Cancelled"
}
