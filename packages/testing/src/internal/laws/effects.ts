/**
 * Laws about effects: they compare the report with the contracts and with the records of the tools.
 */
import type { Contract } from "@toolscope/core"
import { type Record, world } from "../../Ledger.ts"
import { outcomeSoFar } from "./decisions.ts"
import { atGate, type EffectEvent, stateAfter } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import {
  acts,
  always,
  type AttemptTrace,
  began,
  type CallJson,
  type CallTrace,
  type Event,
  marks,
  type Run,
  wasResumed
} from "./runIndex.ts"
import { remainingOf } from "./undo.ts"

type Meaning = Contract.Data["failure"]

/** The meaning of an error with an unknown tag. A contract with separate entries per tag may say either. */
const says = (failure: Meaning): "nothing" | "maybe" | "either" =>
  failure === undefined ? "maybe" : typeof failure === "string" ? failure : "either"

/** The probe's answer about this attempt of a tool that commits at start. */
const probedOf = (call: CallTrace, attempt: AttemptTrace): "yes" | "no" | "unknown" | undefined => {
  // an orphan is probed after the resume, and before its call starts again
  const next = call.attempts.find(({ number }) => number > attempt.number)?.started[0]
  const over = attempt.isSuspended ? next : (attempt.ended[0] ?? attempt.leftBehind[0])
  const from = attempt.started[0] === undefined ? 0 : call.events.indexOf(attempt.started[0])
  const to = over === undefined ? call.events.length : call.events.indexOf(over)
  const probed = call.events.slice(from, to).findLast((event) => event.type === "effect.probed")
  return probed?.type === "effect.probed" ? probed.happened : undefined
}

/** Can an attempt have acted? Follows from the contract, from how the attempt ended, and from its effects. */
export const mayHaveActed = (call: CallTrace, attempt: AttemptTrace): "yes" | "no" | "either" => {
  const { contract, ended, leftBehind, number, refused, started } = attempt
  if (!acts(attempt) || started.length === 0 || refused.length > 0) return "no"
  if (marks(attempt)) {
    const passages = call.effects.flatMap(({ passages }) => passages).filter(({ attempt }) => attempt === number)
    const isRefused = ({ fates }: (typeof passages)[number]) => fates[0]?.type === "effect.refused"
    return passages.every(isRefused) ? "no" : passages.some(({ fates }) => fates.length > 0) ? "yes" : "either"
  }
  if (probedOf(call, attempt) === "no") return "no"
  const [end] = ended
  // the answer may have been known while the cleanup hung
  if (leftBehind.length > 0 && call.report?.cleanup !== undefined)
    return says(contract?.failure) === "maybe" ? "yes" : "either"
  if (leftBehind.length > 0 || end === undefined) return "yes"
  if (end.result === "refused" || end.result === "notReached") return "no"
  if (end.result !== "failure") return "yes"
  const meaning = says(contract?.failure)
  return meaning === "either" ? "either" : meaning === "nothing" ? "no" : "yes"
}

/** Was the call left behind during its cleanup, after it had answered? */
const hadAnswered = ({ report }: CallTrace): boolean =>
  (report?.outcome === "Failed" || report?.outcome === "Cancelled") && report.cleanup !== undefined

const evidence = (run: Run, call: CallTrace): ReadonlyArray<Event | undefined> => [
  ...call.attempts.flatMap(({ ended, leftBehind, started }) => [...started, ...ended, ...leftBehind]),
  ...call.effects.flatMap(({ events }) => events),
  ...call.settled,
  run.index.closed
]

export const known = law(
  "G6",
  "Every effect is known",
  "A call that may have acted, and was not undone, is never Cancelled or Skipped: it gave an answer, or is Unknown. Its report lists every effect, with the state that it really has. For a call that was left behind, that includes what its child runs had begun.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const { report } = call
      if (report === undefined) continue
      const { outcome } = report
      const inner = new Set(call.inner.map(({ key }) => key))
      const isInside = (key: string) => inner.has(key) || call.doubtful.has(key)
      const own = { ...report, effects: report.effects.filter(({ key }) => !isInside(key)) }
      const { effects } = own
      const say = (message: string) => complain(`${call.id} ${message}`, evidence(run, call))
      if (always(call, (one) => !acts(one))) {
        if (effects.length > 0) say("only reads, but has effects")
        if (outcome === "Unknown" && report.effects.length === 0) say("only reads, but is Unknown")
      } else if (always(call, (one) => acts(one) && !marks(one)))
        checkAtStart(call, outcome === "Suspended" ? { ...own, outcome: outcomeSoFar(run, call) } : own, say)
      if (acts(call) || effects.length > 0 || inner.size + call.doubtful.size > 0) checkOutcome(call, report, say)
      if (outcome === "Skipped" && call.attempts.some(began)) say("is Skipped, but had started")
      if (outcome !== "Suspended") checkInside(run, call, report, complain)
      if (run.ledger !== undefined) checkWorld(run, call, own, complain)
    }
  }
)

/**
 * Child runs may have acted, or may still be acting, when their caller is left behind. The caller cannot know how they ended, so its report must
 * list these effects.
 */
const checkInside = (run: Run, call: CallTrace, { effects }: CallJson, complain: Complain): void => {
  const { whole } = run
  for (const { leftBehind, number } of call.attempts) {
    const [left] = leftBehind
    if (left === undefined) continue
    for (const inner of whole.runs.values()) {
      if (!whole.isInside(inner.id, run.id, call.id, number)) continue
      const { closed } = inner.index
      if (closed !== undefined && isBefore(run, closed, left)) continue
      for (const one of inner.index.calls) {
        for (const [key, event] of actsBefore(inner, one, left)) {
          if (!effects.some((effect) => effect.key === key))
            complain(
              `${call.id} was left behind while ${one.id} acted inside it (${key}), but its report does not say so`,
              [event, left, run.index.closed]
            )
        }
      }
    }
  }
}

const isBefore = ({ whole }: Run, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** The keys of effects that a call had begun before an event, each with the event that proves it. */
const actsBefore = (run: Run, call: CallTrace, until: Event): ReadonlyArray<readonly [key: string, event: Event]> => {
  const told = call.effects.flatMap(({ events, key }): ReadonlyArray<readonly [string, Event]> => {
    const before = events.filter((event) => isBefore(run, event, until))
    return before.length > 0 && stateAfter(before) !== "absent" ? [[key, before.at(-1)!]] : []
  })
  if (!acts(call)) return told
  if (marks(call)) {
    const passing = call.effects.flatMap(({ key, passages }) =>
      passages
        .filter(({ fates: [fate] }) => !(fate?.type === "effect.refused" && atGate(fate)))
        .filter(({ fates: [fate], intended }) => {
          const isOpen = fate === undefined || isBefore(run, until, fate)
          return isBefore(run, intended, until) && isOpen
        })
        .map(({ intended }) => [key, intended] as const)
    )
    return [...told, ...passing]
  }
  const running = call.attempts.flatMap(({ ended, leftBehind, refused, started }) => {
    const [begun] = started
    const over = ended[0] ?? leftBehind[0]
    const isNothing = ended[0]?.result === "notReached" || ended[0]?.result === "refused"
    const isOpen = over === undefined || isBefore(run, until, over) || ended[0]?.result === "success"
    const isBegun = begun !== undefined && isBefore(run, begun, until) && refused.length === 0
    return isBegun && isOpen && !isNothing ? [[begun.key, begun] as const] : []
  })
  return [...told, ...running]
}

/** The outcome must fit the states of the effects, whatever the contract. */
const checkOutcome = (call: CallTrace, { effects, outcome }: CallJson, say: (message: string) => void): void => {
  const left = effects.filter(({ state }) => state !== "compensated")
  if ((outcome === "Cancelled" || outcome === "Skipped") && left.length > 0) say(`is ${outcome}, but has effects`)
  if (outcome === "Unknown" && left.length === 0) say("is Unknown, but none of its effects remains")
  const last = call.attempts.filter(began).at(-1)
  const answered =
    hadAnswered(call) || (last?.ended.some(({ result }) => result === "failure" || result === "malformed") ?? false)
  if (outcome === "Failed" && left.length > 0 && !answered) say("is Failed, but may have acted and gave no answer")
}

/** A tool that commits at start has one effect. Its state follows from how the attempts ended. */
const checkAtStart = (call: CallTrace, { effects, outcome }: CallJson, say: (message: string) => void): void => {
  if (effects.length > 1) say("commits at start, but has more than one effect")
  const answered = outcome === "Succeeded"
  const wasFound = call.events.some((event) => event.type === "effect.probed" && event.happened === "yes")
  const told = call.effects.flatMap(({ events }) => events)
  const committed = told.some(({ type }) => type === "effect.committed")
  if (answered && !committed) say("is Succeeded, but its effect is not committed")
  // a retry may follow a value that came after its timeout
  const wasLate = call.attempts.some(({ ended }) => ended[0]?.result === "success")
  if (committed && !answered && !wasFound && !wasLate) say(`is ${outcome}, but its effect is committed`)
  if (told.some(({ type }) => type === "effect.unknown") && answered) say("is Succeeded, but its effect is unknown")
  const guilty = call.attempts.filter((attempt) => mayHaveActed(call, attempt) === "yes")
  if (guilty.length > 0 && effects.length === 0) say(`is ${outcome} and may have acted, but its report lists no effect`)
}

/** Compares the report with the records of the tools. If the contract denies the effect, the tool is wrong, not the report. */
const checkWorld = (run: Run, call: CallTrace, { effects, outcome }: CallJson, complain: Complain): void => {
  const records = call.attempts.flatMap(({ records }) => records)
  const { holds } = world(records)
  const of = (...keys: ReadonlyArray<string>) =>
    records.filter(({ key, what }) => keys.includes(key ?? "") && (what === "committed" || what === "undone"))
  const commits = records.filter(({ what }) => what === "committed")
  for (const { key, state } of effects) {
    if (state === "compensated" && holds.has(key))
      complain(`${call.id} is reported as undone (${key}), but was not`, evidence(run, call), of(key))
    if (state !== "committed" || !marks(call) || records.length === 0) continue
    if (!commits.some((record) => record.key === key) && !isFromAnotherRun(run, key, call.settled[0], "possibly"))
      complain(`${call.id} is reported as committed (${key}), but did not commit`, evidence(run, call), records)
  }
  if (isExcused(call)) return
  const hidden = [...holds].filter((key) => !effects.some((effect) => effect.key === key))
  // a record without a key only proves that the tool acted
  const unnamed = commits.some(({ key }) => key === undefined) && effects.length === 0
  if ((outcome === "Cancelled" || outcome === "Skipped") && (holds.size > 0 || unnamed))
    complain(`${call.id} is ${outcome}, but has committed`, evidence(run, call), commits)
  else if (hidden.length > 0 || unnamed)
    complain(
      `${call.id} has committed, but its report does not list the effect${hidden.length > 0 ? ` ${hidden.join(", ")}` : ""}`,
      evidence(run, call),
      unnamed ? commits : of(...hidden)
    )
}

/** Whether another run had made this write before the event. The child runs of a retry use the same keys as before. */
const isFromAnotherRun = (run: Run, key: string, event: Event | undefined, how: "possibly" | "certainly"): boolean => {
  const time = event?.time ?? Infinity
  // a record with the same timestamp may have come before or after the event
  const counts = ({ at, what }: Record) =>
    (how === "certainly") === (what === "committed") ? at < time - run.tolerance : at <= time + run.tolerance
  const records = [...run.whole.runs.values()].flatMap((one) =>
    (one.ledger ?? []).filter(({ what }) => one !== run || what === "undone")
  )
  return world(records.filter((record) => record.key === key && counts(record))).holds.has(key)
}

/** Does the contract rule out that the tool acted outside the gate? Then the tool broke its contract, and the runtime is not to blame. */
const isExcused = (call: CallTrace): boolean => {
  if (marks(call)) return call.attempts.some(({ records }) => outsideOfTheGate(records).length > 0)
  return (
    call.attempts.some(began) &&
    call.attempts.every((attempt) => !began(attempt) || mayHaveActed(call, attempt) !== "yes")
  )
}

const outsideOfTheGate = (records: ReadonlyArray<Record>): ReadonlyArray<Record> =>
  records.filter(
    ({ key, what }, i) =>
      what === "committed" &&
      records.findLast((record, j) => j < i && record.key === key && isAtGate(record))?.what !== "committing"
  )

const isAtGate = ({ what }: Record): boolean => what === "committing" || what === "concluded" || what === "cut"

export const honest = law(
  "C1",
  "Tools keep their contracts",
  "By the ledger: a read-only tool never commits. A tool that marks its commits commits only at the gate. A tool has not committed if it fails with an error that means `nothing`. A probe tells the truth.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const commits = call.attempts.flatMap(({ records }) => records).filter(({ what }) => what === "committed")
      if (call.contract === undefined || run.ledger === undefined) continue
      checkProbes(run, call, commits, complain)
      if (commits.length === 0) continue
      if (always(call, (one) => !acts(one))) {
        complain(`${call.id} committed, but its contract says that it only reads`, call.settled, commits)
        continue
      }
      for (const attempt of call.attempts) {
        if (marks(attempt)) {
          const outside = outsideOfTheGate(attempt.records)
          if (outside.length > 0)
            complain(`${call.id} marks its commits, but committed outside the gate`, attempt.started, outside)
          continue
        }
        const [end] = attempt.ended
        const mine = commits.filter((record) => record.attempt === attempt.number)
        if (mine.length === 0 || end?.result !== "failure" || probedOf(call, attempt) !== undefined) continue
        const isNothing =
          mayHaveActed(call, attempt) === "no" ||
          (mayHaveActed(call, attempt) === "either" && call.report !== undefined && call.report.effects.length === 0)
        if (isNothing)
          complain(`${call.id} committed, but failed with an error that means that nothing happened`, [end], mine)
      }
    }
  }
)

const checkProbes = (run: Run, call: CallTrace, commits: ReadonlyArray<Record>, complain: Complain): void => {
  if (!call.attempts.some(({ records }) => records.length > 0)) return
  for (const { events, key } of call.effects) {
    const [probed] = events.filter((event) => event.type === "effect.probed" && event.happened !== "unknown")
    if (probed?.type !== "effect.probed") continue
    const happened = commits.filter((record) => record.key === key && record.at <= probed.time + run.tolerance)
    const isYes = probed.happened === "yes"
    if ((happened.length > 0 || isFromAnotherRun(run, key, probed, isYes ? "possibly" : "certainly")) !== isYes)
      complain(`the probe of ${call.id} answered ${probed.happened} for ${key}, but that is false`, [probed], happened)
  }
}

export const repeats = law(
  "Z15",
  "Repeated only where allowed",
  "No attempt follows one that may have acted, unless the contract allows it. All attempts of a call have the same key, and their first effects have the same key, and so on.",
  (run, complain) => {
    for (const call of run.index.calls) {
      const started = call.attempts.filter(({ started }) => started.length > 0)
      for (let i = 1; i < started.length; i++) {
        const before = started[i - 1]!
        const after = started[i]!
        const mayNot = before.contract?.repeat === "never"
        const events = [...before.started, ...before.ended, ...before.leftBehind, ...after.started]
        // after a resume, an attempt receives the results of earlier effects and does not repeat them
        if (mayNot && !(before.isSuspended && marks(before)) && mayHaveActed(call, before) === "yes")
          complain(
            `attempt ${after.number} of ${call.id} followed one that may have acted, but the contract forbids that`,
            events
          )
        if (before.started[0]!.key !== after.started[0]!.key)
          complain(`attempt ${after.number} of ${call.id} has another key than the one before`, events)
      }
      const first = started
        .filter(({ number }) => !call.attempts.some((a) => a.isSuspended && a.number < number))
        .reduce<AttemptTrace["asked"]>((longest, { asked }) => (asked.length > longest.length ? asked : longest), [])
      for (const { asked, number, records, started } of call.attempts) {
        // effects that were committed before a resume do not reach the gate again
        const goesOn = call.attempts.some((attempt) => attempt.isSuspended && attempt.number < number)
        const other = goesOn
          ? asked.find(
              ({ key }, i) => (i > 0 && ordinalOf(key) <= ordinalOf(asked[i - 1]!.key)) || !isOf(key, started[0]?.key)
            )
          : asked.find(({ key }, i) => key !== first[i]?.key || (i === 0 && key !== started[0]?.key))
        if (other !== undefined)
          complain(`attempt ${number} of ${call.id} reached the gate under another key`, [...started, ...first, other])
        const keys = [...asked.map(({ key }) => key), ...started.map(({ key }) => key)]
        const wrong = records.filter(({ key }) => key !== undefined && started[0] !== undefined && !keys.includes(key))
        if (wrong.length > 0) complain(`attempt ${number} of ${call.id} acted under another key`, started, wrong)
      }
    }
  }
)

/** The effects of a call are numbered: `…#0` (or a key of the planner), then `…#1`, and so on. After an undo, `…#0.2`. */
const ordinalOf = (key: string): number => Number(/#(\d+)(\.\d+)?$/.exec(key)?.[1] ?? 0)

const isOf = (key: string, first: string | undefined): boolean =>
  key === first || key.replace(/#\d+(\.\d+)?$/, "") === first?.replace(/#0(\.\d+)?$/, "")

/** The child run of a retry does not know earlier child runs. Its refusal does not erase their effect, and its doubt does not weaken their commit. */
const changesNothing = ({ run, type }: EffectEvent, earlier: ReadonlyArray<EffectEvent>): boolean => {
  const others = earlier.filter((event) => event.run !== run)
  if (type === "effect.refused") return stateAfter(others.filter((event) => event.type !== type)) !== "absent"
  return type === "effect.unknown" && stateAfter(others.filter((event) => event.type !== type)) === "committed"
}

/** The states of all effects when the call settled, according to the journal. The report must agree. */
export const expectedEffects = (
  run: Run,
  call: CallTrace
): ReadonlyArray<{ readonly key: string; readonly state: string; readonly error: string | undefined }> => {
  const [settled] = call.settled
  const until = settled === undefined ? Infinity : run.whole.place(settled)
  return [...call.effects, ...call.inner.map((effect) => remainingOf(run, effect))].flatMap(({ events, key }) => {
    const before = events.filter((event) => run.whole.place(event) < until)
    // an undo without an end may or may not have reached its service
    const last = before.at(-1)
    const isBeforeResume = last !== undefined && wasResumed(run, last, settled ?? run.events.at(-1)!)
    const isCutOff =
      last?.type === "effect.compensating" && (isBeforeResume || call.attempts.at(-1)?.leftBehind[0] !== undefined)
    const told = stateAfter(before.filter((event, i) => !changesNothing(event, before.slice(0, i))))
    // a crash may cut off a commit in a child run, so that the log has no end for it
    const wasPassing =
      told === "absent" && last?.type === "effect.intended" && (isBeforeResume || settled === undefined)
    const state = isCutOff || wasPassing ? "unknown" : told
    if (state === "absent") return []
    const failed = before.findLast((event) => event.type === "effect.compensationFailed")
    return [{ key, state, error: failed?.type === "effect.compensationFailed" ? failed.error : undefined }]
  })
}
