/**
 * Recalculates the budget of a fan-out or a session from the journal, over everything that ran in it.
 */
import { type CallTrace, type Event, type Of, type Run, wasCutOff } from "./runIndex.ts"
import { isUnconditional } from "./tree.ts"

/** The fan-out or session to which a budget belongs. */
export interface Owner {
  readonly name: string
  readonly opened: Of<"session.opened" | "fanout.opened">
  readonly limits: Of<"session.opened">["budget"]
  readonly runs: ReadonlyArray<Run>
}

export interface Ledger {
  readonly used: ReadonlyMap<string, number>
  /** The maximum cost of attempts that have not been charged yet: their run was suspended or left behind, or their process ended. */
  readonly owed: ReadonlyMap<string, number>
  /** Events after which more was used and reserved than the limit allows. */
  readonly excesses: ReadonlyArray<{ readonly event: Event; readonly at: string; readonly amount: number }>
  /** Attempts that started without a reservation. */
  readonly missing: ReadonlyArray<Of<"attempt.started">>
  /** Whether a left-behind call has a child run that may still hold a reservation at the close. */
  readonly isStillReserved: boolean
  /** Reservations that were never settled. */
  readonly opened: ReadonlyArray<Of<"budget.reserved">>
}

type Amounts = { readonly [name: string]: number }

/** Differences below this fraction of a limit are rounding errors. */
const rounding = 1e-9

/**
 * Reads the journal up to `until`. Calls without which a fan-out cannot succeed are reserved when it opens. A tool may spend more than its
 * declared maximum: only the declared amount counts against a limit.
 */
export const ledgerOf = ({ limits, runs }: Owner, until: Event | undefined): Ledger => {
  const whole = runs[0]?.whole
  const used = new Map<string, number>()
  const declared = new Map<string, number>()
  const reserved = new Map<string, { readonly amounts: Amounts; readonly event: Of<"budget.reserved"> | undefined }>()
  const excesses: Array<Ledger["excesses"][number]> = []
  const missing: Array<Of<"attempt.started">> = []
  const isOver = (event: Event) => until !== undefined && whole!.place(event) > whole!.place(until)
  const events = runs.flatMap(({ events }) => events).sort((a, b) => whole!.place(a) - whole!.place(b))
  const add = (to: Map<string, number>, name: string, amount: number) => void to.set(name, (to.get(name) ?? 0) + amount)
  const check = (event: Event) => {
    for (const [at, { limit }] of Object.entries(limits)) {
      if (at === "wallClock" || at === "cohorts") continue
      let amount = declared.get(at) ?? 0
      for (const { amounts } of reserved.values()) amount += amounts[at] ?? 0
      if (amount - limit > rounding * Math.max(1, limit)) excesses.push({ event, at, amount })
    }
  }
  const attemptOf = (event: Of<"budget.reserved" | "budget.settled" | "attempt.started">): string => {
    const { id, index } = whole!.runOf(event)!
    const call = index.call(event.call)
    return `${id} ${event.call}#${call === undefined ? event.attempt : reserverOf(call, event.attempt)}`
  }
  for (const event of events) {
    if (isOver(event)) break
    switch (event.type) {
      case "fanout.opened": {
        for (const [call, amounts] of essentialOf(whole!.runOf(event)!))
          reserved.set(`${event.run} ${call}`, { amounts, event: undefined })
        check(event)
        break
      }
      case "budget.reserved":
        if (event.attempt === 1) reserved.delete(`${event.run} ${event.call}`)
        reserved.set(attemptOf(event), { amounts: event.amounts, event })
        check(event)
        break
      case "budget.settled": {
        const { amounts = {} } = reserved.get(attemptOf(event)) ?? {}
        reserved.delete(attemptOf(event))
        for (const [name, amount] of Object.entries(event.amounts)) {
          add(used, name, amount)
          add(declared, name, Math.min(amount, amounts[name] ?? 0))
        }
        break
      }
      case "attempt.started":
        if (!reserved.has(attemptOf(event))) missing.push(event)
        break
      // the call will not start, so its reservation is returned
      case "attempt.refused":
      case "stop.requested":
      case "call.settled":
        reserved.delete(`${event.run} ${event.call}`)
        break
      case "fanout.closed":
        for (const key of reserved.keys())
          if (key.startsWith(`${event.run} `) && !key.includes("#")) reserved.delete(key)
    }
  }
  // a child run of a call that was left behind may end and settle later
  const isLate = (run: string): boolean => {
    const { inside } = whole!.insideRun(run)
    return whole!.outlives(run) || (inside !== undefined && isLate(inside.run))
  }
  const all = [...reserved.values()].flatMap(({ event }) => (event === undefined || until === undefined ? [] : [event]))
  const isOwed = (event: Of<"budget.reserved">): boolean => {
    const run = whole!.runOf(event)!
    return isUncharged(run.index.call(event.call)!, event.attempt) || (run.index.closed === undefined && wasCutOff(run))
  }
  const owed = new Map<string, number>()
  // a late attempt may be charged just before the run closes, while the journal records the charge just after
  for (const { amounts } of all.filter((event) => isOwed(event) || isLate(event.run)))
    for (const [name, amount] of Object.entries(amounts)) add(owed, name, amount)
  // a run reserves for its essential calls when it opens, and the journal has no event for that
  const isOpenAtClose = ({ index }: Run) => index.closed === undefined || isOver(index.closed)
  const isStillReserved = all.some(({ run }) => isLate(run)) || runs.some((run) => isLate(run.id) && isOpenAtClose(run))
  const open = all.filter((event) => !isLate(event.run) && !isOwed(event))
  return { used, owed, excesses, missing, opened: open, isStillReserved }
}

/** The attempt whose reservation this one uses. A handler that runs again after a resume keeps its reservation. */
export const reserverOf = (call: CallTrace, attempt: number): number =>
  isUncharged(call, attempt - 1) ? reserverOf(call, attempt - 1) : attempt

const isUncharged = ({ attempts, events }: CallTrace, attempt: number): boolean =>
  attempts.some(({ isSuspended, number }) => isSuspended && number === attempt) &&
  !events.some((event) => event.type === "budget.settled" && event.attempt === attempt)

/** The reservations at the opening. The costs of a call that never queued, or that a person edited, are unknown. */
const essentialOf = ({ id, index: { calls }, whole }: Run): ReadonlyArray<readonly [string, Amounts]> => {
  // a child run starts and reserves nothing if its handler has ended or must stop
  const isBegun = calls.some(({ attempts }) => attempts.some(({ started }) => started.length > 0))
  if (!isBegun && whole.insideRun(id).inside !== undefined) return []
  return calls
    .filter(({ node }) => isUnconditional(node))
    .map(({ events, id }) => {
      const isEdited = events.some((event) => event.type === "question.answered" && event.editedParams !== undefined)
      const own = isEdited ? undefined : events.find((event) => event.type === "budget.reserved")
      return [id, own?.type === "budget.reserved" ? own.amounts : { calls: 1, attempts: 1 }] as const
    })
}
