/**
 * Finds, in the ticks of a job, the failures at which a retry could continue.
 *
 * A call fails *by itself* unless somebody has stopped it, or it only passes on the failure of its last child run.
 */
import * as Decision from "../../decision/decision.ts"
import { isStoredSleep } from "../../engine/job/state/places.ts"
import { placeOfKey } from "../../engine/job/state/replayOrder.ts"
import type { RunEvents, ReplayPosition, Tick } from "../../log/encode.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { noParent } from "../../plan/node.ts"
import type { Event, Note, Over } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import { isInterruptionByJob } from "../progress.ts"
import { History, listCallChain, type StoredCall, storedCallAt, type StoredRun } from "../read/storedCalls.ts"

/** A call that has failed by itself, or the first call that a missed deadline or an `Effect.timeout` has stopped. */
export interface Failure extends StoredCall {
  readonly mayPass: Over["mayPass"]
  /** The end that the call's policies have seen. Absent for a deadline and a timeout. */
  readonly end: Over | undefined
  /** The job's own code has given the call up after a sleep, as `Effect.timeout` does. */
  readonly isTimedOutByJob?: true
  /** The ticks at which a retry could begin, best first. */
  readonly retryPoints: ReadonlyArray<number>
}

const rootNode = 0

export const isEnd = (event: Event | Note): event is Over => event.type === "ended" || event.type === "leftBehind"

/** A replay of the handler would get this error again. */
export const isFailedCommit = (event: Event | Note): boolean => event.type === "effect" && event.failure !== undefined

export const isAboutQuestion = ({ type }: Event | Note): boolean =>
  type === "question" || type === "reply" || type === "withdrawn"

/** A composite tool writes only through its child runs. */
export const mayWrite = ({ spec: { contract } }: CallFacts): boolean =>
  contract.effect !== "none" && contract.composite !== true

export const wasStopped = ({ stop }: CallFacts): boolean => stop !== undefined && stop.timeout === undefined

export const endsSleep = (part: RunEvents): boolean =>
  isStoredSleep({ place: part.run }) &&
  eventsOf(part).some((event) => event.type === "ended" && event.result === "success")

const hasSucceeded = ({ run }: StoredRun): boolean => Decision.decision(run.decisionState, rootNode) === "succeeded"

const firstSeqOf = ({ parts }: StoredRun): number => parts[0]?.seq ?? 0

const lastSeqOf = ({ parts }: StoredRun): number => parts.at(-1)?.seq ?? 0

/** The records of the order of results in this tick: its own, and those of the runs that it opens. */
export const positionsIn = (tick: Tick): ReadonlyArray<ReplayPosition> =>
  [tick, ...tick.parts].flatMap(({ turn }) => turn ?? [])

/** Whether the plan has said that it can do without this call. */
const isOptional = ({ call, storedRun: { run } }: StoredCall): boolean => {
  for (let node = run.compiled.nodes[call.spec.index]; node !== undefined; node = run.compiled.nodes[node.parent])
    if (node.policy === "advisory" || node.policy === "settled") return true
    else if (node.parent === noParent) break
  return false
}

export class Failures {
  readonly ticks: ReadonlyArray<Tick>
  readonly history: History
  /** The runs without the stored sleeps, by the call whose handler has begun them. The job's own are under `undefined`. */
  private readonly runsByCaller: ReadonlyMap<CallFacts | undefined, ReadonlyArray<StoredRun>>
  /** No retry begins before this tick, because the tick of an earlier retry may hold the only copy of a result. */
  readonly firstSeq: number
  /** By place: the first tick which says that the owner of that run has received something of it. */
  readonly deliveredAt = new Map<string, number>()

  constructor(ticks: ReadonlyArray<Tick>) {
    this.ticks = ticks
    this.history = new History(ticks)
    const runs = [...this.history.parts.keys()].flatMap((place) =>
      isStoredSleep({ place }) ? [] : this.history.at(place)
    )
    this.runsByCaller = Map.groupBy(runs, ({ caller }) => caller?.call)
    this.firstSeq = 1 + ticks.findLastIndex(({ retry }) => retry !== undefined)
    for (const tick of ticks.toReversed())
      for (const { after } of positionsIn(tick))
        for (const key of after) this.deliveredAt.set(placeOfKey(key), tick.seq)
  }

  /** The runs that this call has begun, or else those of the job. */
  runsOf(caller?: CallFacts): ReadonlyArray<StoredRun> {
    return this.runsByCaller.get(caller) ?? []
  }

  /** In the order of the log. */
  list(): ReadonlyArray<Failure> {
    return this.ticks.slice(this.firstSeq).flatMap(({ parts, seq }) =>
      parts.flatMap((part) =>
        eventsOf(part).flatMap((event): Failure | [] => {
          if (isStoredSleep({ place: part.run })) return []
          if (event.type === "deadline") return this.describeDeadline(this.history.at(part.run), seq) ?? []
          if (event.type === "abandoned") return this.describeTimeout(this.history.at(part.run), seq) ?? []
          if (!isEnd(event) || event.result !== "failure") return []
          const stored = storedCallAt(this.history.at(part.run), event.node)
          if (wasStopped(stored.call) || this.passesFailureOn(stored.call)) return []
          return { ...stored, mayPass: event.mayPass, end: event, retryPoints: this.listRetryPoints(stored) }
        })
      )
    )
  }

  /** The tick in which the job began to interrupt its own runs, if it has begun no other since. */
  findLastInterruption(): number | undefined {
    const places = new Set(this.runsOf().map(({ run }) => run.opening.place))
    const lastBegunAt = this.ticks.findLastIndex(({ parts }) =>
      parts.some(({ opened, run }) => opened && places.has(run))
    )
    const isInterruption = (part: RunEvents): boolean => places.has(part.run) && isInterruptionByJob(part)
    // the first tick is never set aside
    return this.ticks.slice(Math.max(1, this.firstSeq, lastBegunAt)).find(({ parts }) => parts.some(isInterruption))
      ?.seq
  }

  /** Whether the job has done without the call: by a policy, in a handler around it, or with a later run. */
  isHandled(failure: Failure): boolean {
    if (hasSucceeded(failure.storedRun) || isOptional(failure)) return true
    return listCallChain(failure).some(({ call, storedRun }) => {
      if (call !== failure.call && call.end?._tag === "success") return true
      const laterRuns = this.runsOf(storedRun.caller?.call).filter((run) => this.mayFollowFrom(run, storedRun))
      return laterRuns.some(hasOwnResult)
    })
  }

  /** A parallel branch may begin a run before the failure is delivered. That run handles nothing. */
  private mayFollowFrom(run: StoredRun, earlier: StoredRun): boolean {
    const [endedAt, beganAt] = [lastSeqOf(earlier), firstSeqOf(run)]
    if (beganAt <= endedAt) return false
    const deliveredAt = this.deliveredAt.get(earlier.run.opening.place) ?? Infinity
    return run.parts[0]?.turn === undefined || deliveredAt <= beganAt
  }

  private passesFailureOn(call: CallFacts): boolean {
    const childRuns = this.runsOf(call).toSorted((a, b) => lastSeqOf(a) - lastSeqOf(b))
    const lastChildRun = childRuns.at(-1)
    // a timeout has stopped the child run, and not the other way round
    return lastChildRun !== undefined && !hasSucceeded(lastChildRun) && call.stop === undefined
  }

  /** A read continues at its first failed attempt, so that it gets all its retries again. A write continues at its last. */
  private listRetryPoints({ call, storedRun }: StoredCall): ReadonlyArray<number> {
    const { index } = call.spec
    const showsFailure = (event: Event | Note): boolean =>
      "node" in event && event.node === index && (isEnd(event) || event.type === "timeout" || isFailedCommit(event))
    const seqs = storedRun.parts.flatMap((part) =>
      part.seq >= this.firstSeq && eventsOf(part).some(showsFailure) && !isOnlyRestart(part, index) ? part.seq : []
    )
    const lastStart = storedRun.parts.findLast(({ starts }) => starts.includes(index))?.seq ?? -1
    const ofLastAttempt = seqs.find((seq) => seq > lastStart) ?? lastSeqOf(storedRun)
    return mayWrite(call) ? [ofLastAttempt] : [...new Set([seqs[0] ?? ofLastAttempt, ofLastAttempt])]
  }

  private describeDeadline(storedRun: StoredRun, seq: number): Failure | undefined {
    const call = storedRun.run.calls.values().find(({ stop }) => stop?.reason.source === "deadline")
    if (call === undefined) return undefined
    return {
      storedRun,
      call,
      mayPass: "later",
      end: undefined,
      retryPoints: this.listRetryPointsBefore(seq, storedRun)
    }
  }

  /** The log shows an `Effect.timeout` as the end of a sleep, after which the job abandons a run, and begins no other. */
  private describeTimeout(storedRun: StoredRun, abandonedAt: number): Failure | undefined {
    const calls = [...storedRun.run.calls.values()]
    const call = calls.find(wasStopped)
    if (call === undefined || storedRun.caller !== undefined || calls.some(mayWrite)) return undefined
    const sleepEndedAt = this.ticks.findLastIndex(({ parts, seq }) => seq <= abandonedAt && parts.some(endsSleep))
    const hasBegunRunSince = this.runsOf().some((run) => firstSeqOf(run) >= sleepEndedAt)
    if (sleepEndedAt < this.firstSeq || hasBegunRunSince) return undefined
    const retryPoints = this.listRetryPointsBefore(sleepEndedAt, storedRun).slice(0, 1)
    return { storedRun, call, mayPass: undefined, end: undefined, isTimedOutByJob: true, retryPoints }
  }

  /** A retry has the time that was left at the last tick that stays. So go back over all ticks that concern only reads. */
  private listRetryPointsBefore(elapsedAt: number, storedRun: StoredRun): ReadonlyArray<number> {
    const lastKept = this.ticks.findLastIndex(
      (tick) => tick.seq < elapsedAt && (tick.seq === firstSeqOf(storedRun) || this.mustStay(tick))
    )
    return [...new Set([lastKept + 1, elapsedAt])]
  }

  private mustStay({ input, parts, retry }: Tick): boolean {
    if ((input ?? retry) !== undefined) return true
    return parts.some((part) => {
      const { caller, run } = this.history.at(part.run)
      const nodes = [...part.starts, ...eventsOf(part).flatMap((event) => ("node" in event ? event.node : []))]
      const concernsWrite = nodes.flatMap((node) => run.calls.get(node) ?? []).some(mayWrite)
      return (
        concernsWrite || eventsOf(part).some(isAboutQuestion) || (part.opened !== undefined && caller === undefined)
      )
    })
  }
}

/** Whether a call of the run has answered, or has failed for good. The job may then have failed because of that. */
const hasOwnResult = ({ parts, run }: StoredRun): boolean =>
  parts.flatMap(eventsOf).some((event) => {
    if (event.type !== "ended" || event.result === "retry" || event.mayPass !== undefined) return false
    return event.result === "success" || run.calls.get(event.node)?.stop === undefined
  })

/** The end of an orphan that runs again is no failure. */
const isOnlyRestart = (part: StoredRun["parts"][number], node: number): boolean =>
  eventsOf(part).some(
    (event) => isEnd(event) && event.node === node && event.isOrphan === true && event.result === "retry"
  )
