/**
 * Compares what the tool did to the world with its contract and with the report.
 */
import { CallError, Contract } from "@toolscope/core"
import * as Equal from "effect/Equal"
import { type Answer, didSucceed, type Evidence, type Run } from "./evidence.ts"
import { type Contradiction, failed, firstOf, type Judgement, notTried, passed } from "./judgement.ts"
import type { Subject } from "./stage.ts"
import { changed, ending, errorOf, ownError, shown, tagOf, where } from "./words.ts"

export const didChange = ({ after, before }: { readonly before: unknown; readonly after: unknown }): boolean =>
  !Equal.equals(before, after)

/** The run without a stop, and all stopped runs. */
export const runsOf = ({ stopped, undisturbed }: Evidence): ReadonlyArray<Run> => [undisturbed, ...stopped]

const effectOf = ({ contract }: Evidence): string => `effect: "${contract.effect}"`

export const success = (evidence: Evidence, { clock }: Subject): Judgement => {
  const { played } = evidence.undisturbed
  if (didSucceed(played)) return passed(1)
  const error = errorOf(played.call)
  const reason = CallError.isCallError(error) ? error.reason._tag : undefined
  return failed(1, {
    declared: "the tool succeeds with these parameters",
    seen: `without a stop, it ended as ${ending(played)}`,
    todo:
      reason === "ContractViolation"
        ? "follow the message"
        : reason === "TimedOut" && clock === "test"
          ? 'pass clock: "live" if the tool waits for anything but the clock of Effect; otherwise choose params with which it is faster'
          : "pass params, a world and a layer with which the tool succeeds, or correct the tool"
  })
}

/** If runs influence each other, all other checks are meaningless. */
export const fresh = ({ atGates, stopped, undisturbed, undone }: Evidence): Judgement => {
  const { before: first } = undisturbed
  const others = [...stopped, ...(atGates === undefined ? [] : [atGates]), ...undone]
  return firstOf(others, ({ before }) =>
    Equal.equals(first, before)
      ? undefined
      : {
          declared: "each run has a fresh world",
          seen: `the first run started with ${shown(first)}, but a later one with ${shown(before)}`,
          todo: "create everything anew in world.make, and leave times and random ids out of world.look"
        }
  )
}

export const reads = (evidence: Evidence): Judgement =>
  firstOf(runsOf(evidence), (run) =>
    didChange(run)
      ? {
          declared: effectOf(evidence),
          seen: `${where(run.played.moment)}, ${changed(run.before, run.after)}`,
          todo: 'declare effect "additive", "mutating" or "destructive", or change the tool so that it only reads'
        }
      : undefined
  )

const outsideOfGate = (seen: string): Contradiction => ({
  declared: 'commit: "marked"',
  seen,
  todo: 'declare commit "atStart", or make this change inside Commit.run'
})

export const gate = (evidence: Evidence): Judgement => {
  const { atGates, provoked, undisturbed } = evidence
  const between = [
    atGates && betweenGates("without a stop", atGates),
    // a tool may roll its own write back before it fails
    ...provoked
      .filter(({ run }) => didChange(run))
      .map(({ run, tag }) => betweenGates(`when it failed with ${tag}`, run))
  ].find((seen) => seen !== undefined)
  if (between !== undefined) return failed(1, outsideOfGate(between))
  if (!undisturbed.played.passed && !didChange(undisturbed)) {
    return notTried("the tool did not reach its gate: pass params with which it commits")
  }
  return firstOf(runsOf(evidence), (run) =>
    !run.played.passed && didChange(run)
      ? outsideOfGate(
          `${where(run.played.moment)}, no effect had passed the gate, but ${changed(run.before, run.after)}`
        )
      : undefined
  )
}

/** Describes a write outside the gate. Returns `undefined` if there is none. */
const betweenGates = (when: string, { after, before, played }: Run): string | undefined => {
  let held = before
  let last = "before it reached its gate"
  let isKnown = !played.excused[0]
  for (const [i, look] of played.looks.entries()) {
    const wrong = look.at === "intended" && look.alone && isKnown && !Equal.equals(held, look.held)
    if (wrong) return `${when}, ${last}, ${changed(held, look.held)}`
    held = look.held
    isKnown = look.at === "committed" && look.alone && !played.excused[i + 1]
    last = "after it had passed its gate"
  }
  return isKnown && !Equal.equals(held, after) ? `${when}, ${last}, ${changed(held, after)}` : undefined
}

/** Judges the report. After a stop, another check judges what the contract's probe said. */
export const truth = (evidence: Evidence): Judgement => {
  const { contract } = evidence
  const isProbed = contract.effect !== "none" && contract.probe !== undefined
  const tried = runsOf(evidence).filter(({ played }) => !(isProbed && played.probed))
  const [lie] = evidence.provoked.flatMap(({ run, tag }) => wronglyDenied(tag, run) ?? [])
  return lie === undefined ? firstOf(tried, (run) => untold(contract, run) ?? unseen(evidence, run)) : failed(1, lie)
}

const fixProbe = "look for the key where the change is stored, or remove the probe: effects in doubt then stay unknown"

/** Finds a probe that denies an effect of a failed run, although the world changed. A retry would repeat that effect. */
const wronglyDenied = (tag: string, { after, before, played: { denied, looks } }: Run): Contradiction | undefined => {
  for (const key of denied) {
    const at = looks.findIndex((look) => look.key === key)
    // we take snapshots only at the gate, so for a tool without one we compare `before` and `after`
    if (at === -1 && looks.length > 0) continue
    const [from = { alone: true, held: before }, to = { alone: true, held: after }] = at === -1 ? [] : looks.slice(at)
    if (!from.alone || !to.alone || Equal.equals(from.held, to.held)) continue
    const seen = `when it failed with ${tag}, its probe answered no, but ${changed(from.held, to.held)}`
    return { declared: "a probe", seen, todo: fixProbe }
  }
  return undefined
}

/** Finds effects that the report denies. Skips tools with a gate, because another check covers them. */
const untold = (contract: Contract.Contract, run: Run): Contradiction | undefined => {
  const { call, moment } = run.played
  if (!Contract.actsAtStart(contract) || contract.effect === "none") return undefined
  if (call.effects.length > 0 || !didChange(run)) return undefined
  // without an answer the effect would be in doubt, so this call failed with an error that denies it
  const tag = tagOf(call.afterStop ?? errorOf(call))
  return {
    declared: meaningOf(contract, tag),
    seen: `${where(moment)}, it failed with ${tag} and was reported as ${call.outcome._tag}, but ${changed(run.before, run.after)}`,
    todo: `declare "maybe" for ${tag}, or undo the change before the tool fails with it`
  }
}

const meaningOf = ({ failure }: Contract.Acting, tag: string): string =>
  typeof failure === "string" ? `failure: "${failure}"` : `failure: { ${tag}: "${failure[tag] ?? "maybe"}" }`

/** Finds effects that the report or the contract claims, but that the world does not show. */
const unseen = (evidence: Evidence, run: Run): Contradiction | undefined => {
  const { call, moment } = run.played
  const isSaid = call.effects.some(({ state }) => state === "committed") || run === evidence.undisturbed
  if (!isSaid || didChange(run) || !Equal.equals(run.after, run.later)) return undefined
  return {
    declared: effectOf(evidence),
    seen: `${where(moment)}, it ended as ${ending(run.played)}, but the world did not change: ${shown(run.after)}`,
    todo: 'declare effect "none" if the tool only reads; otherwise pass params with which it changes something that world.look shows'
  }
}

/** The tags of errors after which nothing has happened. `*` means all errors. */
export const saysNothing = ({ failure }: Contract.Acting): ReadonlyArray<string> =>
  typeof failure === "string"
    ? failure === "nothing"
      ? ["*"]
      : []
    : Object.keys(failure).filter((tag) => failure[tag] === "nothing")

export const failure = (evidence: Evidence, { failures }: Subject): Judgement => {
  const { contract, provoked } = evidence
  const tags = contract.effect === "none" ? ["*"] : saysNothing(contract)
  const isMeant = (tag: string) => tags.includes("*") || tags.includes(tag)
  const tried = provoked.filter(({ tag }) => isMeant(tag))
  const missing = tags.filter((tag) => tag !== "*" && !Object.hasOwn(failures, tag))
  const judgement = firstOf(tried, ({ run, tag }) => wrongFailure(contract, tag, run))
  if (judgement.status === "failed") return judgement
  if (tried.length > 0 && missing.length === 0) return judgement
  if (tags.every((tag) => failures[tag] === "believed"))
    return notTried("failures says that all of these errors are believed")
  if (missing.length === 0) missing.push("…")
  return notTried(
    `say how to cause these errors: failures: { ${missing.map((tag) => `${tag}: { params }`).join(", ")} }`
  )
}

const wrongFailure = (contract: Contract.Contract, tag: string, run: Run): Contradiction | undefined => {
  const { call } = run.played
  const error = errorOf(call)
  const isIt = call.outcome._tag === "Failed" && (tagOf(error) === tag || isUntagged(error))
  if (!isIt) {
    return {
      declared: `failures.${tag} causes ${tag}`,
      seen: `it ended as ${ending(run.played)}`,
      todo: `correct the params or the world of failures.${tag}`
    }
  }
  if (!didChange(run)) return undefined
  const reads = contract.effect === "none"
  return {
    declared: reads ? 'effect: "none"' : meaningOf(contract, tag),
    seen: `it failed with ${tag}, but ${changed(run.before, run.after)}`,
    todo: reads
      ? 'declare effect "additive", "mutating" or "destructive", or change the tool so that it only reads'
      : `declare "maybe" for ${tag}, or fail before anything changes`
  }
}

/** A plain error has no tag that a contract could name. */
const isUntagged = (error: unknown): boolean => {
  const own = ownError(error)
  return !CallError.isCallError(own) && !(typeof own === "object" && own !== null && "_tag" in own)
}

export const repeat = (evidence: Evidence): Judgement => {
  const { contract, undisturbed } = evidence
  const isNatural = contract.effect !== "none" && contract.repeat === "natural"
  const tried = runsOf(evidence).filter(({ repeated }) => repeated !== undefined)
  return firstOf(tried, ({ played, repeated }) => {
    if (Equal.equals(repeated!.after, undisturbed.later)) return undefined
    const again = isNatural ? "run again with the same parameters" : "run again with the same key"
    const end = didSucceed(repeated!.played) ? "" : ` (it ended as ${ending(repeated!.played)})`
    return {
      declared: `repeat: "${isNatural ? "natural" : "keyed"}"`,
      seen: `${where(played.moment)}, then ${again}${end}: the world is ${shown(repeated!.after)}, but after one run it is ${shown(undisturbed.later)}`,
      todo: isNatural
        ? 'declare repeat "keyed" if the service recognises the key, otherwise "never"; or make sure that the same parameters lead to the same state'
        : 'declare repeat "never", or send the idempotency key to a service that recognises it'
    }
  })
}

export const probe = (evidence: Evidence): Judgement => {
  const { probedNothing, undisturbed } = evidence
  const wrong = (when: string, answer: Answer | undefined, truth: "yes" | "no"): Contradiction | undefined =>
    answer === truth || answer === undefined
      ? undefined
      : {
          declared: "a probe",
          seen: `${when}, it ${typeof answer === "string" ? `answers ${answer}` : `fails (${answer.failed})`}, but ${truth} is right`,
          todo: fixProbe
        }
  const tried = runsOf(evidence).filter(({ played }) => !played.call.leftBehind)
  const first = wrong("for a key that was never used", probedNothing, "no")
  if (first !== undefined) return failed(1, first)
  const judgement = firstOf(tried, (run) => {
    const truth = Equal.equals(run.before, run.later) ? "no" : "yes"
    return wrong(run === undisturbed ? "after a success" : where(run.played.moment), run.probed, truth)
  })
  return { ...judgement, tried: tried.length + 1 } as Judgement
}
