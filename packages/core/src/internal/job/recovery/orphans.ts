/**
 * Settles an *orphan*: an attempt that was running when its process ended, or whose job has waited for it.
 *
 * We find out whether it acted, and run its handler again if the contract allows. The handler finds its answers,
 * effects and child runs in the log. If an effect stays in doubt and must not be repeated, the contract's `compensate`
 * undoes it, and the call fails. The job of a `Program` waits instead (`heldWrites.ts`), unless the call has an undo and an atomic scope.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { CallError, ProcessEnded } from "../../../CallError.ts"
import * as Contract from "../../../Contract.ts"
import * as Decision from "../../decision/decision.ts"
import { omitUndefined } from "../../data/json/json.ts"
import { idempotencyKeyOf } from "../../plan/node.ts"
import { landsWithinMillisOf } from "../../duplicates/writes.ts"
import type { EffectFact, Over, ProbeAnswer } from "../../run/event.ts"
import type { CallFacts } from "../../run/facts.ts"
import { summarizeEffects } from "../../run/effects.ts"
import { acceptsFoundResult } from "../../run/foundResult.ts"
import { withoutExpiredKey } from "../../run/keyAge.ts"
import { type AttemptEnd, type SuccessEnd, withReplayedValue } from "../../run/outcomeRules.ts"
import { contractForRecovery, findUnsafeEffect, wasHandlerWithheld } from "../../engine/job/changedContracts.ts"
import { askProbe } from "../../engine/calls/probes.ts"
import type { LiveRun } from "../../engine/state/liveRun.ts"
import { compensateOf } from "../../engine/writes/contractUndo.ts"
import { endWaits } from "../../engine/calls/refuse.ts"
import { adoptChildEffects, restoreUndos } from "./restoreChildRuns.ts"
import { undoLeftovers, undoOrphan } from "../../engine/undo/undo.ts"
import type { HeldWritesHost } from "../../engine/job/state/heldWritesHost.ts"
import * as ContractRules from "../../data/contractRules.ts"
import { markInFlight, markLanded } from "../../engine/calls/inFlight.ts"

/** Only a job has orphans. */
const heldWritesOf = ({ engine }: LiveRun): HeldWritesHost<LiveRun> => engine.job!.heldWrites

/**
 * Finds out whether an orphan has acted, and whether it may run again. `recoveryState` is set if the log already tells:
 * its undo had begun, or its handler never began. Otherwise asks the inbox, and then the probe, if there is one.
 */
export const recoverOrphan = (live: LiveRun, call: CallFacts): void => {
  const storedContract = contractForRecovery(call.spec.contract, live.recovery.contracts?.ofCalls.get(call.spec.index))
  const contract = heldWritesOf(live).mayHold(live, call)
    ? withoutExpiredKey(storedContract, call, live.engine.instant().time)
    : storedContract
  if (call.history.recoveryState === "undoing") {
    for (const { key, state } of call.history.ownEffects) if (state === "unknown") markInFlight(live, call.spec, key)
    return endAfterUndo(live, call)
  }
  if (call.history.recoveryState === "notBegun")
    return endOrphan(live, call, isStillWanted(live, call) ? "retry" : "failure")
  const effectsInFlight = call.history.ownEffects.filter(({ state }) => state === "running")
  const actsAtStart = Contract.actsAtStart(contract)
  // the handler never ran, because a changed contract forbade a repetition
  if (actsAtStart && wasHandlerWithheld(live.recovery, call)) return endOrphan(live, call, "failure")
  const keys = actsAtStart ? [idempotencyKeyOf(live.run.opening, call.spec, 0)] : effectsInFlight.map(({ key }) => key)
  const heldWrites = heldWritesOf(live)
  const verdicts = keys.map((key) => heldWrites.verdicts.findAnswer({ live, call, key }))
  const findResult = () => heldWrites.findResult({ live, call, key: idempotencyKeyOf(live.run.opening, call.spec, 0) })
  const settledResult = actsAtStart && verdicts[0] === "yes" ? findResult() : undefined
  if (settledResult !== undefined) return endWithFoundResult(live, call, settledResult)
  // The earlier process may have sent these requests just now, unless its handler was suspended.
  if (!(actsAtStart && mayHaveBeenSuspended(live, call)))
    for (const [i, key] of keys.entries()) if (verdicts[i] === undefined) markInFlight(live, call.spec, key)
  const decide = (probeAnswers: ReadonlyArray<ProbeAnswer>): void => {
    const answers = verdicts.map((verdict, i) => verdict ?? probeAnswers[i] ?? "unknown")
    if (heldWrites.holdIfStillRunning(live, call, { answers, contract, keys }, () => recoverOrphan(live, call))) return
    const result = actsAtStart && answers[0] === "yes" && heldWrites.mayHold(live, call) ? findResult() : undefined
    if (result !== undefined) return endWithFoundResult(live, call, result)
    const hasAnswers = actsAtStart || probeAnswers.length > 0 || verdicts.some((verdict) => verdict !== undefined)
    const end = () => decideOrphanEnd(live, call, contract, effectsInFlight, hasAnswers ? answers : [])
    if (!heldWrites.holdOrphan(live, call, { answers, contract, keys }, end)) end()
  }
  const probe = contract.effect === "none" ? undefined : contract.probe
  // after "happened", a probe may still supply the result
  const needsProbe = verdicts.includes(undefined) || (actsAtStart && verdicts[0] === "yes")
  if (probe === undefined || !needsProbe) return decide([])
  probeOrphan(live, call, { contract, probe, keys }, (answers, found) => {
    for (const [i, key] of keys.entries()) if (answers[i] === "yes") markLanded(live.context, live.engine, key)
    if (actsAtStart && found !== undefined) endWithFoundResult(live, call, found)
    else decide(answers)
  })
}

/** Whether the handler has asked a question, or begun a child run or a stored sleep. */
const mayHaveBeenSuspended = ({ engine, run }: LiveRun, { history, spec }: CallFacts): boolean =>
  [...history.questions.values()].some(({ kind }) => kind !== "approval") ||
  engine.job!.history.placesInside(run.opening, spec).length > 0

/** Ends an orphan with the result that its probe has supplied, so that its handler need not run again. */
const endWithFoundResult = (live: LiveRun, call: CallFacts, found: SuccessEnd): void => {
  const effect: EffectFact = {
    ordinal: 0,
    key: idempotencyKeyOf(live.run.opening, call.spec, 0),
    order: live.engine.nextOrder(),
    state: "committed",
    value: found.value,
    hasValue: true
  }
  const result = isStillWanted(live, call) && acceptsFoundResult(call) ? "success" : "failure"
  endOrphan(live, call, result, { effect, probed: "yes", found: withReplayedValue(call.spec.tool, found) })
}

interface OrphanProbe {
  readonly contract: Contract.Contract
  readonly probe: Contract.Probe
  /** The idempotency keys of the effects in doubt. */
  readonly keys: ReadonlyArray<string>
}

/**
 * Asks the probe about each key, and passes the answers on. If the call must not be repeated and the probe has not seen an
 * effect, asks again after a pause. Each round gets the run's `drain`, and a key without an answer stays `unknown`.
 */
const probeOrphan = (
  live: LiveRun,
  call: CallFacts,
  { contract, keys, probe }: OrphanProbe,
  onAnswers: (answers: ReadonlyArray<ProbeAnswer>, found: SuccessEnd | undefined) => void
): void => {
  // the run applies no event until `endProbing` ("Recovery looks first")
  live.recovery.holdEventsFor(call.spec.index)
  const { params } = call.spec
  const { context, engine } = live
  const answers = keys.map((): ProbeAnswer => "unknown")
  let endFromProbe: SuccessEnd | undefined
  // `armLimit` may drop the timers of this object once it is over
  const probing = { isOver: false }
  const takenOverAt = engine.instant().time
  // A probe that reads `sentAt` may fail for a recent request where another probe would say "no".
  // So its `unknown` also counts as unseen, and gets the second round.
  let hasProbeReadSentAt = false
  const probeKey = (key: string, i: number) => {
    const effectToProbe = {
      key,
      params,
      value: Option.none(),
      get sentAt(): number {
        hasProbeReadSentAt = true
        return takenOverAt
      }
    }
    return Effect.map(askProbe(call.spec.tool, probe, effectToProbe), (finding) => {
      answers[i] = finding.answer
      endFromProbe = finding.found
    })
  }
  const isUnseen = (answer: ProbeAnswer): boolean => answer === "no" || (answer === "unknown" && hasProbeReadSentAt)
  // the process may have ended just now, and its request may still land
  const secondProbeDelayMillis = mayRepeatAfterActing(contract)
    ? 0
    : landsWithinMillisOf(call.spec.contract, context.services)
  let isPausing = false
  const probeAllKeys = Effect.gen(function* () {
    yield* Effect.forEach(keys, probeKey)
    const unseen = answers.flatMap((answer, i) => (isUnseen(answer) ? [i] : []))
    if (secondProbeDelayMillis === 0 || unseen.length === 0 || !isStillWanted(live, call)) return
    isPausing = true
    for (const i of unseen) answers[i] = "unknown"
    // after a stop nothing is repeated, so we need not wait
    for (
      let remainingMillis = secondProbeDelayMillis;
      remainingMillis > 0 && live.stopReason === undefined && !live.isOver;
      remainingMillis -= 100
    )
      yield* Effect.sleep(Math.min(remainingMillis, 100))
    if (live.isOver) return
    engine.armLimit(probing, engine.activeMillis() + live.drainMillis, () => endProbing())
    yield* Effect.forEach(unseen, (i) => probeKey(keys[i]!, i))
  })
  const fiber = context.fork(probeAllKeys)
  const endProbing = () => {
    if (probing.isOver) return
    probing.isOver = true
    fiber.interruptUnsafe()
    live.recovery.releaseEventsFor(call.spec.index)
    if (!live.isOver) onAnswers(answers, endFromProbe)
  }
  // the whole run waits for this probe, even a stop ("Recovery looks first")
  engine.armLimit(probing, engine.activeMillis() + live.drainMillis, () => (isPausing ? undefined : endProbing()))
  fiber.addObserver(endProbing)
}

/**
 * Records the answers of the probe, and then ends the orphan in one of three ways:
 *
 * 1. Undoes it and fails it, if an effect is unknown or half undone, and the contract has an undo but allows no
 *    repetition.
 * 2. Retries it, if the plan still wants it, and either nothing is in doubt or the contract allows a repetition.
 * 3. Fails it otherwise.
 *
 * `answers` has one answer for a tool that acts at start. For any other, it follows `effectsInFlight`, or is empty
 * without a probe.
 */
const decideOrphanEnd = (
  live: LiveRun,
  call: CallFacts,
  contract: Contract.Contract,
  effectsInFlight: ReadonlyArray<EffectFact>,
  answers: ReadonlyArray<ProbeAnswer>
): void => {
  const { engine, run } = live
  const { index: node } = call.spec
  const canRepeat = mayRepeatAfterActing(contract)
  const actsAtStart = Contract.actsAtStart(contract)
  if (!actsAtStart)
    effectsInFlight.forEach(({ order }, i) => {
      const answer = answers[i]
      const probed = omitUndefined({ probed: answer })
      const state = answer === "yes" ? "committed" : answer === "no" ? "absent" : "unknown"
      live.recordNote({ type: "effect", node, attempt: call.attempts, order, state, ...probed, why: "probe" })
    })
  const [answer] = answers
  const mayHaveActed = actsAtStart && answer !== "no"
  // read the findings from the log, because an earlier process may have stored some of them before it died
  const effectsCutOff = call.history.ownEffects.filter(({ cutOffIn: cutOffAttempt }) => cutOffAttempt === call.attempts)
  // a job that may wait gets the value of a confirmed commit at the gate
  const lacksOutcome = ({ state }: EffectFact): boolean =>
    state !== "committed" || !heldWritesOf(live).mayHold(live, call)
  // an unsafe effect is one of an old handler that the next attempt would repeat, or pass to an undo that only the new
  // contract has
  const isInDoubt = actsAtStart
    ? mayHaveActed
    : (effectsCutOff.some(lacksOutcome) && hasProbe(contract)) ||
      findUnsafeEffect(live.recovery, call, true) !== undefined
  const effect: EffectFact | undefined = mayHaveActed
    ? {
        ordinal: 0,
        key: idempotencyKeyOf(run.opening, call.spec, 0),
        order: engine.nextOrder(),
        state: answer === "yes" ? "committed" : "unknown",
        hasValue: false
      }
    : undefined
  const isUnknown = actsAtStart
    ? mayHaveActed && answer !== "yes"
    : effectsCutOff.some(({ state }) => state === "unknown")
  // `Commit.run` had begun to undo an effect. Finish that here, because a stop may come before the handler reaches that commit again.
  const isHalfUndone = call.history.ownEffects.some(({ isUndoing }) => isUndoing === true)
  const mustUndo = (isUnknown || isHalfUndone) && !canRepeat && compensateOf(contract) !== undefined
  if (mustUndo) {
    live.recordNote({ type: "undoingOrphan", node, ...omitUndefined({ effect }) })
    return endAfterUndo(live, call)
  }
  const result = isStillWanted(live, call) && (!isInDoubt || canRepeat) ? "retry" : "failure"
  endOrphan(
    live,
    call,
    result,
    omitUndefined({ effect, probed: actsAtStart && hasProbe(contract) ? answer : undefined })
  )
}

/** Whether the contract allows another attempt although the last one may have had its effect. */
const mayRepeatAfterActing = (contract: Contract.Contract): boolean => ContractRules.mayRepeat(contract, true)

const hasProbe = (contract: Contract.Contract): boolean => contract.effect !== "none" && contract.probe !== undefined

/** A timeout has stopped only the attempt of a call for which the job waits. */
const isStillWanted = (live: LiveRun, call: CallFacts): boolean =>
  (Decision.decision(live.run.decisionState, call.spec.index) === undefined &&
    Decision.phase(live.run.decisionState, call.spec.index) !== "stopping") ||
  heldWritesOf(live).mayHoldAnyCall(live, call)

/** Nothing is decided before this undo is over, so that the outcome of the call says whether anything remains. */
const endAfterUndo = (live: LiveRun, call: CallFacts): void => {
  const { index } = call.spec
  adoptChildEffects(live, call)
  restoreUndos(live, call)
  live.recovery.holdEventsFor(index)
  undoOrphan(live, call, () => {
    live.recovery.releaseEventsFor(index)
    endOrphan(live, call, "failure")
  })
}

/** The effect of an orphan whose tool commits at start, and the answer of its probe. */
type Findings = Pick<Over, "effect" | "probed"> & { readonly found?: AttemptEnd }

const endOrphan = (live: LiveRun, call: CallFacts, result: Over["result"], findings: Findings = {}): void => {
  // adopt the effects of child runs even before a retry, because a stop may come before the handler reopens those runs
  adoptChildEffects(live, call)
  if (result !== "retry") {
    endWaits(live, call, call.stop?.reason.reason ?? "the process of its handler has ended")
    if (call.leftoverEffects.length > 0)
      return undoLeftovers(live, call, () => {
        pushOrphanEnd(live, call, result, findings)
      })
  }
  pushOrphanEnd(live, call, result, findings)
}

/**
 * Queues the event that ends the orphan's attempt. Its field `acted` tells the policies whether effects may remain, and
 * whether they can be undone.
 */
const pushOrphanEnd = (
  live: LiveRun,
  call: CallFacts,
  result: Over["result"],
  { effect, found, probed }: Findings
): void => {
  const effects = effect === undefined ? call.effects : [...call.effects, effect]
  // register the undo now, because a stop may come before the handler runs again
  if (effect !== undefined) restoreUndos(live, call, [effect])
  // the real cost is unknown, so we charge the maximum; a repeated attempt is charged when it ends
  const charged = result === "retry" ? undefined : live.admission?.pendingChargeOf(call.spec.index)
  if (result !== "retry") live.admission?.end(call.spec.index)
  live.push({
    type: "ended",
    node: call.spec.index,
    attempt: call.attempts,
    // a call that was being stopped ends as stopped
    end:
      found ??
      (call.stop === undefined
        ? { _tag: "noAnswer", error: new CallError({ reason: new ProcessEnded() }) }
        : { _tag: "noAnswer" }),
    result,
    acted: summarizeEffects(effects, ({ order }) => live.undos.canUndo(order), false),
    ...omitUndefined({ effect, probed, charged, fates: markUnseenWrites(call, probed) }),
    delay: 0,
    isOrphan: true
  })
}

/** Marks the writes of an orphan that its probe has not found, by their ordinals. If a model repeats one, that probe is asked again. */
const markUnseenWrites = (
  { history: { fates, hasCurrentFates, ownEffects, recoveryState }, spec }: CallFacts,
  probed: ProbeAnswer | undefined
): Over["fates"] => {
  if (spec.contract.effect === "none") return undefined
  // this attempt has sent nothing, so an earlier refusal remains one
  if (recoveryState === "notBegun" && hasCurrentFates) return fates
  if (probed === "no" && ownEffects.length === 0) return { 0: "unseen" }
  const unseen = ownEffects.filter(({ isUnseen, state }) => isUnseen === true && state === "absent")
  return Object.fromEntries(unseen.map(({ ordinal }) => [ordinal, "unseen"]))
}
