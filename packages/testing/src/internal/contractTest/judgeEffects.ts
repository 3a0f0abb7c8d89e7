/**
 * Compares what the tool did to the world with its contract and with the report.
 *
 * A run's `before`, `after` and `later` are snapshots of the user's world: before the call, at its end, and after a
 * pause. A contradiction says what the contract `declared`, what was `seen`, and what the user has `todo`. A failure is
 * `believed` if the user asks not to provoke it.
 */
import { CallError, Contract } from "@toolscope/core"
import * as Equal from "effect/Equal"
import { type ProbeAnswer, didSucceed, type Evidence, type ObservedRun } from "./evidence.ts"
import { type Contradiction, failed, judgeEach, type Judgement, notTried, passed } from "./judgement.ts"
import type { Subject } from "./stage.ts"
import {
  describeChange,
  describeOutcome,
  errorOf,
  unwrapToolError,
  formatValue,
  tagOf,
  describeStop
} from "./wording.ts"

export const didChange = ({ after, before }: { readonly before: unknown; readonly after: unknown }): boolean =>
  !Equal.equals(before, after)

/** The run without a stop, and all stopped runs. */
export const undisturbedAndStoppedRuns = ({ stopped, undisturbed }: Evidence): ReadonlyArray<ObservedRun> => [
  undisturbed,
  ...stopped
]

const describeDeclaredEffect = ({ contract }: Evidence): string => `effect: "${contract.effect}"`

export const success = (evidence: Evidence, { clock }: Subject): Judgement => {
  const { result } = evidence.undisturbed
  if (didSucceed(result)) return passed(1)
  const error = errorOf(result.call)
  const reason = CallError.isCallError(error) ? error.reason._tag : undefined
  return failed(1, {
    declared: "the tool succeeds with these parameters",
    seen: `without a stop, it ended as ${describeOutcome(result)}`,
    todo:
      reason === "ContractViolation"
        ? "follow the message"
        : reason === "TimedOut" && clock === "test"
          ? 'pass clock: "live" if the tool waits for anything but the clock of Effect; otherwise choose params with which it is faster'
          : "pass params, a world and a layer with which the tool succeeds, or correct the tool"
  })
}

/** If runs influence each other, all other checks are meaningless. */
export const fresh = ({ runWithGateSnapshots, stopped, undisturbed, undone }: Evidence): Judgement => {
  const { before: initialState } = undisturbed
  const others = [...stopped, ...(runWithGateSnapshots === undefined ? [] : [runWithGateSnapshots]), ...undone]
  return judgeEach(others, ({ before }) =>
    Equal.equals(initialState, before)
      ? undefined
      : {
          declared: "each run has a fresh world",
          seen: `the first run started with ${formatValue(initialState)}, but a later one with ${formatValue(before)}`,
          todo: "create everything anew in world.make, and leave times and random ids out of world.look"
        }
  )
}

export const reads = (evidence: Evidence): Judgement =>
  judgeEach(undisturbedAndStoppedRuns(evidence), (run) =>
    didChange(run)
      ? {
          declared: describeDeclaredEffect(evidence),
          seen: `${describeStop(run.result.moment)}, ${describeChange(run.before, run.after)}`,
          todo: 'declare effect "additive", "mutating" or "destructive", or change the tool so that it only reads'
        }
      : undefined
  )

const gateContradiction = (seen: string): Contradiction => ({
  declared: 'commit: "marked"',
  seen,
  todo: 'declare commit "atStart", or make this change inside Commit.run'
})

export const gate = (evidence: Evidence): Judgement => {
  const { runWithGateSnapshots, provoked, undisturbed } = evidence
  const writeOutsideGate = [
    runWithGateSnapshots && findWriteOutsideGate("without a stop", runWithGateSnapshots),
    // a tool may roll its own write back before it fails
    ...provoked
      .filter(({ run }) => didChange(run))
      .map(({ run, tag }) => findWriteOutsideGate(`when it failed with ${tag}`, run))
  ].find((seen) => seen !== undefined)
  if (writeOutsideGate !== undefined) return failed(1, gateContradiction(writeOutsideGate))
  if (!undisturbed.result.hasPassedGate && !didChange(undisturbed)) {
    return notTried("the tool did not reach a commit: pass params with which it commits")
  }
  return judgeEach(undisturbedAndStoppedRuns(evidence), (run) =>
    !run.result.hasPassedGate && didChange(run)
      ? gateContradiction(
          `${describeStop(run.result.moment)}, no commit had begun, but ${describeChange(run.before, run.after)}`
        )
      : undefined
  )
}

/** Describes a write outside the gate. Returns `undefined` if there is none. */
const findWriteOutsideGate = (when: string, { after, before, result }: ObservedRun): string | undefined => {
  let worldState = before
  let phaseText = "before its first commit"
  let mustBeUnchanged = !result.excusedIntervals[0]
  for (const [i, snapshot] of result.snapshots.entries()) {
    const hasChangedOutsideGate =
      snapshot.at === "intended" &&
      snapshot.isAloneAtGate &&
      mustBeUnchanged &&
      !Equal.equals(worldState, snapshot.worldState)
    if (hasChangedOutsideGate) return `${when}, ${phaseText}, ${describeChange(worldState, snapshot.worldState)}`
    worldState = snapshot.worldState
    mustBeUnchanged = snapshot.at === "committed" && snapshot.isAloneAtGate && !result.excusedIntervals[i + 1]
    phaseText = "after one of its commits"
  }
  return mustBeUnchanged && !Equal.equals(worldState, after)
    ? `${when}, ${phaseText}, ${describeChange(worldState, after)}`
    : undefined
}

/** Judges the report. After a stop, another check judges what the contract's probe said. */
export const truth = (evidence: Evidence): Judgement => {
  const { contract } = evidence
  const isProbed = contract.effect !== "none" && contract.probe !== undefined
  const runs = undisturbedAndStoppedRuns(evidence).filter(({ result }) => !(isProbed && result.wasProbed))
  const [falseDenial] = evidence.provoked.flatMap(({ run, tag }) => findFalseDenial(tag, run) ?? [])
  return falseDenial === undefined
    ? judgeEach(runs, (run) => findUnreportedEffect(contract, run) ?? findClaimedButAbsentEffect(evidence, run))
    : failed(1, falseDenial)
}

const probeAdvice =
  "look for the key where the change is stored, or remove the probe: effects in doubt then stay unknown"

/** Finds a probe that denies an effect of a failed run, although the world changed. A retry would repeat that effect. */
const findFalseDenial = (
  tag: string,
  { after, before, result: { deniedKeys, snapshots } }: ObservedRun
): Contradiction | undefined => {
  for (const key of deniedKeys) {
    const snapshotIndex = snapshots.findIndex((snapshot) => snapshot.key === key)
    // we take snapshots only at the gate, so for a tool without one we compare `before` and `after`
    if (snapshotIndex === -1 && snapshots.length > 0) continue
    const [from = { isAloneAtGate: true, worldState: before }, to = { isAloneAtGate: true, worldState: after }] =
      snapshotIndex === -1 ? [] : snapshots.slice(snapshotIndex)
    if (!from.isAloneAtGate || !to.isAloneAtGate || Equal.equals(from.worldState, to.worldState)) continue
    const seen = `when it failed with ${tag}, its probe answered no, but ${describeChange(from.worldState, to.worldState)}`
    return { declared: "a probe", seen, todo: probeAdvice }
  }
  return undefined
}

/** Finds effects that the report denies. Skips tools with a gate, because another check covers them. */
const findUnreportedEffect = (contract: Contract.Contract, run: ObservedRun): Contradiction | undefined => {
  const { call, moment } = run.result
  if (!Contract.actsAtStart(contract) || contract.effect === "none") return undefined
  if (call.effects.length > 0 || !didChange(run)) return undefined
  // without an answer the effect would be in doubt, so this call failed with an error that denies it
  const tag = tagOf(call.afterStop ?? errorOf(call))
  return {
    declared: describeDeclaredFailure(contract, tag),
    seen: `${describeStop(moment)}, it failed with ${tag} and was reported as ${call.outcome._tag}, but ${describeChange(run.before, run.after)}`,
    todo: `declare "maybe" for ${tag}, or undo the change before the tool fails with it`
  }
}

const describeDeclaredFailure = ({ failure }: Contract.Acting, tag: string): string =>
  typeof failure === "string" ? `failure: "${failure}"` : `failure: { ${tag}: "${failure[tag] ?? "maybe"}" }`

/** Finds effects that the report or the contract claims, but that the world does not show. */
const findClaimedButAbsentEffect = (evidence: Evidence, run: ObservedRun): Contradiction | undefined => {
  const { call, moment } = run.result
  const isEffectClaimed = call.effects.some(({ state }) => state === "committed") || run === evidence.undisturbed
  if (!isEffectClaimed || didChange(run) || !Equal.equals(run.after, run.later)) return undefined
  return {
    declared: describeDeclaredEffect(evidence),
    seen: `${describeStop(moment)}, it ended as ${describeOutcome(run.result)}, but the world did not change: ${formatValue(run.after)}`,
    todo: 'declare effect "none" if the tool only reads; otherwise pass params with which it changes something that world.look shows'
  }
}

const allErrors = "*"

/** The tags of errors after which nothing has happened, or `allErrors`. */
export const harmlessErrorTags = ({ failure }: Contract.Acting): ReadonlyArray<string> =>
  typeof failure === "string"
    ? failure === "nothing"
      ? [allErrors]
      : []
    : Object.keys(failure).filter((tag) => failure[tag] === "nothing")

export const failure = (evidence: Evidence, { failures }: Subject): Judgement => {
  const { contract, provoked } = evidence
  const tags = contract.effect === "none" ? [allErrors] : harmlessErrorTags(contract)
  const isDeclaredHarmless = (tag: string) => tags.includes(allErrors) || tags.includes(tag)
  const runs = provoked.filter(({ tag }) => isDeclaredHarmless(tag))
  const unprovokedTags = tags.filter((tag) => tag !== allErrors && !Object.hasOwn(failures, tag))
  const judgement = judgeEach(runs, ({ run, tag }) => findFailureContradiction(contract, tag, run))
  if (judgement.status === "failed") return judgement
  if (runs.length > 0 && unprovokedTags.length === 0) return judgement
  if (tags.every((tag) => failures[tag] === "believed"))
    return notTried("failures says that all of these errors are believed")
  if (unprovokedTags.length === 0) unprovokedTags.push("…")
  return notTried(
    `say how to cause these errors: failures: { ${unprovokedTags.map((tag) => `${tag}: { params }`).join(", ")} }`
  )
}

const findFailureContradiction = (
  contract: Contract.Contract,
  tag: string,
  run: ObservedRun
): Contradiction | undefined => {
  const { call } = run.result
  const error = errorOf(call)
  const failedAsProvoked = call.outcome._tag === "Failed" && (tagOf(error) === tag || isUntagged(error))
  if (!failedAsProvoked) {
    return {
      declared: `failures.${tag} causes ${tag}`,
      seen: `it ended as ${describeOutcome(run.result)}`,
      todo: `correct the params or the world of failures.${tag}`
    }
  }
  if (!didChange(run)) return undefined
  const isReadOnly = contract.effect === "none"
  return {
    declared: isReadOnly ? 'effect: "none"' : describeDeclaredFailure(contract, tag),
    seen: `it failed with ${tag}, but ${describeChange(run.before, run.after)}`,
    todo: isReadOnly
      ? 'declare effect "additive", "mutating" or "destructive", or change the tool so that it only reads'
      : `declare "maybe" for ${tag}, or fail before anything changes`
  }
}

/** A plain error has no tag that a contract could name. */
const isUntagged = (error: unknown): boolean => {
  const toolError = unwrapToolError(error)
  return (
    !CallError.isCallError(toolError) && !(typeof toolError === "object" && toolError !== null && "_tag" in toolError)
  )
}

export const repeat = (evidence: Evidence): Judgement => {
  const { contract, undisturbed } = evidence
  const isNatural = contract.effect !== "none" && contract.repeat === "natural"
  const runs = undisturbedAndStoppedRuns(evidence).filter(({ repeated }) => repeated !== undefined)
  return judgeEach(runs, ({ result, repeated }) => {
    if (Equal.equals(repeated!.after, undisturbed.later)) return undefined
    const repetitionText = isNatural ? "run again with the same parameters" : "run again with the same key"
    const outcomeText = didSucceed(repeated!.result) ? "" : ` (it ended as ${describeOutcome(repeated!.result)})`
    return {
      declared: `repeat: "${isNatural ? "natural" : "keyed"}"`,
      seen: `${describeStop(result.moment)}, then ${repetitionText}${outcomeText}: the world is ${formatValue(repeated!.after)}, but after one run it is ${formatValue(undisturbed.later)}`,
      todo: isNatural
        ? 'declare repeat "keyed" if the service recognises the key, otherwise "never"; or make sure that the same parameters lead to the same state'
        : 'declare repeat "never", or send the idempotency key to a service that recognises it'
    }
  })
}

export const probe = (evidence: Evidence): Judgement => {
  const { answerForUnusedKey, undisturbed } = evidence
  const findWrongAnswer = (
    when: string,
    answer: ProbeAnswer | undefined,
    trueAnswer: "yes" | "no"
  ): Contradiction | undefined =>
    answer === trueAnswer || answer === undefined
      ? undefined
      : {
          declared: "a probe",
          seen: `${when}, it ${typeof answer === "string" ? `answers ${answer}` : `fails (${answer.failed})`}, but ${trueAnswer} is right`,
          todo: probeAdvice
        }
  const runs = undisturbedAndStoppedRuns(evidence).filter(({ result }) => !result.call.leftBehind)
  const wrongForUnusedKey = findWrongAnswer("for a key that was never used", answerForUnusedKey, "no")
  if (wrongForUnusedKey !== undefined) return failed(1, wrongForUnusedKey)
  const judgement = judgeEach(runs, (run) => {
    const trueAnswer = Equal.equals(run.before, run.later) ? "no" : "yes"
    return findWrongAnswer(
      run === undisturbed ? "after a success" : describeStop(run.result.moment),
      run.probed,
      trueAnswer
    )
  })
  return { ...judgement, tried: runs.length + 1 } as Judgement
}
