/**
 * Decides whether the ticks from a failure on can be set aside (`log/retries.ts`), and what the tick of the retry must
 * store again. The log then reads as after a crash during the failed call, and recovery does the rest.
 *
 * - **Forget no change.** Those ticks must have no undo, no question, no message, and no nested job or change that began in them.
 * - **A parallel branch is no reaction.** If that would refuse the retry, the ticks of branches that knew nothing of the
 *   failure stay (`unawareTicks.ts`).
 * - **Keep what has succeeded.** If a call ran beside the failed one and has succeeded since, its end is stored again.
 * - **Nothing happened.** Every other write that has ended there was refused, is settled in the inbox, or may be repeated.
 */
import * as Result from "effect/Result"
import * as Contract from "../../../Contract.ts"
import * as ContractRules from "../../data/contractRules.ts"
import { isStoredSleep } from "../../engine/job/state/places.ts"
import type { KeptTick, RunEvents, Tick } from "../../log/encode.ts"
import type { InboxRecords } from "../../log/inbox/records.ts"
import { eventsOf } from "../../log/inbox/signs.ts"
import { isKept } from "../../log/retries.ts"
import type { EffectFact, Event, Note } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import { entryId } from "../../run/unsettledWrites.ts"
import { History, type StoredCall, storedCallAt } from "../read/storedCalls.ts"
import { replayRunEvents } from "../recovery/recovery.ts"
import { endsSleep, type Failures, isAboutQuestion, isEnd, isFailedCommit, mayWrite, wasStopped } from "./failures.ts"
import { listUnawareTicks } from "./unawareTicks.ts"

/**
 * Why a failed write may be sent again, from the strongest reason to the weakest.
 *
 * - `unchanged`: it was refused for now, or never reached its service. Or the failure beside it has stopped it, and its
 *   key or its probe settles it as after a crash.
 * - `settled`: it was in doubt, and a probe or a person has found out. Recovery continues with that finding.
 * - `onRequest`: it was refused for good, or its contract allows a repetition. Only `Session.retry` sends it again.
 */
export type Grounds = "unchanged" | "settled" | "onRequest"

/** The ticks from `from` on are set aside, except for those in `keeps`. */
interface Cut {
  readonly from: number
  readonly keeps: ReadonlyArray<KeptTick>
}

export interface SetAside extends Cut {
  /** The `parts` of the tick that stores the retry. */
  readonly parts: ReadonlyArray<RunEvents>
  /** The weakest grounds of any write in those ticks. */
  readonly grounds: Grounds
  /** Whether a write may be sent again, here or in a nested job. */
  readonly sendsWrite: boolean
}

export interface RetryContext {
  readonly id: string
  readonly failures: Failures
  /** Absent if nobody can have settled a write yet. */
  readonly records: InboxRecords | undefined
}

/** A call, with its events in the ticks that are set aside. A start counts as an event. */
interface LateCall extends StoredCall {
  readonly events: Array<Event | Note>
  hasStarted: boolean
}

/** The events that the retry stores again for one call. */
interface Kept {
  readonly late: LateCall
  readonly events: ReadonlyArray<Event | Note>
  readonly grounds: Grounds
}

/** Fails with the reason why a retry could repeat or forget a change. */
export const planSetAside = (context: RetryContext, from: number): Result.Result<SetAside, string> =>
  Result.orElse(planCut(context, { from, keeps: [] }), (why) => {
    const keeps = listUnawareTicks(context.failures, from)
    return keeps.length === 0 ? Result.fail(why) : planCut(context, { from, keeps })
  })

/** Whether these events of the tick `seq` are set aside. */
const isSetAside = ({ from, keeps }: Cut, seq: number, runEvents: RunEvents): boolean =>
  seq >= from && !keeps.some((kept) => kept.seq === seq && isKept(runEvents, kept))

/** The log up to the last tick that stays. */
const listRemainingTicks = (ticks: ReadonlyArray<Tick>, cut: Cut): ReadonlyArray<Tick> =>
  ticks
    .slice(0, (cut.keeps.at(-1)?.seq ?? cut.from - 1) + 1)
    .map((tick) => ({ ...tick, parts: tick.parts.filter((runEvents) => !isSetAside(cut, tick.seq, runEvents)) }))

const planCut = (context: RetryContext, cut: Cut): Result.Result<SetAside, string> =>
  Result.gen(function* () {
    const { failures } = context
    const lateCalls = yield* listLateCalls(failures, cut)
    const from = Math.min(cut.from, ...lateCalls.map((late) => findFailedCommit(failures, late) ?? cut.from))
    if (from < cut.from) return yield* planSetAside(context, from)
    const remaining = listRemainingTicks(failures.ticks, cut)
    const earlier = new History(remaining)
    const writes: Array<Kept> = []
    const reads: Array<Kept> = []
    for (const late of lateCalls) {
      const runningAtCut = findRunningCall(earlier, late)
      if (mayWrite(late.call)) writes.push(yield* judgeWrite(context, late, runningAtCut, cut))
      else if (runningAtCut !== undefined && hasAnswerToKeep(failures, late))
        reads.push(keepSuccess(late, runningAtCut))
    }
    const parts = encodeKept(remaining, [...writes, ...reads]) ?? encodeKept(remaining, writes)
    if (parts === undefined)
      return yield* Result.fail("a write beside the failed call has ended, and others wait for it")
    const weakest = (["onRequest", "settled"] as const).find((one) => writes.some(({ grounds }) => grounds === one))
    const hasFailedWrite = writes.some(({ late: { call } }) => call.attempts > 0 && call.end?._tag !== "success")
    const sendsWrite = hasFailedWrite || failures.ticks.at(-1)?.nested?.failed !== undefined
    return { ...cut, parts, grounds: weakest ?? "unchanged", sendsWrite }
  })

/** The tick in which a commit of the last attempt has failed, if the call has not recovered from that. */
const findFailedCommit = ({ firstSeq }: Failures, { call, storedRun }: LateCall): number | undefined => {
  if (call.end?._tag === "success") return undefined
  const isOfLastAttempt = (event: Event | Note): boolean =>
    event.type === "effect" && event.node === call.spec.index && event.attempt === call.attempts
  const hasFailedCommit = (runEvents: RunEvents) =>
    eventsOf(runEvents).some((event) => isOfLastAttempt(event) && isFailedCommit(event))
  return storedRun.eventsByTick.find((runEvents) => runEvents.seq >= firstSeq && hasFailedCommit(runEvents))?.seq
}

const listLateCalls = ({ history, ticks }: Failures, cut: Cut): Result.Result<ReadonlyArray<LateCall>, string> => {
  const lateTicks = ticks
    .slice(cut.from)
    .map((tick) => ({ ...tick, parts: tick.parts.filter((runEvents) => isSetAside(cut, tick.seq, runEvents)) }))
  const lateCalls = new Map<CallFacts, LateCall>()
  const hasSleepEnded = lateTicks.some(({ parts }) => parts.some(endsSleep))
  for (const { end, input, nested, parts } of lateTicks) {
    if (end === "interrupted") return Result.fail("it was stopped")
    if (input?.kind === "messages") return Result.fail("it has read a message since its failure")
    if (nested?.lastBegunAt !== undefined && nested.lastBegunAt > cut.from)
      return Result.fail("it has begun another job since its failure")
    for (const runEvents of parts.filter(({ run }) => !isStoredSleep({ place: run }))) {
      const storedRun = history.at(runEvents.run)
      const lateCallAt = (node: number): LateCall => {
        const stored = storedCallAt(storedRun, node)
        const late = lateCalls.get(stored.call) ?? { ...stored, events: [], hasStarted: false }
        lateCalls.set(stored.call, late)
        return late
      }
      for (const node of runEvents.starts) lateCallAt(node).hasStarted = true
      for (const event of eventsOf(runEvents)) {
        // A failure withdraws the questions beside it, and the retry opens them again. After a sleep, the cause may be a timeout.
        const isUndoneByRetry = event.type !== "reply" && !hasSleepEnded
        if (isAboutQuestion(event) && !isUndoneByRetry)
          return Result.fail("a question has opened or closed since its failure")
        if (!("node" in event) || storedRun.run.calls.get(event.node) === undefined) continue
        const late = lateCallAt(event.node)
        const { name } = late.call.spec.tool
        if (event.type === "compensating" || event.type === "undoingOrphan") return Result.fail(`${name} was undone`)
        if (event.type === "stopCall") return Result.fail(`somebody has stopped ${name}`)
        if (isEnd(event) && event.refusal === "denied") return Result.fail(`${name} was denied`)
        late.events.push(event)
      }
    }
  }
  return Result.succeed([...lateCalls.values()])
}

/** Returns the call as it was before the ticks that are set aside, if its last attempt was running then. */
const findRunningCall = (earlier: History, { call, hasStarted, storedRun }: LateCall): CallFacts | undefined => {
  const { place } = storedRun.run.opening
  const callAtCut = earlier.eventsByPlace.has(place) ? earlier.at(place).run.calls.get(call.spec.index) : undefined
  return callAtCut?.isRunning === true && !hasStarted ? callAtCut : undefined
}

/** A stopped read may have returned only a part of its answer. A handler with child runs replays them instead. */
const hasAnswerToKeep = (failures: Failures, { call, storedRun }: LateCall): boolean =>
  call.end?._tag === "success" &&
  (call.stop === undefined || storedRun.run.opening.isStep === true) &&
  failures.runsOf(call).length === 0 &&
  !storedRun.run.compiled.nodes.some(({ policy }) => policy === "quorum")

/** The stop that followed the failure is set aside, so a call that has succeeded despite it now counts as a success. */
const keepSuccess = (late: LateCall, runningAtCut: CallFacts): Kept => {
  const events = late.events.flatMap((event): Event | Note | [] => {
    if (event.type === "ended") return runningAtCut.stop === undefined ? { ...event, result: "success" } : event
    return event.type === "intended" || event.type === "effect" ? event : []
  })
  return { late, events, grounds: "unchanged" }
}

const judgeWrite = (
  context: RetryContext,
  late: LateCall,
  runningAtCut: CallFacts | undefined,
  cut: Cut
): Result.Result<Kept, string> => {
  const { call, events, hasStarted } = late
  const { contract, tool } = call.spec
  const end = events.findLast(isEnd)
  const hasWorked = Contract.actsAtStart(contract)
    ? hasStarted || (runningAtCut !== undefined && end !== undefined)
    : end !== undefined || events.some(({ type }) => type === "intended" || type === "effect")
  const hasBegunNoCommit = !Contract.actsAtStart(contract) && call.history.ownEffects.length === 0
  if (!hasWorked || (hasBegunNoCommit && runningAtCut === undefined))
    return Result.succeed(keepNothing(late, "unchanged"))
  if (call.history.leftBehind) return Result.fail(`${tool.name} may still be running`)
  const changed = Result.fail(`${tool.name} may have made a change since the failure`)
  if (call.end?._tag !== "success" || call.stop?.timeout !== undefined) {
    const judged = judgeFailedWrite(context, late, runningAtCut)
    // without its start in the log, recovery would not know that a write is in doubt
    const isForgotten = runningAtCut === undefined && (end === undefined || mayHaveActed(call))
    return isForgotten ? changed : judged
  }
  if (runningAtCut === undefined) return changed
  const hasLateChildRun = context.failures
    .runsOf(call)
    .some(({ eventsByTick }) => eventsByTick.some((runEvents) => isSetAside(cut, runEvents.seq, runEvents)))
  return hasLateChildRun ? changed : Result.succeed(keepSuccess(late, runningAtCut))
}

const mayHaveActed = ({ history: { fates = {}, ownEffects } }: CallFacts): boolean =>
  Object.values(fates).includes("unseen") ||
  ownEffects.some(({ ordinal, state }) => state !== "absent" && fates[ordinal] !== "refused")

const keepNothing = (late: LateCall, grounds: Grounds): Kept => ({ late, events: [], grounds })

const judgeFailedWrite = (
  { id, records }: RetryContext,
  late: LateCall,
  runningAtCut: CallFacts | undefined
): Result.Result<Kept, string> => {
  const { call, events, storedRun } = late
  const { contract, index: node, tool } = call.spec
  const { fates = {}, ownEffects, restarts } = call.history
  const actsAtStart = Contract.actsAtStart(contract)
  const end = events.findLast(isEnd)
  const hasCommitted = actsAtStart
    ? ownEffects.some(({ state }) => state === "committed")
    : events.some((event) => event.type === "effect" && event.state === "committed")
  const mayRepeat = actsAtStart && ContractRules.mayRepeat(contract, /* acted */ true)
  if (hasCommitted)
    return mayRepeat ? Result.succeed(keepNothing(late, "onRequest")) : Result.fail(`${tool.name} has happened`)

  // a refused write keeps the state `unknown`, and only its fate says that nothing happened
  const entries = ownEffects
    .filter(({ ordinal, state }) => state === "unknown" && fates[ordinal] !== "refused")
    .map(({ key }) => entryId(id, { place: storedRun.run.opening.place, tool: tool.name, key, restarts }, "doubt"))
  const openEntry = entries.find((entry) => records?.closingOf(entry)?.as !== "notHappened")
  if (openEntry !== undefined) {
    if (actsAtStart && records?.closingOf(openEntry)?.as === "happened")
      return Result.succeed(keepNothing(late, "settled"))
    const wasCutOff =
      runningAtCut !== undefined &&
      runningAtCut.stop === undefined &&
      wasStopped(call) &&
      call.stop?.reason.source !== "deadline"
    if (wasCutOff && actsAtStart && ContractRules.canContinueAfterDoubt(contract))
      return Result.succeed(keepNothing(late, "unchanged"))
    if (mayRepeat) return Result.succeed(keepNothing(late, "onRequest"))
    return Result.fail(
      `${tool.name} may have happened. If it has not, close entry ${openEntry} of the inbox as not happened`
    )
  }

  const isTemporaryFailure = end?.mayPass !== undefined
  const isPermanentFailure = end !== undefined && !isTemporaryFailure && end.isOrphan !== true && !wasStopped(call)
  // A probe may have come before the request has landed. So leave such a write in doubt, and recovery asks the probe again.
  const wasMissedByProbe = Object.values(fates).includes("unseen")
  const grounds = isPermanentFailure ? "onRequest" : wasMissedByProbe || entries.length > 0 ? "settled" : "unchanged"
  if (runningAtCut === undefined) return Result.succeed(keepNothing(late, grounds))
  if (actsAtStart) {
    const needsNote = !wasMissedByProbe && runningAtCut.history.recoveryState !== "notBegun"
    return Result.succeed({ late, events: needsNote ? [{ type: "notBegun", node }] : [], grounds })
  }
  // a commit that began after the failure leaves no trace, so recovery could not probe it
  const runningCommits = runningAtCut.history.ownEffects.filter(({ state }) => state === "running")
  if (wasMissedByProbe && runningCommits.length === 0) return Result.fail(`${tool.name} may still happen`)
  const noteAbsence = ({ order }: EffectFact): Note => ({
    type: "effect",
    node,
    attempt: runningAtCut.attempts,
    order,
    state: "absent",
    why: "failure"
  })
  return Result.succeed({ late, events: wasMissedByProbe ? [] : runningCommits.map(noteAbsence), grounds })
}

/**
 * Returns one `RunEvents` for each event. Returns `undefined` if one of those events would start another call, because only a
 * running job can check that call first.
 */
const encodeKept = (remaining: ReadonlyArray<Tick>, kept: ReadonlyArray<Kept>): Array<RunEvents> | undefined => {
  const earlier = new History(remaining)
  const { age, time } = remaining.at(-1) ?? { age: 0, time: 0 }
  const eventsByRun = kept.flatMap(({ events, late }) =>
    events.map(
      (event) => ({ run: late.storedRun.run.opening.place, events: [event], starts: [] }) as unknown as RunEvents
    )
  )
  const startsCall = eventsByRun.some(
    (runEvents) => replayRunEvents(earlier.at(runEvents.run).run, { ...runEvents, age, time }).starts.length > 0
  )
  return startsCall ? undefined : eventsByRun
}
