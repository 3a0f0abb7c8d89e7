/**
 * Laws about effects: they compare the report with the contracts and with the records of the tools.
 */
import type { Contract } from "@toolscope/core"
import { type Record, world as replayLedger } from "../../Ledger.ts"
import { outcomeSoFar } from "./decisions.ts"
import { wasRefusedAtGate, type EffectEvent, effectStateAfter } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  hasSideEffects,
  holdsForAllContracts,
  type AttemptTrace,
  hasHandlerBegun,
  type CallJson,
  type CallTrace,
  type Event,
  marksCommits,
  type Run,
  wasResumedBetween
} from "./runIndex.ts"
import { withoutChildRunUndos } from "./undo.ts"

type FailureMeaning = Contract.Data["failure"]

/** The meaning of an error with an unknown tag. A contract with separate entries per tag may say either. */
const meaningOfAnyError = (failure: FailureMeaning): "nothing" | "maybe" | "either" =>
  failure === undefined ? "maybe" : typeof failure === "string" ? failure : "either"

/** The probe's answer about this attempt of a tool that commits at start. */
const probeAnswerFor = (call: CallTrace, attempt: AttemptTrace): "yes" | "no" | "unknown" | undefined => {
  // an orphan is probed after the resume, and before its call starts again
  const next = call.attempts.find(({ number }) => number > attempt.number)?.started[0]
  const endEvent = attempt.isSuspended ? next : (attempt.ended[0] ?? attempt.leftBehind[0])
  const from = attempt.started[0] === undefined ? 0 : call.events.indexOf(attempt.started[0])
  const to = endEvent === undefined ? call.events.length : call.events.indexOf(endEvent)
  const probed = call.events.slice(from, to).findLast((event) => event.type === "effect.probed")
  return probed?.type === "effect.probed" ? probed.happened : undefined
}

/** Can an attempt have acted? Follows from the contract, from how the attempt ended, and from its effects. */
export const mayHaveActed = (call: CallTrace, attempt: AttemptTrace): "yes" | "no" | "either" => {
  const { contract, ended, leftBehind, number, refused, started } = attempt
  if (!hasSideEffects(attempt) || started.length === 0 || refused.length > 0) return "no"
  if (marksCommits(attempt)) {
    const passages = call.effects.flatMap(({ passages }) => passages).filter(({ attempt }) => attempt === number)
    const isRefused = ({ fates }: (typeof passages)[number]) => fates[0]?.type === "effect.refused"
    return passages.every(isRefused) ? "no" : passages.some(({ fates }) => fates.length > 0) ? "yes" : "either"
  }
  if (probeAnswerFor(call, attempt) === "no") return "no"
  const [end] = ended
  // the answer may have been known while the cleanup hung
  if (leftBehind.length > 0 && call.report?.cleanup !== undefined)
    return meaningOfAnyError(contract?.failure) === "maybe" ? "yes" : "either"
  if (leftBehind.length > 0 || end === undefined) return "yes"
  if (end.result === "refused" || end.result === "notReached") return "no"
  if (end.result !== "failure") return "yes"
  const meaning = meaningOfAnyError(contract?.failure)
  return meaning === "either" ? "either" : meaning === "nothing" ? "no" : "yes"
}

/** Was the call left behind during its cleanup, after it had answered? */
const hadAnsweredBeforeCleanup = ({ report }: CallTrace): boolean =>
  (report?.outcome === "Failed" || report?.outcome === "Cancelled") && report.cleanup !== undefined

const evidenceFor = (run: Run, call: CallTrace): ReadonlyArray<Event | undefined> => [
  ...call.attempts.flatMap(({ ended, leftBehind, started }) => [...started, ...ended, ...leftBehind]),
  ...call.effects.flatMap(({ events }) => events),
  ...call.settled,
  run.index.closed
]

export const everyEffectKnown = law(
  "G6",
  "Every effect is known",
  "A call that may have acted, and was not undone, is never Cancelled or Skipped: it gave an answer, or is Unknown. Its report lists every effect, with the state that it really has. For a call that was left behind, that includes what its child runs had begun.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const { report } = call
      if (report === undefined) continue
      const { outcome } = report
      const childEffectKeys = new Set(call.inner.map(({ key }) => key))
      const isChildEffect = (key: string) => childEffectKeys.has(key) || call.doubtful.has(key)
      const reportOfOwnEffects = { ...report, effects: report.effects.filter(({ key }) => !isChildEffect(key)) }
      const { effects } = reportOfOwnEffects
      const complainWithEvidence = (message: string) => complain(`${call.id} ${message}`, evidenceFor(run, call))
      if (holdsForAllContracts(call, (version) => !hasSideEffects(version))) {
        if (effects.length > 0) complainWithEvidence("only reads, but has effects")
        if (outcome === "Unknown" && report.effects.length === 0) complainWithEvidence("only reads, but is Unknown")
      } else if (holdsForAllContracts(call, (version) => hasSideEffects(version) && !marksCommits(version)))
        checkEffectOfUnmarkedTool(
          call,
          outcome === "Suspended" ? { ...reportOfOwnEffects, outcome: outcomeSoFar(run, call) } : reportOfOwnEffects,
          complainWithEvidence
        )
      if (hasSideEffects(call) || effects.length > 0 || childEffectKeys.size + call.doubtful.size > 0)
        checkOutcome(call, report, complainWithEvidence)
      if (outcome === "Skipped" && call.attempts.some(hasHandlerBegun))
        complainWithEvidence("is Skipped, but had started")
      if (outcome !== "Suspended") checkChildEffectsListed(run, call, report, complain)
      if (run.ledger !== undefined) checkAgainstLedger(run, call, reportOfOwnEffects, complain)
    }
  }
)

/**
 * Child runs may have acted, or may still be acting, when their caller is left behind. The caller cannot know how they ended, so its report must
 * list these effects.
 */
const checkChildEffectsListed = (run: Run, call: CallTrace, { effects }: CallJson, complain: Complain): void => {
  const { whole } = run
  for (const { leftBehind, number } of call.attempts) {
    const [leftBehindEvent] = leftBehind
    if (leftBehindEvent === undefined) continue
    for (const childRun of whole.runs.values()) {
      if (!whole.isInside(childRun.id, run.id, call.id, number)) continue
      const { closed } = childRun.index
      if (closed !== undefined && isBefore(run, closed, leftBehindEvent)) continue
      for (const childCall of childRun.index.calls) {
        for (const [key, event] of effectsBegunBefore(childRun, childCall, leftBehindEvent)) {
          if (!effects.some((effect) => effect.key === key))
            complain(
              `${call.id} was left behind while ${childCall.id} acted inside it (${key}), but its report does not say so`,
              [event, leftBehindEvent, run.index.closed]
            )
        }
      }
    }
  }
}

const isBefore = ({ whole }: Run, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** The keys of effects that a call had begun before an event, each with the event that proves it. */
const effectsBegunBefore = (
  run: Run,
  call: CallTrace,
  until: Event
): ReadonlyArray<readonly [key: string, event: Event]> => {
  const recorded = call.effects.flatMap(({ events, key }): ReadonlyArray<readonly [string, Event]> => {
    const earlierEvents = events.filter((event) => isBefore(run, event, until))
    return earlierEvents.length > 0 && effectStateAfter(earlierEvents) !== "absent"
      ? [[key, earlierEvents.at(-1)!]]
      : []
  })
  if (!hasSideEffects(call)) return recorded
  if (marksCommits(call)) {
    const passing = call.effects.flatMap(({ key, passages }) =>
      passages
        .filter(({ fates: [gateResult] }) => !(gateResult?.type === "effect.refused" && wasRefusedAtGate(gateResult)))
        .filter(({ fates: [gateResult], intended }) => {
          const hasNoResultYet = gateResult === undefined || isBefore(run, until, gateResult)
          return isBefore(run, intended, until) && hasNoResultYet
        })
        .map(({ intended }) => [key, intended] as const)
    )
    return [...recorded, ...passing]
  }
  const running = call.attempts.flatMap(({ ended, leftBehind, refused, started }) => {
    const [startEvent] = started
    const endEvent = ended[0] ?? leftBehind[0]
    const hasNotActed = ended[0]?.result === "notReached" || ended[0]?.result === "refused"
    const isPendingOrSucceeded =
      endEvent === undefined || isBefore(run, until, endEvent) || ended[0]?.result === "success"
    const hasBegun = startEvent !== undefined && isBefore(run, startEvent, until) && refused.length === 0
    return hasBegun && isPendingOrSucceeded && !hasNotActed ? [[startEvent.key, startEvent] as const] : []
  })
  return [...recorded, ...running]
}

/** The outcome must fit the states of the effects, whatever the contract. */
const checkOutcome = (
  call: CallTrace,
  { effects, outcome }: CallJson,
  complainWithEvidence: (message: string) => void
): void => {
  const remainingEffects = effects.filter(({ state }) => state !== "compensated")
  if ((outcome === "Cancelled" || outcome === "Skipped") && remainingEffects.length > 0)
    complainWithEvidence(`is ${outcome}, but has effects`)
  if (outcome === "Unknown" && remainingEffects.length === 0)
    complainWithEvidence("is Unknown, but none of its effects remains")
  const lastAttempt = call.attempts.filter(hasHandlerBegun).at(-1)
  const hasAnswered =
    hadAnsweredBeforeCleanup(call) ||
    (lastAttempt?.ended.some(({ result }) => result === "failure" || result === "malformed") ?? false)
  if (outcome === "Failed" && remainingEffects.length > 0 && !hasAnswered)
    complainWithEvidence("is Failed, but may have acted and gave no answer")
}

/** A tool that commits at start has one effect. Its state follows from how the attempts ended. */
const checkEffectOfUnmarkedTool = (
  call: CallTrace,
  { effects, outcome }: CallJson,
  complainWithEvidence: (message: string) => void
): void => {
  if (effects.length > 1) complainWithEvidence("commits at start, but has more than one effect")
  const hasAnswered = outcome === "Succeeded"
  const wasConfirmedByProbe = call.events.some((event) => event.type === "effect.probed" && event.happened === "yes")
  const effectEvents = call.effects.flatMap(({ events }) => events)
  const committed = effectEvents.some(({ type }) => type === "effect.committed")
  if (hasAnswered && !committed) complainWithEvidence("is Succeeded, but its effect is not committed")
  // a retry may follow a value that came after its timeout
  const hasSuccessfulAttempt = call.attempts.some(({ ended }) => ended[0]?.result === "success")
  if (committed && !hasAnswered && !wasConfirmedByProbe && !hasSuccessfulAttempt)
    complainWithEvidence(`is ${outcome}, but its effect is committed`)
  if (effectEvents.some(({ type }) => type === "effect.unknown") && hasAnswered)
    complainWithEvidence("is Succeeded, but its effect is unknown")
  const actingAttempts = call.attempts.filter((attempt) => mayHaveActed(call, attempt) === "yes")
  if (actingAttempts.length > 0 && effects.length === 0)
    complainWithEvidence(`is ${outcome} and may have acted, but its report lists no effect`)
}

/** Compares the report with the records of the tools. If the contract denies the effect, the tool is wrong, not the report. */
const checkAgainstLedger = (run: Run, call: CallTrace, { effects, outcome }: CallJson, complain: Complain): void => {
  const records = call.attempts.flatMap(({ records }) => records)
  const { holds: standingKeys } = replayLedger(records)
  const recordsOfKeys = (...keys: ReadonlyArray<string>) =>
    records.filter(({ key, what }) => keys.includes(key ?? "") && (what === "committed" || what === "undone"))
  const commits = records.filter(({ what }) => what === "committed")
  for (const { key, state } of effects) {
    if (state === "compensated" && standingKeys.has(key))
      complain(`${call.id} is reported as undone (${key}), but was not`, evidenceFor(run, call), recordsOfKeys(key))
    if (state !== "committed" || !marksCommits(call) || records.length === 0) continue
    if (!commits.some((record) => record.key === key) && !wasWrittenByAnotherRun(run, key, call.settled[0], "possibly"))
      complain(`${call.id} is reported as committed (${key}), but did not commit`, evidenceFor(run, call), records)
  }
  if (doesContractDenyEffect(call)) return
  const unlistedKeys = [...standingKeys].filter((key) => !effects.some((effect) => effect.key === key))
  // a record without a key only proves that the tool acted
  const hasUnlistedKeylessCommit = commits.some(({ key }) => key === undefined) && effects.length === 0
  if ((outcome === "Cancelled" || outcome === "Skipped") && (standingKeys.size > 0 || hasUnlistedKeylessCommit))
    complain(`${call.id} is ${outcome}, but has committed`, evidenceFor(run, call), commits)
  else if (unlistedKeys.length > 0 || hasUnlistedKeylessCommit)
    complain(
      `${call.id} has committed, but its report does not list the effect${unlistedKeys.length > 0 ? ` ${unlistedKeys.join(", ")}` : ""}`,
      evidenceFor(run, call),
      hasUnlistedKeylessCommit ? commits : recordsOfKeys(...unlistedKeys)
    )
}

/** Whether another run had made this write before the event. The child runs of a retry use the same keys as before. */
const wasWrittenByAnotherRun = (
  run: Run,
  key: string,
  event: Event | undefined,
  certainty: "possibly" | "certainly"
): boolean => {
  const time = event?.time ?? Infinity
  // a record with the same timestamp may have come before or after the event
  const isInTime = ({ at, what }: Record) =>
    (certainty === "certainly") === (what === "committed") ? at < time - run.tolerance : at <= time + run.tolerance
  const records = [...run.whole.runs.values()].flatMap((otherRun) =>
    (otherRun.ledger ?? []).filter(({ what }) => otherRun !== run || what === "undone")
  )
  return replayLedger(records.filter((record) => record.key === key && isInTime(record))).holds.has(key)
}

/** Does the contract rule out that the tool acted outside the gate? Then the tool broke its contract, and the runtime is not to blame. */
const doesContractDenyEffect = (call: CallTrace): boolean => {
  if (marksCommits(call)) return call.attempts.some(({ records }) => commitsOutsideGate(records).length > 0)
  return (
    call.attempts.some(hasHandlerBegun) &&
    call.attempts.every((attempt) => !hasHandlerBegun(attempt) || mayHaveActed(call, attempt) !== "yes")
  )
}

const commitsOutsideGate = (records: ReadonlyArray<Record>): ReadonlyArray<Record> =>
  records.filter(
    ({ key, what }, i) =>
      what === "committed" &&
      records.findLast((record, j) => j < i && record.key === key && isGateRecord(record))?.what !== "committing"
  )

const isGateRecord = ({ what }: Record): boolean => what === "committing" || what === "concluded" || what === "cut"

export const toolsKeepContracts = law(
  "C1",
  "Tools keep their contracts",
  "By the ledger: a read-only tool never commits. A tool that marks its commits commits only inside `Commit.run`. A tool has not committed if it fails with an error that means `nothing`. A probe tells the truth.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const commits = call.attempts.flatMap(({ records }) => records).filter(({ what }) => what === "committed")
      if (call.contract === undefined || run.ledger === undefined) continue
      checkProbes(run, call, commits, complain)
      if (commits.length === 0) continue
      if (holdsForAllContracts(call, (version) => !hasSideEffects(version))) {
        complain(`${call.id} committed, but its contract says that it only reads`, call.settled, commits)
        continue
      }
      for (const attempt of call.attempts) {
        if (marksCommits(attempt)) {
          const outside = commitsOutsideGate(attempt.records)
          if (outside.length > 0)
            complain(`${call.id} marks its commits, but committed outside Commit.run`, attempt.started, outside)
          continue
        }
        const [end] = attempt.ended
        const attemptCommits = commits.filter((record) => record.attempt === attempt.number)
        if (attemptCommits.length === 0 || end?.result !== "failure" || probeAnswerFor(call, attempt) !== undefined)
          continue
        const errorClaimsNoEffect =
          mayHaveActed(call, attempt) === "no" ||
          (mayHaveActed(call, attempt) === "either" && call.report !== undefined && call.report.effects.length === 0)
        if (errorClaimsNoEffect)
          complain(
            `${call.id} committed, but failed with an error that means that nothing happened`,
            [end],
            attemptCommits
          )
      }
    }
  }
)

const checkProbes = (run: Run, call: CallTrace, commits: ReadonlyArray<Record>, complain: Complain): void => {
  if (!call.attempts.some(({ records }) => records.length > 0)) return
  for (const { events, key } of call.effects) {
    const [probed] = events.filter((event) => event.type === "effect.probed" && event.happened !== "unknown")
    if (probed?.type !== "effect.probed") continue
    const commitsBeforeProbe = commits.filter(
      (record) => record.key === key && record.at <= probed.time + run.tolerance
    )
    const isYes = probed.happened === "yes"
    if (
      (commitsBeforeProbe.length > 0 || wasWrittenByAnotherRun(run, key, probed, isYes ? "possibly" : "certainly")) !==
      isYes
    )
      complain(
        `the probe of ${call.id} answered ${probed.happened} for ${key}, but that is false`,
        [probed],
        commitsBeforeProbe
      )
  }
}

export const repeatedOnlyIfAllowed = law(
  "Z15",
  "Repeated only where allowed",
  "No attempt follows one that may have acted, unless the contract allows it. All attempts of a call have the same key, and their first effects have the same key, and so on.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const started = call.attempts.filter(({ started }) => started.length > 0)
      for (let i = 1; i < started.length; i++) {
        const previous = started[i - 1]!
        const next = started[i]!
        const forbidsRepeat = previous.contract?.repeat === "never"
        const events = [...previous.started, ...previous.ended, ...previous.leftBehind, ...next.started]
        // after a resume, an attempt receives the results of earlier effects and does not repeat them
        if (
          forbidsRepeat &&
          !(previous.isSuspended && marksCommits(previous)) &&
          mayHaveActed(call, previous) === "yes"
        )
          complain(
            `attempt ${next.number} of ${call.id} followed one that may have acted, but the contract forbids that`,
            events
          )
        if (previous.started[0]!.key !== next.started[0]!.key)
          complain(`attempt ${next.number} of ${call.id} has another key than the one before`, events)
      }
      const longestGateSequence = started
        .filter(({ number }) => !call.attempts.some((attempt) => attempt.isSuspended && attempt.number < number))
        .reduce<AttemptTrace["asked"]>((longest, { asked }) => (asked.length > longest.length ? asked : longest), [])
      for (const { asked, number, records, started } of call.attempts) {
        // effects that were committed before a resume do not reach the gate again
        const isAfterResume = call.attempts.some((attempt) => attempt.isSuspended && attempt.number < number)
        const eventWithOtherKey = isAfterResume
          ? asked.find(
              ({ key }, i) =>
                (i > 0 && ordinalOf(key) <= ordinalOf(asked[i - 1]!.key)) || !isKeyOfSameCall(key, started[0]?.key)
            )
          : asked.find(({ key }, i) => key !== longestGateSequence[i]?.key || (i === 0 && key !== started[0]?.key))
        if (eventWithOtherKey !== undefined)
          complain(`attempt ${number} of ${call.id} reached Commit.run under another key`, [
            ...started,
            ...longestGateSequence,
            eventWithOtherKey
          ])
        const keys = [...asked.map(({ key }) => key), ...started.map(({ key }) => key)]
        const recordsWithOtherKey = records.filter(
          ({ key }) => key !== undefined && started[0] !== undefined && !keys.includes(key)
        )
        if (recordsWithOtherKey.length > 0)
          complain(`attempt ${number} of ${call.id} acted under another key`, started, recordsWithOtherKey)
      }
    }
  }
)

/** The effects of a call are numbered: `…#0` (or a key of the planner), then `…#1`, and so on. After an undo, `…#0.2`. */
const ordinalOf = (key: string): number => Number(/#(\d+)(\.\d+)?$/.exec(key)?.[1] ?? 0)

const isKeyOfSameCall = (key: string, firstKey: string | undefined): boolean =>
  key === firstKey || key.replace(/#\d+(\.\d+)?$/, "") === firstKey?.replace(/#0(\.\d+)?$/, "")

/**
 * Whether this event leaves the effect's state as it is. The child run of a retry does not know earlier child runs, so
 * its refusal does not erase their effect, and its `effect.unknown` does not weaken their commit.
 */
const changesNothing = ({ run, type }: EffectEvent, earlier: ReadonlyArray<EffectEvent>): boolean => {
  const others = earlier.filter((event) => event.run !== run)
  if (type === "effect.refused") return effectStateAfter(others.filter((event) => event.type !== type)) !== "absent"
  return type === "effect.unknown" && effectStateAfter(others.filter((event) => event.type !== type)) === "committed"
}

/** The states of all effects when the call settled, according to the journal. The report must agree. */
export const expectedEffects = (
  run: Run,
  call: CallTrace
): ReadonlyArray<{ readonly key: string; readonly state: string; readonly error: string | undefined }> => {
  const [settled] = call.settled
  const settledPosition = settled === undefined ? Infinity : run.whole.place(settled)
  return [...call.effects, ...call.inner.map((effect) => withoutChildRunUndos(run, effect))].flatMap(
    ({ events, key }) => {
      const earlierEvents = events.filter((event) => run.whole.place(event) < settledPosition)
      // an undo without an end may or may not have reached its service
      const lastEvent = earlierEvents.at(-1)
      const isBeforeResume = lastEvent !== undefined && wasResumedBetween(run, lastEvent, settled ?? run.events.at(-1)!)
      const wasUndoCutOff =
        lastEvent?.type === "effect.compensating" &&
        (isBeforeResume || call.attempts.at(-1)?.leftBehind[0] !== undefined)
      const recordedState = effectStateAfter(
        earlierEvents.filter((event, i) => !changesNothing(event, earlierEvents.slice(0, i)))
      )
      // a crash may cut off a commit in a child run, so that the log has no end for it
      const wasInsideGate =
        recordedState === "absent" && lastEvent?.type === "effect.intended" && (isBeforeResume || settled === undefined)
      const state = wasUndoCutOff || wasInsideGate ? "unknown" : recordedState
      if (state === "absent") return []
      const failed = earlierEvents.findLast((event) => event.type === "effect.compensationFailed")
      return [{ key, state, error: failed?.type === "effect.compensationFailed" ? failed.error : undefined }]
    }
  )
}
