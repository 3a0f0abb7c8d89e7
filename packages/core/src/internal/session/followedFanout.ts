/**
 * A planner's handle on one fan-out that may outlive the model's turn that asked for it. The handle stays valid after
 * that fan-out has closed.
 */
import * as Effect from "effect/Effect"
import type { Report, StopReason } from "../../Report.ts"
import * as Decision from "../decision/decision.ts"
import { isWaitingForEqualCall } from "../engine/duplicates/equalCallLocks.ts"
import type { Attempt } from "../engine/state/attempt.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import { type CallInRun, overlappingTurnOf } from "../engine/async/neighbours.ts"
import { findConflictingCallAhead } from "../engine/async/resourceOrder.ts"
import { stopCallAt } from "../engine/calls/stopCall.ts"
import { withTally } from "../engine/agents/tally.ts"
import { callReport, nodeReport } from "../report/summary.ts"
import type { CallFacts } from "../run/facts.ts"
import { isShellCommand } from "../tool/processes.ts"
import { type FanoutSlot, stopFanout } from "./fanoutSlot.ts"

/** The part of a report from which the results of some calls follow. */
export type PartialReport = Pick<Report, "calls" | "nodes" | "runId">

/** Unlike `waitsForPeople`, this skips a call that a rule has cleared, and that only queues for its resource or a permit. */
const hasOpenQuestion = ({ childRuns, run }: LiveRun): boolean =>
  [...run.calls.values()].some(({ spec }) => Decision.phase(run.decisionState, spec.index) === "waiting") ||
  childRuns.all.some(hasOpenQuestion)

export class FollowedFanout {
  readonly epoch: number
  private readonly slot: FanoutSlot
  private readonly onChange: () => void
  private live: LiveRun | undefined

  constructor(epoch: number, slot: FanoutSlot, onChange: () => void) {
    this.epoch = epoch
    this.slot = slot
    this.onChange = onChange
  }

  attach(live: LiveRun): void {
    this.live = live
    // report a change now, and after each tick (the events of one instant) until the run is over
    const onTick = (): void => {
      this.onChange()
      if (!live.isOver) live.afterTick.push(onTick)
    }
    onTick()
  }

  get hasBegun(): boolean {
    return this.live !== undefined
  }

  /** Whether every call has ended. A replay knows this before it hands out the result. */
  get isClosed(): boolean {
    return this.live?.run.isClosed === true
  }

  /** Whether a call has asked for an approval, or anything inside one waits for a person. */
  get asksPerson(): boolean {
    return this.calls.some(({ approval }) => approval !== undefined) || (this.hasBegun && hasOpenQuestion(this.live!))
  }

  get hasCommand(): boolean {
    return this.calls.some(({ spec }) => isShellCommand(spec.contract))
  }

  get waitsForAnswer(): boolean {
    return hasOpenQuestion(this.live!)
  }

  /** How many approvals a person has decided. */
  get decidedApprovalCount(): number {
    return this.calls.filter(({ approval }) => approval !== undefined && approval.state !== "open").length
  }

  /** Whether one of these calls is a command whose process runs. */
  hasStartedCommand(paths: ReadonlySet<string>): boolean {
    return this.runningAttemptsOf(paths).some(
      ({ output, spec }) => isShellCommand(spec.contract) && output !== undefined
    )
  }

  /** The output of these calls since somebody last took it. */
  takeOutput(paths: ReadonlySet<string>): string {
    return this.runningAttemptsOf(paths)
      .flatMap(({ output }) => output?.takeUnread() || [])
      .join("\n")
  }

  /** The call for which the one with this path queues, in any turn, if either is a command. */
  findBlockingCall(path: string): CallInRun | undefined {
    const live = this.live!
    const call = this.calls.find(({ spec }) => spec.id === path)
    if (call === undefined || call.attempts > 0) return undefined
    // first look in this fan-out's own queue for the resource, then among the calls of other fan-outs
    const frontIndex = live.run.resourceQueues?.findFront(call.spec.index)
    const callAhead =
      frontIndex === undefined
        ? findConflictingCallAhead(live, call.spec)
        : { live, spec: live.run.compiled.callAt(frontIndex)! }
    const isEitherCommand =
      isShellCommand(call.spec.contract) || (callAhead !== undefined && isShellCommand(callAhead.spec.contract))
    return isEitherCommand ? callAhead : undefined
  }

  /** The path of the given call if it belongs to this fan-out, or else the path of the call whose handler encloses it. */
  pathOf({ live, spec }: CallInRun): string | undefined {
    if (live === this.live) return spec.id
    return live.caller && this.pathOf({ live: live.caller.live, spec: live.caller.callingAttempt.spec })
  }

  /**
   * Whether a check before a call's start, such as an `authorize` rule, has yet to decide, so that the call may still ask.
   * A call that only waits for another one, or for a write in flight, does not count.
   */
  get isAwaitingRule(): boolean {
    const { live } = this
    if (live === undefined) return false
    const waitsForOtherCall = (call: CallFacts): boolean =>
      isWaitingForEqualCall(live.duplicates, call) ||
      live.landingWaits?.isWaiting(call.spec.index) === true ||
      findConflictingCallAhead(live, call.spec) !== undefined
    return this.calls.some(
      (call) => live.run.callsBeingChecked?.has(call.spec.index) === true && !waitsForOtherCall(call)
    )
  }

  /** Lets the next fan-out start beside this one. */
  setAside(): void {
    this.slot.setAside(this.epoch)
  }

  settledPaths(): ReadonlySet<string> {
    return new Set(this.calls.flatMap(({ settledAt, spec }) => (settledAt === undefined ? [] : spec.id)))
  }

  /** Reports the calls with these paths, or all. */
  reportCalls(paths?: ReadonlySet<string>): PartialReport {
    const { run } = this.live!
    const { compiled, decisionState } = run
    return {
      runId: run.id,
      calls: this.calls.filter(({ spec }) => paths?.has(spec.id) ?? true).map((call) => callReport(run, call)),
      nodes: compiled.nodes.flatMap(({ policy }, node) =>
        policy === "call" ? [] : nodeReport(compiled, decisionState, node)
      )
    }
  }

  /** The whole report, once the fan-out is over. */
  report(): Report | undefined {
    const { live } = this
    return live?.result && withTally(live, live.result.report())
  }

  /** Stops these calls at once, for the planner and not for a person. The Effect waits until that is stored. */
  stopCalls(paths: Iterable<string>, reason: string): Effect.Effect<void> {
    const live = this.live!
    const stopsStored = Array.from(paths, (path) => {
      // let the turn remember that the planner itself has stopped this call
      overlappingTurnOf(live.context)?.stoppedPaths.add(path)
      return stopCallAt(live, path, reason, /* runId */ undefined, /* isByAgent */ true)
    })
    return Effect.all(stopsStored, { discard: true })
  }

  stop(reason: StopReason): void {
    const fanout = this.slot.running.find(({ live }) => live === this.live)
    if (fanout !== undefined) stopFanout(fanout, reason)
  }

  private runningAttemptsOf(paths: ReadonlySet<string>): ReadonlyArray<Attempt> {
    return (this.live?.attempts ?? []).filter(
      (attempt): attempt is Attempt => attempt?.isOver === false && paths.has(attempt.spec.id)
    )
  }

  private get calls(): ReadonlyArray<CallFacts> {
    return [...(this.live?.run.calls.values() ?? [])]
  }
}
