/**
 * Follows the events of one call, and turns them into stretches of time and marks.
 *
 * At most one stretch is open at any time. The next event closes it.
 */
import type { CallReport, RunEvent } from "@toolscope/core/Format"
import type { Item } from "../Outline.ts"
import type { Lane, Mark, Span } from "./types.ts"

type OfCall = Extract<RunEvent, { readonly call: string }>
type Early = NonNullable<Extract<RunEvent, { readonly type: "attempt.ended" }>["early"]>
type Draft = { -readonly [K in keyof Span]: Span[K] }

export class LaneBuilder {
  readonly item: Item
  readonly spans: Array<Span> = []
  readonly marks: Array<Mark> = []
  attempts = 0
  leftBehind = false
  outcome: string | undefined
  endedAt: number | undefined
  /** The real end of the last attempt, if that was before the fan-out took it over. */
  private endedEarly: number | undefined
  private stopReason: string | undefined
  private open: Draft | undefined
  /** The stretches of the running attempt, which get its result when it ends. */
  private running: Array<Draft> = []
  private isRunning = false
  private isStopping = false

  constructor(item: Item) {
    this.item = item
  }

  add(event: OfCall): void {
    const { time } = event
    switch (event.type) {
      case "call.queued":
        // a call that has its answer queues again, with its attempt still running
        if (!this.isRunning) this.begin("queued", time, `waits for a permit`)
        return
      case "attempt.started":
        this.attempts = Math.max(this.attempts, event.attempt)
        this.isRunning = true
        this.isStopping = false
        this.running = []
        this.endedEarly = undefined
        this.begin("attempt", time, `attempt ${event.attempt}`, event.attempt)
        return
      case "attempt.refused":
        this.close(time)
        return
      case "attempt.ended":
        this.end(time, event.result, event.error, event.early)
        if (event.endUnseen !== true) return
        this.leftBehind = true
        this.begin("leftBehind", time, "its server does not tell its end, and may still run it", event.attempt)
        return
      case "attempt.leftBehind":
        this.leftBehind = true
        this.end(time, "leftBehind", undefined, event.early)
        this.begin("leftBehind", time, "did not end in time, and may still run", event.attempt)
        return
      case "response.late":
        this.close(time)
        this.mark("late", time, `ended too late (${lateAnswers[event.answer]}): this changes nothing`)
        return
      case "stop.requested":
        this.stopReason = event.reason
        if (this.isRunning) {
          this.isStopping = true
          this.begin("stopping", time, `told to stop: ${event.reason}`, this.attempts)
        } else this.close(time)
        return
      case "stop.observed":
        if (this.isStopping) this.begin("cleanup", time, "the handler has stopped, and cleans up", this.attempts)
        return
      case "question.asked":
        if (!this.isStopping) this.begin("question", time, `asks: ${event.prompt}`)
        return
      case "question.answered":
      case "question.withdrawn":
        if (this.open?.kind !== "question") return
        if (this.isRunning) this.begin("attempt", time, `attempt ${this.attempts} continues`, this.attempts)
        else this.close(time)
        return
      case "call.suspended":
        // a call can be suspended without asking anything: by a handover, or by another call's question
        if (event.questions.length === 0) this.close(time)
        else this.begin("question", time, "waits for an answer, suspended")
        return
      case "call.settled":
        if (this.open?.kind !== "leftBehind") this.close(time)
        this.outcome = event.outcome
        this.endedAt = this.endedEarly ?? time
        return
      default:
        this.addEffect(event)
    }
  }

  private addEffect(event: OfCall): void {
    const { time } = event
    switch (event.type) {
      case "effect.committed":
        return this.mark("committed", time, "changed something", event.key)
      case "effect.unknown":
        return this.mark("unknown", time, "may have changed something", event.key)
      case "effect.refused":
        return this.mark("refused", time, `changed nothing: ${event.reason}`)
      case "effect.compensating":
        return this.begin("undo", time, "is being undone")
      case "effect.compensated":
        this.close(time)
        return this.mark("compensated", time, "was undone", event.key)
      case "effect.compensationFailed":
        this.close(time)
        return this.mark("compensationFailed", time, `could not be undone: ${event.error}`, event.key)
    }
  }

  /** No process runs from `last` to `now`. */
  gap(last: number, now: number): void {
    if (this.outcome !== undefined && this.outcome !== "Suspended") return
    if (this.open?.kind === "question") return
    this.close(last)
    this.isRunning = this.isStopping = false
    if (now > last) this.spans.push({ kind: "gap", from: last, to: now, text: "nothing recorded: no process ran" })
  }

  /** `callerEndedAt` is set only for a call in a child run whose caller has ended. */
  build(run: string, report: CallReport | undefined, lastAt: number, callerEndedAt: number | undefined): Lane {
    const outcome = report?.outcome ?? (this.outcome as CallReport["outcome"] | undefined)
    const endedWithCaller = callerEndedAt !== undefined && (outcome === undefined || outcome === "Suspended")
    if (this.outcome === undefined && this.open === undefined && !endedWithCaller) this.endUnclear(lastAt)
    this.close(endedWithCaller ? callerEndedAt : lastAt)
    const { attempts, endedAt, item, leftBehind, marks, spans } = this
    const { contract, tool } = item.call!
    return {
      kind: "call",
      run,
      path: item.path,
      depth: item.depth,
      words: item.words,
      tool: report?.tool ?? tool,
      mayAct: contract.effect !== "none",
      outcome: endedWithCaller ? undefined : outcome,
      endedWithCaller,
      used: report?.used,
      ...(report?.shared === true && { shared: true }),
      attempts,
      leftBehind: leftBehind || report?.leftBehind === true,
      endedAt,
      spans,
      marks
    }
  }

  /** A failed call that has not settled waits for its next attempt, or for its undo. */
  private endUnclear(to: number): void {
    const last = this.spans.at(-1)
    if (last === undefined || last.result === "success" || last.kind === "undo" || last.to >= to) return
    this.spans.push({ kind: "gap", from: last.to, to, text: "nothing recorded: the journal ends" })
  }

  private begin(kind: Span["kind"], from: number, text: string, attempt?: number): void {
    const before = this.open
    this.close(from)
    // between two attempts, a call waits for its retry
    const last = this.spans.at(-1)
    if (kind === "queued" && before === undefined && last !== undefined && last.to < from)
      this.spans.push({ kind: "backOff", from: last.to, to: from, text: "waits before its next attempt" })
    this.open = { kind, from, to: from, text, ...(attempt === undefined ? {} : { attempt }) }
    if (this.isRunning && kind !== "question") this.running.push(this.open)
  }

  private close(at: number): void {
    const { open } = this
    this.open = undefined
    if (open === undefined) return
    open.to = Math.max(open.from, at)
    // nothing to see: most calls queue for no time
    if (open.to > open.from || open.kind === "attempt") this.spans.push(open)
  }

  private end(time: number, result: NonNullable<Span["result"]>, error?: string, early?: Early): void {
    this.close(time)
    if (early !== undefined) this.moveBack(early, time)
    const reason = error ?? (result === "stopped" ? this.stopReason : undefined)
    const words = reason === undefined ? endings[result] : `${endings[result]}: ${reason}`
    for (const span of this.running) {
      span.result = result
      span.text += `; ${words}`
    }
    this.running = []
    this.isRunning = this.isStopping = false
  }

  /** Gives the attempt the times at which it really ran, while the model was still writing. */
  private moveBack({ endedAt = Infinity, startedAt }: Early, now: number): void {
    const [first] = this.running
    if (first === undefined) return
    // the call never waited for a permit
    this.spans.splice(0, this.spans.indexOf(first))
    for (const span of this.running) [span.from, span.to] = [Math.min(span.from, endedAt), Math.min(span.to, endedAt)]
    if (endedAt < now) this.endedEarly = endedAt
    first.from = startedAt
    first.text += ", started while the model was writing"
  }

  private mark(kind: Mark["kind"], at: number, text: string, key?: string): void {
    this.marks.push({ kind, at, text, ...(key === undefined ? {} : { key }) })
  }
}

const lateAnswers = { success: "with a value", failure: "with an error", noAnswer: "without an answer" } as const

const endings: { readonly [R in NonNullable<Span["result"]>]: string } = {
  success: "answered",
  failure: "failed",
  malformed: "gave a malformed answer",
  noAnswer: "gave no answer",
  timeout: "timed out",
  stopped: "stopped",
  notReached: "did not reach its tool",
  refused: "was refused",
  leftBehind: "left behind"
}
