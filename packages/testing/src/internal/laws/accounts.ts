/**
 * Recalculates the budget of a fan-out or a session from the journal, over everything that ran in it.
 */
import { type CallTrace, type Event, type EventOf, type Run, wasCallerCutOff } from "./runIndex.ts"
import { isEssentialCall } from "./tree.ts"

/** The fan-out or session to which a budget belongs. */
export interface BudgetOwner {
  readonly name: string
  readonly opened: EventOf<"session.opened" | "fanout.opened">
  readonly limits: EventOf<"session.opened">["budget"]
  readonly runs: ReadonlyArray<Run>
}

export interface BudgetAccount {
  readonly used: ReadonlyMap<string, number>
  /** The maximum cost of attempts that have not been charged yet: their run was suspended or left behind, or their process ended. */
  readonly owed: ReadonlyMap<string, number>
  /** Events after which more was used and reserved than the limit allows. */
  readonly excesses: ReadonlyArray<{ readonly event: Event; readonly resource: string; readonly amount: number }>
  /** Attempts that started without a reservation. */
  readonly unreservedStarts: ReadonlyArray<EventOf<"attempt.started">>
  /** Whether a left-behind call has a child run that may still hold a reservation at the close. */
  readonly isStillReserved: boolean
  /** Reservations that were never settled. */
  readonly unsettled: ReadonlyArray<EventOf<"budget.reserved">>
}

type Amounts = { readonly [name: string]: number }

/** Differences below this fraction of a limit are rounding errors. */
const roundingFraction = 1e-9

/**
 * Reads the journal up to `until`, and adds up the budget. Calls without which a fan-out cannot succeed are reserved when it opens. A tool may spend more than its
 * declared maximum: only the declared amount counts against a limit.
 */
export const recalculateBudget = ({ limits, runs }: BudgetOwner, until: Event | undefined): BudgetAccount => {
  const whole = runs[0]?.whole
  const used = new Map<string, number>()
  const usedWithinDeclared = new Map<string, number>()
  const reserved = new Map<
    string,
    { readonly amounts: Amounts; readonly event: EventOf<"budget.reserved"> | undefined }
  >()
  const excesses: Array<BudgetAccount["excesses"][number]> = []
  const unreservedStarts: Array<EventOf<"attempt.started">> = []
  const isAfterCutoff = (event: Event) => until !== undefined && whole!.place(event) > whole!.place(until)
  const events = runs.flatMap(({ events }) => events).sort((a, b) => whole!.place(a) - whole!.place(b))
  const addAmount = (totals: Map<string, number>, name: string, amount: number) =>
    void totals.set(name, (totals.get(name) ?? 0) + amount)
  const recordExcesses = (event: Event) => {
    for (const [resource, { limit }] of Object.entries(limits)) {
      if (resource === "wallClock" || resource === "cohorts") continue
      let amount = usedWithinDeclared.get(resource) ?? 0
      for (const { amounts } of reserved.values()) amount += amounts[resource] ?? 0
      if (amount - limit > roundingFraction * Math.max(1, limit)) excesses.push({ event, resource, amount })
    }
  }
  const reservationKeyOf = (event: EventOf<"budget.reserved" | "budget.settled" | "attempt.started">): string => {
    const { id, index } = whole!.runOf(event)!
    const call = index.call(event.call)
    return `${id} ${event.call}#${call === undefined ? event.attempt : reservingAttemptOf(call, event.attempt)}`
  }
  for (const event of events) {
    if (isAfterCutoff(event)) break
    switch (event.type) {
      case "fanout.opened": {
        for (const [call, amounts] of initialReservationsOf(whole!.runOf(event)!))
          reserved.set(`${event.run} ${call}`, { amounts, event: undefined })
        recordExcesses(event)
        break
      }
      case "budget.reserved":
        if (event.attempt === 1) reserved.delete(`${event.run} ${event.call}`)
        reserved.set(reservationKeyOf(event), { amounts: event.amounts, event })
        recordExcesses(event)
        break
      case "budget.settled": {
        const { amounts = {} } = reserved.get(reservationKeyOf(event)) ?? {}
        reserved.delete(reservationKeyOf(event))
        for (const [name, amount] of Object.entries(event.amounts)) {
          addAmount(used, name, amount)
          addAmount(usedWithinDeclared, name, Math.min(amount, amounts[name] ?? 0))
        }
        break
      }
      case "attempt.started":
        if (!reserved.has(reservationKeyOf(event))) unreservedStarts.push(event)
        break
      // the call will not start, so its reservation is returned
      case "attempt.refused":
      case "stop.requested":
      case "call.settled":
        reserved.delete(`${event.run} ${event.call}`)
        break
      case "fanout.closed":
        for (const key of reserved.keys())
          if (key.startsWith(`${event.run} `) && !isKeyOfAttempt(key)) reserved.delete(key)
    }
  }
  // a child run of a call that was left behind may end and settle later
  const outlivesCaller = (run: string): boolean => {
    const { inside } = whole!.insideRun(run)
    return whole!.outlives(run) || (inside !== undefined && outlivesCaller(inside.run))
  }
  const openReservations = [...reserved.values()].flatMap(({ event }) =>
    event === undefined || until === undefined ? [] : [event]
  )
  const isOwed = (event: EventOf<"budget.reserved">): boolean => {
    const run = whole!.runOf(event)!
    return (
      isUncharged(run.index.call(event.call)!, event.attempt) ||
      (run.index.closed === undefined && wasCallerCutOff(run))
    )
  }
  const owed = new Map<string, number>()
  // a late attempt may be charged just before the run closes, while the journal records the charge just after
  for (const { amounts } of openReservations.filter((event) => isOwed(event) || outlivesCaller(event.run)))
    for (const [name, amount] of Object.entries(amounts)) addAmount(owed, name, amount)
  // a run reserves for its essential calls when it opens, and the journal has no event for that
  const isOpenAtClose = ({ index }: Run) => index.closed === undefined || isAfterCutoff(index.closed)
  const isStillReserved =
    openReservations.some(({ run }) => outlivesCaller(run)) ||
    runs.some((run) => outlivesCaller(run.id) && isOpenAtClose(run))
  const unsettled = openReservations.filter((event) => !outlivesCaller(event.run) && !isOwed(event))
  return { used, owed, excesses, unreservedStarts, unsettled, isStillReserved }
}

/** The key of an attempt's reservation ends in `#` and a number. A reservation made at the opening has no such suffix. */
const isKeyOfAttempt = (key: string): boolean => key.includes("#")

/** The attempt whose reservation this one uses. A handler that runs again after a resume keeps its reservation. */
export const reservingAttemptOf = (call: CallTrace, attempt: number): number =>
  isUncharged(call, attempt - 1) ? reservingAttemptOf(call, attempt - 1) : attempt

const isUncharged = ({ attempts, events }: CallTrace, attempt: number): boolean =>
  attempts.some(({ isSuspended, number }) => isSuspended && number === attempt) &&
  !events.some((event) => event.type === "budget.settled" && event.attempt === attempt)

/** The reservations at the opening. The costs of a call that never queued, or that a person edited, are unknown. */
const initialReservationsOf = ({ id, index: { calls }, whole }: Run): ReadonlyArray<readonly [string, Amounts]> => {
  // a child run starts and reserves nothing if its handler has ended or must stop
  const hasAnyAttemptStarted = calls.some(({ attempts }) => attempts.some(({ started }) => started.length > 0))
  if (!hasAnyAttemptStarted && whole.insideRun(id).inside !== undefined) return []
  return calls
    .filter(({ node }) => isEssentialCall(node))
    .map(({ events, id }) => {
      const isEdited = events.some((event) => event.type === "question.answered" && event.editedParams !== undefined)
      const firstReservation = isEdited ? undefined : events.find((event) => event.type === "budget.reserved")
      return [
        id,
        firstReservation?.type === "budget.reserved" ? firstReservation.amounts : { calls: 1, attempts: 1 }
      ] as const
    })
}
