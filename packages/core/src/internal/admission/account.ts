/**
 * An `Account` owns the used and reserved amounts of one budget. `now` is the age of the session in
 * milliseconds. So this module is pure, and time during which no process runs the session does not count.
 *
 * - **All or nothing.** A reservation succeeds in every account from a fan-out up to its session, or in none.
 * - **Charges are never refused.** Only a reservation checks the limits, so the real cost may exceed them.
 *
 * An account's **parent** is that of the enclosing fan-out or session.
 */
import type { Amounts, Shortage, Usage } from "../../Budget.ts"
import { omitUndefined } from "../data/json/json.ts"
import type { CallSpec } from "../plan/node.ts"

/** We ignore differences below this fraction of a limit, because ten times 0.1 is not exactly 1. */
const relativeTolerance = 1e-9

/** We ignore times below this many milliseconds, because clocks count microseconds. */
const timeResolutionMillis = 1e-3

/** The limits of which every call uses at least one unit. */
const perCallLimitNames: ReadonlyArray<string> = ["calls", "attempts"]
const builtInLimitNames: ReadonlyArray<string> = [...perCallLimitNames, "cohorts", "wallClock"]

export class Account {
  private readonly limits: ReadonlyMap<string, number>
  private readonly used = new Map<string, number>()
  private readonly reserved = new Map<string, number>()
  /** How many reservations each name has. At 0, nothing is reserved, whatever rounding has left. */
  private readonly reservationCounts = new Map<string, number>()
  /** How many calls are set aside for later. Nobody can reserve them, and no usage shows them. */
  private callsSetAside = 0
  private unrecordedCharges: Amounts | undefined
  private readonly parent: Account | undefined
  /** This account and its ancestors. */
  readonly selfAndAncestors: ReadonlyArray<Account>
  private readonly wallClockMillis: number
  readonly openedAt: number

  constructor(limits: ReadonlyMap<string, number>, parent: Account | undefined, openedAt: number) {
    this.limits = limits
    this.parent = parent
    this.selfAndAncestors = [this, ...(parent?.selfAndAncestors ?? [])]
    this.wallClockMillis = limits.get("wallClock") ?? Infinity
    this.openedAt = openedAt
  }

  /** Reserves all amounts in this account and its ancestors, or reserves nothing and returns the first shortage. */
  reserve(amounts: Amounts, now: number): Shortage | undefined {
    for (const account of this.selfAndAncestors) {
      const shortage = account.findShortage(amounts, now)
      if (shortage !== undefined) return shortage
    }
    this.adjustReserved(amounts, 1)
    return undefined
  }

  /**
   * Replaces a reservation by the amounts that were really used, even beyond the limits. `chargedAccount` and its
   * ancestors already count them, and are not charged again.
   */
  settle(reserved: Amounts, used: Amounts, chargedAccount?: Account): void {
    this.adjustReserved(reserved, -1)
    for (const account of this.selfAndAncestors) {
      if (account === chargedAccount) return
      for (const [name, amount] of Object.entries(used)) addAmount(account.used, name, amount)
    }
  }

  /**
   * Restores an earlier process's reservation, even if it exceeds the limits. Refunds `chargedAccount`
   * and its ancestors, which have already counted it as used.
   */
  restore(amounts: Amounts, chargedAccount: Account | undefined): void {
    this.adjustReserved(amounts, 1)
    for (const account of chargedAccount?.selfAndAncestors ?? [])
      for (const [name, amount] of Object.entries(amounts)) addAmount(account.used, name, -amount)
  }

  /**
   * Charges for work that no journal or log records: a read that began while the model was still writing its response,
   * and that was never used.
   */
  chargeUnrecorded(amounts: Amounts): void {
    this.settle({}, amounts)
    this.unrecordedCharges = sumAmounts(this.unrecordedCharges, amounts)
  }

  /**
   * Adds the pending amounts of `chargeUnrecorded` to a charge that will be recorded, so that a replay counts them.
   * Clears them.
   */
  takeUnrecordedInto(charged: Amounts): Amounts {
    const { unrecordedCharges } = this
    this.unrecordedCharges = undefined
    return unrecordedCharges === undefined ? charged : sumAmounts(charged, unrecordedCharges)
  }

  /** Whether a limit of this account or an ancestor counts one of these amounts. */
  limitsAnyOf(amounts: Amounts): boolean {
    return this.selfAndAncestors.some(({ limits }) => Object.keys(amounts).some((name) => limits.has(name)))
  }

  /** Sets one call aside for later, or releases one, in this account and its ancestors. */
  setCallsAside(delta: 1 | -1): void {
    for (const account of this.selfAndAncestors) account.callsSetAside += delta
  }

  /** How many more calls can start, in this account and its ancestors. */
  get callsLeft(): number {
    const remainingByLimit = perCallLimitNames.map(
      (name) => (this.limits.get(name) ?? Infinity) - this.unavailableAmount(name)
    )
    return Math.min(...remainingByLimit, this.parent?.callsLeft ?? Infinity)
  }

  /** Returns the milliseconds that are left, in this account and its ancestors. */
  millisLeft(now: number): number {
    return Math.min(this.millisLeftInThisAccount(now), this.parent?.millisLeft(now) ?? Infinity)
  }

  /** Returns the shortage if a wall clock limit of this account or an ancestor has passed. */
  findTimeShortage(now: number): Shortage | undefined {
    return this.millisLeftInThisAccount(now) < timeResolutionMillis
      ? { name: "wallClock", limit: this.wallClockMillis, used: now - this.openedAt, asked: 0 }
      : this.parent?.findTimeShortage(now)
  }

  /** The units of cost that this account or an ancestor limits. */
  listLimitedCosts(): ReadonlyArray<string> {
    const limits = this.selfAndAncestors.flatMap((account) => [...account.limits])
    return limits.flatMap(([name, limit]) => (Number.isFinite(limit) && !builtInLimitNames.includes(name) ? name : []))
  }

  usage(now: number): Usage {
    const entries = [...this.limits].map(([name, limit]) => {
      const isTime = name === "wallClock"
      const used = isTime ? Math.round(now - this.openedAt) : roundAmount(this.used.get(name) ?? 0)
      return [name, { limit, used, reserved: roundAmount(this.reserved.get(name) ?? 0) }] as const
    })
    return Object.fromEntries(entries)
  }

  private millisLeftInThisAccount(now: number): number {
    return this.openedAt + this.wallClockMillis - now
  }

  private unavailableAmount(name: string): number {
    const setAside = perCallLimitNames.includes(name) ? this.callsSetAside : 0
    return (this.used.get(name) ?? 0) + (this.reserved.get(name) ?? 0) + setAside
  }

  private findShortage(amounts: Amounts, now: number): Shortage | undefined {
    if (this.millisLeftInThisAccount(now) < timeResolutionMillis) return this.findTimeShortage(now)
    for (const [name, asked] of Object.entries(amounts)) {
      const limit = this.limits.get(name)
      if (limit === undefined) continue
      const used = this.unavailableAmount(name)
      if (used + asked - limit > limit * relativeTolerance) return { name, limit, used: roundAmount(used), asked }
    }
    return undefined
  }

  private adjustReserved(amounts: Amounts, sign: 1 | -1): void {
    for (const account of this.selfAndAncestors) {
      for (const [name, amount] of Object.entries(amounts)) {
        addAmount(account.reserved, name, sign * amount)
        addAmount(account.reservationCounts, name, sign)
        if (account.reservationCounts.get(name) === 0) account.reserved.set(name, 0)
      }
    }
  }
}

/** Removes rounding errors: ten times 0.1 becomes 1. */
const roundAmount = (amount: number): number => {
  const rounded = Number(amount.toPrecision(15))
  return Number.isFinite(rounded) ? rounded : amount
}

const addAmount = (map: Map<string, number>, name: string, amount: number): void => {
  map.set(name, (map.get(name) ?? 0) + amount)
}

export const sumAmounts = (a: Amounts | undefined, b: Amounts): Amounts => {
  const total = { ...a }
  for (const [name, amount] of Object.entries(b)) total[name] = (total[name] ?? 0) + amount
  return total
}

/** The amounts that an attempt reserves before it starts. */
export const attemptAmounts = ({ node, terms }: CallSpec, isFirstAttempt: boolean): Amounts =>
  node.options.isStep === true ? {} : { ...terms.cost, ...(isFirstAttempt ? { calls: 1 } : {}), attempts: 1 }

export const firstAttemptAmounts = (spec: CallSpec): Amounts => attemptAmounts(spec, true)

/** The charge for an attempt whose final cost is unknown: the greater of its reservation and its reported cost. */
export const worstCaseCharge = (reserved: Amounts, reported: ReadonlyMap<string, number> | undefined): Amounts => {
  const charged = new Map(Object.entries(reserved))
  for (const [name, amount] of reported ?? []) charged.set(name, Math.max(amount, charged.get(name) ?? 0))
  return Object.fromEntries(charged)
}

/** The part that every attempt costs, however it ends. */
export const fixedCharge = ({ attempts, calls }: Amounts): Amounts => omitUndefined({ calls, attempts })

/** The prefix of the shortage that `retryRatio` causes. The name of the tool follows. */
export const retryShortagePrefix = "further attempts of "

export const describeShortage = ({ asked, limit, name, used }: Shortage): string => {
  if (name === "wallClock") return `the wall clock limit of ${limit} ms has passed`
  if (name.startsWith(retryShortagePrefix)) return `${name} are limited to ${limit} per call`
  return `${used} of ${limit} ${name} used, ${asked} more needed`
}

export const budgetExceededMessage = (shortage: Shortage): string => `budget exceeded: ${describeShortage(shortage)}`
