/**
 * Laws about budgets. They add up again what was reserved, charged and refused.
 */
import { type BudgetAccount, recalculateBudget, type BudgetOwner, reservingAttemptOf } from "./accounts.ts"
import { type Complain, law } from "./law.ts"
import { checkLoops } from "./loops.ts"
import {
  type AttemptTrace,
  hasHandlerBegun,
  type CallTrace,
  type EventOf,
  type Run,
  wasResumedBetween
} from "./runIndex.ts"
import { isEssentialCall } from "./tree.ts"
import type { Session } from "./whole.ts"

export const withinBudget = law(
  "G9",
  "Within budget",
  "The amounts used and reserved never exceed a limit, neither of the fan-out nor of what it runs in. No attempt starts without a reservation, or after a refusal. By the close, every reservation is charged or returned. A call that has failed in the same way too often is not planned again.",
  (run, complain) => {
    const { closed, opened } = run.index
    checkAttempts(run, complain)
    if (opened?.budget === undefined) return
    const owner = { name: run.id, opened, limits: opened.budget, runs: selfAndChildRuns(run) }
    const account = recalculateBudget(owner, closed)
    checkAccount(run, owner, account, complain)
    if (closed !== undefined) checkUsage(account, closed.report.budget, closed, complain)
  },
  (session, complain) => {
    checkLoops(session, complain)
    const { closed, opened } = session
    if (opened === undefined || Object.keys(opened.budget).length === 0) return
    const owner = { name: session.id, opened, limits: opened.budget, runs: session.runs }
    const account = recalculateBudget(owner, closed)
    checkAccount(session, owner, account, complain)
    const { cohorts } = opened.budget
    const countedCohorts = session.cohorts.filter((cohort) => !isUnsentModelRequest(cohort))
    if (cohorts !== undefined && countedCohorts.length > cohorts.limit)
      complain(`${countedCohorts.length} fan-outs ran, but the limit is ${cohorts.limit}`, [
        opened,
        ...countedCohorts.map(({ index }) => index.opened)
      ])
    if (closed !== undefined) checkUsage(account, closed.budget, closed, complain)
  }
)

const selfAndChildRuns = ({ id, whole }: Run): ReadonlyArray<Run> =>
  [...whole.runs.values()].filter((run) => whole.isWithin(run.id, id))

const checkAccount = (
  { tolerance }: Run | Session,
  { limits, name, opened, runs }: BudgetOwner,
  { excesses, unreservedStarts, unsettled: unsettledReservations }: BudgetAccount,
  complain: Complain
): void => {
  for (const { amount, resource, event } of excesses)
    complain(`${amount} ${resource} were used and reserved, but the limit is ${limits[resource]!.limit} (${name})`, [
      opened,
      event
    ])
  for (const started of unreservedStarts)
    complain(`attempt ${started.attempt} of ${started.call} started without a reservation (${name})`, [opened, started])
  for (const reserved of unsettledReservations)
    complain(`the reservation of attempt ${reserved.attempt} of ${reserved.call} was never settled (${name})`, [
      reserved
    ])
  const { wallClock } = limits
  if (wallClock === undefined) return
  // the two clocks may differ by a rounding error
  const deadline = opened.time + wallClock.limit + tolerance + 1
  for (const run of runs) {
    // downtime does not count, and the journal does not say how much time was left
    const lateStarts = run.events.filter(
      (event) => event.type === "attempt.started" && event.time > deadline && !wasResumedBetween(run, opened, event)
    )
    if (lateStarts.length > 0) complain(`an attempt started after the time of ${name} was up`, [opened, ...lateStarts])
  }
}

type BudgetEntries = EventOf<"session.opened">["budget"]

/** Compares the usage that the close reports with the sum over the journal. */
const checkUsage = (
  { isStillReserved, owed, used }: BudgetAccount,
  reportedUsage: BudgetEntries,
  closed: EventOf<"session.closed" | "fanout.closed">,
  complain: Complain
) => {
  for (const [name, { reserved, used: amount }] of Object.entries(reportedUsage)) {
    if (reserved !== 0 && !isStillReserved) complain(`${reserved} ${name} were still reserved at the close`, [closed])
    if (name === "wallClock" || name === "cohorts") continue
    const journalAmount = used.get(name) ?? 0
    const roundingError = 1e-6 * Math.max(1, journalAmount)
    if (amount < journalAmount - roundingError || amount > journalAmount + (owed.get(name) ?? 0) + roundingError)
      complain(`the close says that ${amount} ${name} were used, but the journal adds up to ${journalAmount}`, [closed])
  }
}

/** Every reservation is settled once, and a refused attempt never starts. */
const checkAttempts = (run: Run, complain: Complain): void => {
  for (const call of run.index.calls) {
    const findBudgetEvents = <T extends "budget.reserved" | "budget.settled">(type: T, attempt: number) =>
      call.events.filter((event): event is EventOf<T> => event.type === type && event.attempt === attempt)
    for (const attempt of call.attempts) {
      const reserved = findBudgetEvents("budget.reserved", attempt.number)
      const settled = findBudgetEvents("budget.settled", attempt.number)
      const label = `attempt ${attempt.number} of ${call.id}`
      if (reserved.length > 1) complain(`${label} reserved ${reserved.length} times`, reserved)
      // an attempt that inherits a reservation may be charged for the previous attempt, even if it never starts
      const inheritsReservation = reservingAttemptOf(call, attempt.number) !== attempt.number
      if (settled.length > (inheritsReservation ? 1 : reserved.length))
        complain(`${label} was charged without a reservation`, settled)
      if (reserved[0] !== undefined && settled[0] !== undefined && (hasHandlerBegun(attempt) || !inheritsReservation))
        checkCharge(call, attempt, reserved[0], settled[0], complain)
      checkRefusal(run, call, attempt, complain)
    }
    const firstReservation = findBudgetEvents("budget.reserved", 1)[0]
    for (const event of call.events) {
      if (event.type !== "budget.reserved") continue
      const { attempts, calls = 0 } = event.amounts
      // `Session.step` runs a single call, which is free
      const isStep = call.node === run.index.root && Object.keys(event.amounts).length === 0
      if (!isStep && (attempts !== 1 || calls !== (reservingAttemptOf(call, event.attempt) === 1 ? 1 : 0)))
        complain(`attempt ${event.attempt} of ${call.id} reserved ${calls} calls and ${attempts} attempts`, [event])
      if (firstReservation !== undefined && costsOf(firstReservation.amounts) !== costsOf(event.amounts))
        complain(`attempts of ${call.id} reserved different costs`, [firstReservation, event])
    }
  }
}

const costsOf = ({ attempts: _, calls: __, ...costs }: { readonly [name: string]: number }): string =>
  JSON.stringify(Object.entries(costs).sort())

const checkCharge = (
  call: CallTrace,
  attempt: AttemptTrace,
  reserved: EventOf<"budget.reserved">,
  settled: EventOf<"budget.settled">,
  complain: Complain
): void => {
  const label = `attempt ${attempt.number} of ${call.id}`
  const charged = Object.entries(settled.amounts)
  if (!hasHandlerBegun(attempt)) {
    if (charged.some(([, amount]) => amount !== 0))
      complain(`${label} did not start, but was charged`, [reserved, settled])
    return
  }
  for (const name of ["calls", "attempts"])
    if ((settled.amounts[name] ?? 0) !== (reserved.amounts[name] ?? 0))
      complain(`${label} started, but was charged ${settled.amounts[name] ?? 0} ${name}`, [reserved, settled])
  const gaveNoAnswer = attempt.leftBehind.length > 0 || attempt.ended.some(({ result }) => result === "noAnswer")
  if (!gaveNoAnswer || call.report?.cleanup !== undefined) return
  const undercharged = Object.entries(reserved.amounts).find(([name, amount]) => (settled.amounts[name] ?? 0) < amount)
  if (undercharged !== undefined)
    complain(
      `${label} gave no answer, but was charged less than its declared maximum of ${undercharged[1]} ${undercharged[0]}`,
      [reserved, settled]
    )
}

const checkRefusal = (run: Run, call: CallTrace, attempt: AttemptTrace, complain: Complain): void => {
  const refused = attempt.refused.find(({ reason }) => reason === "budget" || reason === "overloaded")
  if (refused === undefined) return
  const started = call.attempts.filter(({ number }) => number >= attempt.number).flatMap(({ started }) => started)
  if (started.length > 0) complain(`${call.id} was refused (${refused.reason}), but started`, [refused, ...started])
  if (call.report === undefined || refused.reason !== "budget") return
  const { budget } = call.report
  const complainWithEvidence = (message: string) =>
    complain(`${call.id} was refused by the budget, but ${message}`, [refused, run.index.closed])
  if (budget === undefined) return complainWithEvidence("the report does not say why")
  const isTimeLimit = budget.name === "wallClock"
  const isRetryRatioLimit = budget.name.startsWith("further attempts of ")
  if (!isTimeLimit && !isRetryRatioLimit && !(budget.used + budget.asked > budget.limit))
    complainWithEvidence(
      `the budget sufficed: ${budget.used} of ${budget.limit} ${budget.name} used, ${budget.asked} more needed`
    )
  const isEdited = call.report.editedParams !== undefined
  if (!isTimeLimit && !isRetryRatioLimit && !isEdited && attempt.number === 1 && isEssentialCall(call.node))
    complainWithEvidence("its first attempt had been reserved at the opening")
}

/** An agent's request that a quota has refused counts against no budget. A journal shows only that it was not sent. */
const isUnsentModelRequest = ({ index: { closed } }: Run): boolean => {
  const calls = closed?.report.calls ?? []
  return calls.length === 1 && calls[0]!.tool === "model" && calls[0]!.error?._tag === "NotReached"
}
