/**
 * An `EarlyReadRun` runs the first attempt of a read before the fan-out that will contain it has opened. The attempt has a run
 * of its own, with an engine of its own, which times it, stops it and leaves it behind like any other.
 *
 * ```text
 *   ahead ──▶ adopted: the first attempt of the real call stands for it, and ends as it does
 *     └─────▶ dropped: nobody wants it, so it is stopped and awaited
 * ```
 *
 * - **No log knows it.** The real call stores its start and its end as always, so a replay needs no early read.
 * - **It only reads.** A question, a child run or a job would need a log. A handler that asks for one is stopped first, and
 *   the real call runs it again.
 * - **One owner.** From its adoption on, the real call forwards stops, and reports progress, warnings and left-behind work.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Progress } from "../../../Attempt.ts"
import type { CallReport, StopReason } from "../../../Report.ts"
import { type Answer, type Attempt, suspensionReason } from "../state/attempt.ts"
import type { Adoptable, EarlyReadObserver, Timeout } from "./state/earlyReadHooks.ts"
import type { Caller, LiveRun } from "../state/liveRun.ts"
import type { SessionContext } from "../state/runContext.ts"
import { millisAvailableBefore } from "../undo/overtime.ts"
import { restartTimeouts } from "../calls/timeouts.ts"

export interface EarlyReadListener {
  /** Called just before the handler begins. */
  readonly started: (earlyRead: EarlyReadRun) => void
  readonly progress: (progress: Progress) => void
  /** The early read has ended, or was left behind. */
  readonly closed: () => void
  /** The early read was dropped, and has closed. */
  readonly dropped: (report: CallReport) => void
}

interface AttemptEnd {
  readonly answer: Answer
  readonly time: number
}

/**
 * An *early read* starts while the model's response is still arriving. The *real call* is the same call in the fan-out
 * of the complete response.
 */
export class EarlyReadRun implements EarlyReadObserver, Adoptable<Caller> {
  private state: { readonly _tag: "ahead" | "dropped" } | { readonly _tag: "adopted"; readonly by: Caller } = {
    _tag: "ahead"
  }
  private readonly session: SessionContext
  private readonly observer: EarlyReadListener
  private readonly runClosed = Deferred.makeUnsafe<void>()
  /** The end of the attempt's fiber, which may come after the run has closed. */
  private readonly attemptEnded = Deferred.makeUnsafe<AttemptEnd>()
  private ownRun!: { readonly live: LiveRun; readonly startedAt: number; readonly releasePermits: () => void }
  private attempt: Attempt | undefined
  private timeout: Timeout | undefined
  /** Whether the real call must run the handler again ("It only reads"). */
  mustRunAgain = false

  constructor(session: SessionContext, observer: EarlyReadListener) {
    this.session = session
    this.observer = observer
  }

  /** Starts the run. `releasePermits` returns the permits that it has borrowed, and is safe to repeat. */
  begin(live: LiveRun, releasePermits: () => void): void {
    this.ownRun = { live, releasePermits, startedAt: live.engine.instant().time }
    const onClosed = () => {
      releasePermits()
      if (this.isDropped) this.reportDropped()
      Deferred.doneUnsafe(this.runClosed, Effect.void)
      this.observer.closed()
    }
    live.owner = { closed: onClosed, succeeded: undefined }
    this.observer.started(this)
    live.engine.begin(live)
  }

  get isDropped(): boolean {
    return this.state._tag === "dropped"
  }

  get telemetry(): LiveRun["telemetry"] {
    return this.ownRun.live.telemetry
  }

  /** Absent until its run has closed. */
  get report(): CallReport | undefined {
    return this.ownRun.live.result?.report().calls[0]
  }

  // ---- the engine of the early read calls these

  onAttemptStarted(attempt: Attempt): void {
    this.attempt = attempt
  }

  progress(progress: Progress): void {
    if (this.state._tag === "adopted") this.state.by.progress(progress)
    else this.observer.progress(progress)
  }

  onTimeout(timeout: Timeout): void {
    this.timeout = timeout
    if (this.state._tag === "adopted") this.forwardTimeout(this.state.by)
  }

  deferToRealCall(handlerAction: string): void {
    const isStopping = this.attempt?.signal.reason !== undefined || this.ownRun.live.stopReason !== undefined
    if (isStopping) return
    this.mustRunAgain = true
    this.stop({ source: "parent", reason: `the handler ${handlerAction}, so it runs again with its turn` })
  }

  onAttemptEnded({ answer }: Attempt, exit: Exit.Exit<unknown, unknown>): void {
    const end = { answer: answer ?? { exit }, time: this.ownRun.live.engine.instant().time }
    Deferred.doneUnsafe(this.attemptEnded, Effect.succeed(end))
  }

  // ---- its owners call these

  private stop(reason: StopReason): void {
    const { caller } = this.session
    const { live } = this.ownRun
    // the attempt around the session must be able to wait for this drain ("One bound per tree")
    if (caller !== undefined && caller.callingAttempt.drainEndsAt !== Infinity)
      live.drainMillis = Math.min(
        live.drainMillis,
        millisAvailableBefore(caller.live.engine, caller.callingAttempt.drainEndsAt)
      )
    live.requestStop(reason === suspensionReason ? { source: "parent", reason: reason.reason } : reason)
  }

  /** Stops an early read for a person, who also stops the real call. Returns whether it was still running. */
  stopCall(call: string, reason: string): boolean {
    const { isOver, stopReason } = this.ownRun.live
    if (this.state._tag !== "ahead" || isOver || stopReason !== undefined) return false
    this.mustRunAgain = true
    this.stop({ source: "user", call, reason })
    return true
  }

  /** Stops an early read that no call has adopted. Its owner must then wait until it has `drained`. */
  drop(reason: StopReason): void {
    if (this.state._tag !== "ahead") return
    this.state = { _tag: "dropped" }
    if (this.ownRun.live.isOver) this.reportDropped()
    else this.stop(reason)
  }

  /** Waits for an early read that was dropped. An adopted one is the real call's to wait for. */
  get drained(): Effect.Effect<void> {
    return this.isDropped ? Deferred.await(this.runClosed) : Effect.void
  }

  private reportDropped(): void {
    this.chargeAndQuarantine()
    this.observer.dropped(this.report!)
  }

  /**
   * For an early read whose answer nobody uses: charges its cost to the session, and moves its left-behind work to the
   * session's quarantine.
   */
  private chargeAndQuarantine(): void {
    const { attempt, session } = this
    const { context, telemetry } = this.ownRun.live
    telemetry?.endEarlyReadSpans()
    if (attempt?.reportedCost !== undefined) session.account?.chargeUnrecorded(Object.fromEntries(attempt.reportedCost))
    for (const leftBehindWork of context.quarantine.list()) {
      session.quarantine.add(leftBehindWork)
      attempt!.fiber!.addObserver(() => session.quarantine.remove(leftBehindWork))
    }
  }

  canBeAdoptedBy({ live, callingAttempt: { number, spec } }: Caller): boolean {
    const needsApproval = live.run.opening.approvals.has(spec.index)
    return this.state._tag === "ahead" && number === 1 && !needsApproval && spec.tool === this.attempt?.spec.tool
  }

  /**
   * Runs in place of the real call's handler: waits for the early read, and returns its answer. Runs `handler` after
   * all if the early read was stopped in order to run again. Calls `leaveBehind` if its run has closed while its
   * attempt still runs.
   */
  adopt(
    caller: Caller,
    handler: Effect.Effect<unknown, unknown>,
    leaveBehind: () => void
  ): Effect.Effect<unknown, unknown> {
    const { callingAttempt } = caller
    const { releasePermits, startedAt } = this.ownRun
    this.state = { _tag: "adopted", by: caller }
    releasePermits()
    callingAttempt.adoptedEarlyRead = { startedAt }
    callingAttempt.hasReachedTool = true
    caller.onStop((reason) => this.stop(reason))
    // when the real call's drain is about to run out, kill the worker or process of the early read
    caller.onBound(() => this.attempt!.drainLimit?.kill?.())
    this.forwardTimeout(caller)
    // an answer after a timeout must not reach the real run before that timeout does
    const awaitForwardedTimeout = Effect.callback<void>((resume) => {
      if (this.timeout === undefined) resume(Effect.void)
      else caller.onStop(() => resume(Effect.void))
    })
    const forwardAnswer = Effect.suspend(() => {
      const { answer, reportedCost } = this.attempt!
      callingAttempt.reportedCost = reportedCost
      if (!Deferred.isDoneUnsafe(this.attemptEnded)) {
        if (answer !== undefined) callingAttempt.recordAnswer(answer.exit)
        leaveBehind()
      }
      return Effect.flatMap(Deferred.await(this.attemptEnded), ({ answer, time }) => {
        callingAttempt.adoptedEarlyRead = { startedAt, endedAt: time }
        return Object.assign(callingAttempt.recordAnswer(answer.exit), answer).exit
      })
    })
    return Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(Deferred.await(this.runClosed), () => {
        if (!this.mustRunAgain) return Effect.andThen(awaitForwardedTimeout, forwardAnswer)
        this.chargeAndQuarantine()
        if (!caller.isFenceOpen()) return Effect.interrupt
        restartTimeouts(caller.live, callingAttempt)
        return restore(handler)
      })
    )
  }

  private forwardTimeout({ live, callingAttempt }: Caller): void {
    if (this.timeout !== undefined && !this.mustRunAgain && !callingAttempt.isOver)
      live.push({ ...this.timeout, node: callingAttempt.spec.index })
  }
}
