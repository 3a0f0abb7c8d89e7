/**
 * Finds, in the log of a failed job, the failures at which a retry could continue.
 *
 * A job books a flight, and then fails because the hotel's service is down. A retry must not book the flight again. So it
 * keeps the ticks before the hotel's failure, sets the later ones aside, and continues as after a crash in that call.
 * This file lists such failures, each with its *retry points*: the ticks from which the log could be set aside.
 * `retryJob.ts` chooses among them.
 *
 * A tick's `seq` is its index in the log. Its `parts` are its events, grouped by run. An event's `node` is the index of
 * its call in the plan. Each sleep of a job is stored as a run too, but is never a failure.
 */
import * as Decision from "../../decision/decision.ts"
import { isStoredSleep } from "../../engine/job/state/places.ts"
import { placeOfKey } from "../../engine/job/state/deliveryKeys.ts"
import type { RunEvents, ReplayPosition, Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { noParent, rootNode } from "../../plan/node.ts"
import type { Event, Note, Over } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import { isInterruptionByJob } from "../progress.ts"
import { History, listCallChain, type StoredCall, storedCallAt, type StoredRun } from "../read/storedCalls.ts"

/** A call that has failed, or the first call that a missed deadline or an `Effect.timeout` has stopped. */
export interface Failure extends StoredCall {
  /** Present if the failure is temporary: the same call may succeed `"later"`, or `"onceMended"` by a person. */
  readonly mayPass: Over["mayPass"]
  /** The event that ended the call's last attempt. Absent for a deadline and a timeout. */
  readonly end: Over | undefined
  /** The job's own code has given the call up after a sleep, as `Effect.timeout` does. */
  readonly isTimedOutByJob?: true
  /** The ticks at which a retry could begin, best first. */
  readonly retryPoints: ReadonlyArray<number>
}

/** Reads the failures of one job from its ticks. */
export class Failures {
  readonly ticks: ReadonlyArray<Tick>
  readonly history: History
  /**
   * The earliest tick at which a retry may begin: the one after the last retry. A retry sets ticks aside, and
   * copies the successes among them into its own tick. So no later retry may set that tick aside.
   */
  readonly firstSeq: number
  /** By the place of a run: the first tick which says that the code that awaits the run has received something of it. */
  readonly deliveredAt = new Map<string, number>()
  /** The runs without the sleeps, by the call whose handler has begun them. The job's own are under `undefined`. */
  private readonly runsByCaller: ReadonlyMap<CallFacts | undefined, ReadonlyArray<StoredRun>>

  constructor(ticks: ReadonlyArray<Tick>) {
    this.ticks = ticks
    this.history = new History(ticks)
    const places = [...this.history.eventsByPlace.keys()].filter((place) => !isStoredSleep({ place }))
    const runs = places.map((place) => this.history.at(place))
    this.runsByCaller = Map.groupBy(runs, ({ caller }) => caller?.call)
    this.firstSeq = 1 + ticks.findLastIndex(({ retry }) => retry !== undefined)
    // Go backwards, so that the first tick wins. A key is a place, with a suffix unless it stands for the result.
    for (const tick of ticks.toReversed())
      for (const { after: deliveredKeys } of positionsIn(tick))
        for (const key of deliveredKeys) this.deliveredAt.set(placeOfKey(key), tick.seq)
  }

  /** The runs that the handler of this call has begun. Without a call, those of the job's own code. */
  runsOf(caller?: CallFacts): ReadonlyArray<StoredRun> {
    return this.runsByCaller.get(caller) ?? []
  }

  /** The failures since the last retry, in the order of the log. */
  list(): ReadonlyArray<Failure> {
    return this.ticks.slice(this.firstSeq).flatMap(({ parts, seq }) =>
      parts.flatMap((runEvents) => {
        const place = runEvents.run
        if (isStoredSleep({ place })) return []
        return eventsOf(runEvents).flatMap((event): Failure | [] => this.findFailure(event, place, seq) ?? [])
      })
    )
  }

  /** Whether the job has done without the failed call, which is then not the cause of the job's own failure. */
  isHandled(failure: Failure): boolean {
    // a policy has done without it
    if (hasSucceeded(failure.storedRun) || isOptional(failure)) return true
    return listCallChain(failure).some(({ call, storedRun }) => {
      const isCaughtByOuterHandler = call !== failure.call && call.end?._tag === "success"
      if (isCaughtByOuterHandler) return true
      // the code that awaited the run has continued with another, such as a fallback
      const laterRuns = this.runsOf(storedRun.caller?.call).filter((run) => this.mayReactTo(run, storedRun))
      return laterRuns.some(hasOwnResult)
    })
  }

  /** The tick in which the job began to interrupt its own runs, if it has begun no other run since. */
  findLastInterruption(): number | undefined {
    const ownPlaces = new Set(this.runsOf().map(({ run }) => run.opening.place))
    const opensOwnRun = (runEvents: RunEvents): boolean => Boolean(runEvents.opened) && ownPlaces.has(runEvents.run)
    const interruptsOwnRun = (runEvents: RunEvents): boolean =>
      ownPlaces.has(runEvents.run) && isInterruptionByJob(runEvents)
    const lastOpenedAt = this.ticks.findLastIndex(({ parts }) => parts.some(opensOwnRun))
    // begin at 1 or later, because the first tick of a log is never set aside
    const candidates = this.ticks.slice(Math.max(1, this.firstSeq, lastOpenedAt))
    return candidates.find(({ parts }) => parts.some(interruptsOwnRun))?.seq
  }

  private findFailure(event: Event | Note, place: string, seq: number): Failure | undefined {
    if (isEnd(event) && event.result === "failure") return this.findFailedCall(this.history.at(place), event)
    if (event.type === "deadline") return this.findMissedDeadline(this.history.at(place), seq)
    // "abandoned": the code that awaited the run was interrupted
    if (event.type === "abandoned") return this.findTimeoutOfJob(this.history.at(place), seq)
    return undefined
  }

  /** A call counts only if it is the origin of its failure, and so neither a stop nor a child run has caused that. */
  private findFailedCall(storedRun: StoredRun, end: Over): Failure | undefined {
    const storedCall = storedCallAt(storedRun, end.node)
    if (wasStopped(storedCall.call) || this.hasFailedThroughChildRun(storedCall.call)) return undefined
    return { ...storedCall, mayPass: end.mayPass, end, retryPoints: this.listRetryPointsOfCall(storedCall) }
  }

  private hasFailedThroughChildRun(call: CallFacts): boolean {
    // if the call has timed out, that has stopped its child run, and not the other way round
    if (call.stop !== undefined) return false
    const childRuns = this.runsOf(call).toSorted((a, b) => lastSeqOf(a) - lastSeqOf(b))
    const lastChildRun = childRuns.at(-1)
    return lastChildRun !== undefined && !hasSucceeded(lastChildRun)
  }

  /** A read continues at its first failed attempt, so that it gets all its retries again. A write continues at its last. */
  private listRetryPointsOfCall({ call, storedRun }: StoredCall): ReadonlyArray<number> {
    const { index } = call.spec
    const failedAt = storedRun.eventsByTick
      .filter((runEvents) => runEvents.seq >= this.firstSeq && showsFailedAttempt(runEvents, index))
      .map(({ seq }) => seq)
    const lastStartedAt = storedRun.eventsByTick.findLast(({ starts }) => starts.includes(index))?.seq ?? -Infinity
    const lastAttemptFailedAt = failedAt.find((seq) => seq > lastStartedAt) ?? lastSeqOf(storedRun)
    if (mayWrite(call)) return [lastAttemptFailedAt]
    const firstAttemptFailedAt = failedAt[0] ?? lastAttemptFailedAt
    return [...new Set([firstAttemptFailedAt, lastAttemptFailedAt])]
  }

  private findMissedDeadline(storedRun: StoredRun, elapsedAt: number): Failure | undefined {
    const call = storedRun.run.calls.values().find(({ stop }) => stop?.reason.source === "deadline")
    if (call === undefined) return undefined
    const retryPoints = [...new Set([this.findStartOfReads(storedRun, elapsedAt), elapsedAt])]
    return { storedRun, call, mayPass: "later", end: undefined, retryPoints }
  }

  /**
   * The log shows an `Effect.timeout` as the end of a sleep, after which the job interrupts a run, and begins no other.
   * It counts only around a run of the job's own code that has no writes.
   */
  private findTimeoutOfJob(storedRun: StoredRun, interruptedAt: number): Failure | undefined {
    const calls = storedRun.run.calls.values()
    const call = calls.find(wasStopped)
    const isChildRun = storedRun.caller !== undefined
    if (call === undefined || isChildRun || calls.some(mayWrite)) return undefined
    const sleepEndedAt = this.ticks.findLastIndex(({ parts, seq }) => seq <= interruptedAt && parts.some(endsSleep))
    const hasBegunRunSince = this.runsOf().some((run) => firstSeqOf(run) >= sleepEndedAt)
    if (sleepEndedAt < this.firstSeq || hasBegunRunSince) return undefined
    const retryPoints = [this.findStartOfReads(storedRun, sleepEndedAt)]
    return { storedRun, call, mayPass: undefined, end: undefined, isTimedOutByJob: true, retryPoints }
  }

  /**
   * The best retry point for a time limit that has elapsed. A retry has only the time that was left at the last tick that
   * stays. So go back over all ticks that concern only reads, but keep the one that opened the run.
   */
  private findStartOfReads(storedRun: StoredRun, elapsedAt: number): number {
    const lastKeptSeq = this.ticks.findLastIndex(
      (tick) => tick.seq < elapsedAt && (tick.seq === firstSeqOf(storedRun) || this.holdsMoreThanReads(tick))
    )
    return lastKeptSeq + 1
  }

  private holdsMoreThanReads({ input, parts, retry }: Tick): boolean {
    // an input is data that the job has received, such as a message
    if (input !== undefined || retry !== undefined) return true
    return parts.some((runEvents) => {
      const { caller, run } = this.history.at(runEvents.run)
      const nodes = [
        ...runEvents.starts,
        ...eventsOf(runEvents).flatMap((event) => ("node" in event ? event.node : []))
      ]
      const concernsWrite = nodes.flatMap((node) => run.calls.get(node) ?? []).some(mayWrite)
      const opensRunOfJob = runEvents.opened !== undefined && caller === undefined
      return concernsWrite || eventsOf(runEvents).some(isAboutQuestion) || opensRunOfJob
    })
  }

  /** Whether `run` began after its code had the result of `earlier`. A parallel branch may begin a run before that. */
  private mayReactTo(run: StoredRun, earlier: StoredRun): boolean {
    const beganAt = firstSeqOf(run)
    if (beganAt <= lastSeqOf(earlier)) return false
    // The log does not say which results had been delivered when a finalizer began a run. (The stored key is `turn`.)
    const isOrderUnknown = run.eventsByTick[0]?.turn === undefined
    const deliveredAt = this.deliveredAt.get(earlier.run.opening.place) ?? Infinity
    return isOrderUnknown || deliveredAt <= beganAt
  }
}

// ---- questions about events

/** Whether the event ends an attempt: it has returned, or it has ignored its stop and was left behind. */
export const isEnd = (event: Event | Note): event is Over => event.type === "ended" || event.type === "leftBehind"

/** Whether a handler's commit has failed. A replay of the handler would get the same error, unless a retry sets it aside. */
export const isFailedCommit = (event: Event | Note): boolean => event.type === "effect" && event.failure !== undefined

export const isAboutQuestion = ({ type }: Event | Note): boolean =>
  type === "question" || type === "reply" || type === "withdrawn"

export const endsSleep = (runEvents: RunEvents): boolean =>
  isStoredSleep({ place: runEvents.run }) &&
  eventsOf(runEvents).some((event) => event.type === "ended" && event.result === "success")

/** The records in this tick of which results had been delivered by then. The log stores them under the key `turn`. */
export const positionsIn = (tick: Tick): ReadonlyArray<ReplayPosition> =>
  [tick, ...tick.parts].flatMap(({ turn }) => turn ?? [])

const showsFailedAttempt = (runEvents: RunEvents, node: number): boolean => {
  const events = eventsOf(runEvents).filter((event) => "node" in event && event.node === node)
  // the end of an orphan that runs again is no failure
  const isRestart = events.some((event) => isEnd(event) && event.isOrphan === true && event.result === "retry")
  return !isRestart && events.some((event) => isEnd(event) || event.type === "timeout" || isFailedCommit(event))
}

// ---- questions about calls and runs

/** A composite tool does not count, because it writes only through its child runs. */
export const mayWrite = ({ spec: { contract } }: CallFacts): boolean =>
  contract.effect !== "none" && contract.composite !== true

/** Whether anything but its own timeout has stopped the call. */
export const wasStopped = ({ stop }: CallFacts): boolean => stop !== undefined && stop.timeout === undefined

/** Whether the plan has said that it can do without this call. */
const isOptional = ({ call, storedRun }: StoredCall): boolean => {
  const { nodes } = storedRun.run.compiled
  for (let index = call.spec.index; index !== noParent; index = nodes[index]!.parent) {
    const { policy } = nodes[index]!
    if (policy === "advisory" || policy === "settled") return true
  }
  return false
}

const hasSucceeded = ({ run }: StoredRun): boolean => Decision.decision(run.decisionState, rootNode) === "succeeded"

/**
 * Whether a call of the run has answered, or has failed for good. The job may then have failed because of that result,
 * and not because of an earlier failure.
 */
const hasOwnResult = ({ eventsByTick, run }: StoredRun): boolean =>
  eventsByTick.flatMap(eventsOf).some((event) => {
    if (event.type !== "ended") return false
    const isTemporary = event.result === "retry" || event.mayPass !== undefined
    if (isTemporary) return false
    return event.result === "success" || run.calls.get(event.node)?.stop === undefined
  })

const firstSeqOf = ({ eventsByTick }: StoredRun): number => eventsByTick[0]?.seq ?? 0

const lastSeqOf = ({ eventsByTick }: StoredRun): number => eventsByTick.at(-1)?.seq ?? 0
