/**
 * An `Account` owns the used and reserved amounts of one budget. Callers pass the age of the session as the
 * time, so this module is pure, and time without a process does not count.
 *
 * - **All or nothing.** A reservation succeeds in every account from a fan-out up to its session, or in none.
 * - **Charges are never refused.** Only a reservation checks the limits, so the real cost may exceed them.
 */
import type { Amounts, Shortage, Usage } from "../../Budget.ts"
import { defined } from "../data/json/json.ts"
import type { CallSpec } from "../plan/node.ts"

/** We ignore differences below this fraction of a limit, because ten times 0.1 is not exactly 1. */
const tolerance = 1e-9

/** We ignore times below this many milliseconds, because clocks count microseconds. */
const microsecond = 1e-3

const ofEveryCall: ReadonlyArray<string> = ["calls", "attempts"]

export class Account {
  private readonly limits: ReadonlyMap<string, number>
  private readonly used = new Map<string, number>()
  private readonly reserved = new Map<string, number>()
  /** How many reservations each name has. At 0, nothing is reserved, whatever rounding has left. */
  private readonly reservations = new Map<string, number>()
  /** How many calls are kept for later. Nobody can reserve them, and no usage shows them. */
  private keptCalls = 0
  private unrecorded: Amounts | undefined
  private readonly parent: Account | undefined
  /** This account and its ancestors. */
  readonly chain: ReadonlyArray<Account>
  private readonly wallClock: number
  readonly openedAt: number

  constructor(limits: ReadonlyMap<string, number>, parent: Account | undefined, openedAt: number) {
    this.limits = limits
    this.parent = parent
    this.chain = [this, ...(parent?.chain ?? [])]
    this.wallClock = limits.get("wallClock") ?? Infinity
    this.openedAt = openedAt
  }

  /** Reserves all amounts, or returns the first shortage ("All or nothing"). */
  reserve(amounts: Amounts, now: number): Shortage | undefined {
    for (const account of this.chain) {
      const shortage = account.shortageOf(amounts, now)
      if (shortage !== undefined) return shortage
    }
    this.change(amounts, 1)
    return undefined
  }

  /**
   * Replaces a reservation by the amounts that were really used ("Charges are never refused"). `known` and its
   * ancestors already count them.
   */
  settle(reserved: Amounts, used: Amounts, known?: Account): void {
    this.change(reserved, -1)
    for (const account of this.chain) {
      if (account === known) return
      for (const [name, amount] of Object.entries(used)) add(account.used, name, amount)
    }
  }

  /**
   * Restores an earlier process's reservation, even if it exceeds the limits. Refunds `known` and its ancestors, which
   * have already counted it as used.
   */
  restore(amounts: Amounts, known: Account | undefined): void {
    this.change(amounts, 1)
    for (const account of known?.chain ?? [])
      for (const [name, amount] of Object.entries(amounts)) add(account.used, name, -amount)
  }

  /** Charges for work that has no end in any journal or log, which is a head start that nobody used. */
  chargeUnrecorded(amounts: Amounts): void {
    this.settle({}, amounts)
    this.unrecorded = sum(this.unrecorded, amounts)
  }

  /** Adds those charges to the record of another one, so that a replay counts them. */
  withUnrecorded(charged: Amounts): Amounts {
    const { unrecorded } = this
    this.unrecorded = undefined
    return unrecorded === undefined ? charged : sum(charged, unrecorded)
  }

  /** Whether a limit, here or above, counts one of these amounts. */
  limitsAnyOf(amounts: Amounts): boolean {
    return this.chain.some(({ limits }) => Object.keys(amounts).some((name) => limits.has(name)))
  }

  keepCalls(by: 1 | -1): void {
    for (const account of this.chain) account.keptCalls += by
  }

  /** How many more calls can start, here and above. */
  get callsLeft(): number {
    const own = ofEveryCall.map((name) => (this.limits.get(name) ?? Infinity) - this.taken(name))
    return Math.min(...own, this.parent?.callsLeft ?? Infinity)
  }

  /** Returns the milliseconds that are left, here and above. */
  timeLeft(now: number): number {
    return Math.min(this.ownTimeLeft(now), this.parent?.timeLeft(now) ?? Infinity)
  }

  /** Returns the shortage if a wall clock limit has passed, here or above. */
  timeIsUp(now: number): Shortage | undefined {
    return this.ownTimeLeft(now) < microsecond
      ? { name: "wallClock", limit: this.wallClock, used: now - this.openedAt, asked: 0 }
      : this.parent?.timeIsUp(now)
  }

  usage(now: number): Usage {
    const entries = [...this.limits].map(([name, limit]) => {
      const isTime = name === "wallClock"
      const used = isTime ? Math.round(now - this.openedAt) : tidy(this.used.get(name) ?? 0)
      return [name, { limit, used, reserved: tidy(this.reserved.get(name) ?? 0) }] as const
    })
    return Object.fromEntries(entries)
  }

  private ownTimeLeft(now: number): number {
    return this.openedAt + this.wallClock - now
  }

  private taken(name: string): number {
    const kept = ofEveryCall.includes(name) ? this.keptCalls : 0
    return (this.used.get(name) ?? 0) + (this.reserved.get(name) ?? 0) + kept
  }

  private shortageOf(amounts: Amounts, now: number): Shortage | undefined {
    if (this.ownTimeLeft(now) < microsecond) return this.timeIsUp(now)
    for (const [name, asked] of Object.entries(amounts)) {
      const limit = this.limits.get(name)
      if (limit === undefined) continue
      const used = this.taken(name)
      if (used + asked - limit > limit * tolerance) return { name, limit, used: tidy(used), asked }
    }
    return undefined
  }

  private change(amounts: Amounts, sign: 1 | -1): void {
    for (const account of this.chain) {
      for (const [name, amount] of Object.entries(amounts)) {
        add(account.reserved, name, sign * amount)
        add(account.reservations, name, sign)
        if (account.reservations.get(name) === 0) account.reserved.set(name, 0)
      }
    }
  }
}

/** Removes rounding errors: ten times 0.1 becomes 1. */
const tidy = (amount: number): number => {
  const rounded = Number(amount.toPrecision(15))
  return Number.isFinite(rounded) ? rounded : amount
}

const add = (map: Map<string, number>, name: string, amount: number): void => {
  map.set(name, (map.get(name) ?? 0) + amount)
}

export const sum = (a: Amounts | undefined, b: Amounts): Amounts => {
  const both = { ...a }
  for (const [name, amount] of Object.entries(b)) both[name] = (both[name] ?? 0) + amount
  return both
}

/** The amounts that an attempt reserves before it starts. */
export const amountsOf = ({ node, terms }: CallSpec, isFirst: boolean): Amounts =>
  node.options.isStep === true ? {} : { ...terms.cost, ...(isFirst ? { calls: 1 } : {}), attempts: 1 }

/** The charge for an attempt whose final cost is unknown: the greater of its reservation and its reported cost. */
export const ceiling = (reserved: Amounts, said: ReadonlyMap<string, number> | undefined): Amounts => {
  const charged = new Map(Object.entries(reserved))
  for (const [name, amount] of said ?? []) charged.set(name, Math.max(amount, charged.get(name) ?? 0))
  return Object.fromEntries(charged)
}

/** The part that every attempt costs, however it ends. */
export const counted = ({ attempts, calls }: Amounts): Amounts => defined({ calls, attempts })

/** The prefix of the shortage that `retryRatio` causes. The name of the tool follows. */
export const furtherAttempts = "further attempts of "

export const describeShortage = ({ asked, limit, name, used }: Shortage): string => {
  if (name === "wallClock") return `the wall clock limit of ${limit} ms has passed`
  if (name.startsWith(furtherAttempts)) return `${name} are limited to ${limit} per call`
  return `${used} of ${limit} ${name} used, ${asked} more needed`
}

export const budgetExceeded = (shortage: Shortage): string => `budget exceeded: ${describeShortage(shortage)}`
