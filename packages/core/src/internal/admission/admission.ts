/**
 * Admission decides which attempts of a session may run now. It owns the permits and budgets that the runs of a session share. Runs never
 * read each other: the engine passes their requests on, and returns grants and refusals as events of the run that asked.
 *
 * ```text
 *   request ──▶ queued ── permits and budget are free ──▶ running ── end ──▶ gone
 *                 ▲                                          │
 *                 └─────── request ─────── paused ◀── pause ─┘
 * ```
 *
 * A **paused** attempt keeps its reservation and holds no permit: it waits for people, or for a child run.
 *
 * - **A1 All or nothing.** An attempt gets every permit it needs and its reservation in one step, or none of them. No limit is exceeded.
 * - **A2 No starvation.** Essential calls are served before advisory ones, and older requests before younger ones. A younger request may
 *   overtake if everything it needs is free. Once the first request has missed a permit because another one was taken, one permit of each
 *   kind that it needs is set aside for it.
 * - **A3 Waiting costs no permit.** So a child run can always get the permits of its caller.
 * - **A4 Refusals first.** A run hears of its grants after all refusals of the instant, because a refusal may stop what was about to start.
 * - **A5 One change at a time.** Two calls that change the same resource never hold its permit together, unless the application allows it. A
 *   handler gives that permit back while it waits for a person or a child run (A3).
 *
 * Pure: the state follows from the requests alone. It is updated in place.
 */
import type { Amounts, Shortage } from "../../Budget.ts"
import type { Fault } from "../../PlanError.ts"
import { resourcePermit, sessionPermit, toolPermit } from "../limits.ts"
import type { CallSpec, Compiled } from "../node.ts"
import { type Account, amountsOf, budgetExceeded } from "./account.ts"

/** Says whether a tool that fails may be called again. */
export interface Pace {
  /** For a first attempt: that of a call that failed before counts as a further one. */
  readonly forCall: (spec: CallSpec) => Shortage | undefined
  readonly forRetry: (spec: CallSpec) => Shortage | undefined
}

/** All requests for the same permits wait in one queue, so serving costs time per need, not per call. */
interface Need {
  readonly key: string
  /** The names of the permits. */
  readonly permits: ReadonlyArray<string>
  readonly isEssential: boolean
  readonly queue: Set<Ticket>
}

interface Ticket {
  readonly member: Member
  readonly spec: CallSpec
  phase: "queued" | "running" | "paused"
  need: Need | undefined
  order: number
  reservation: Amounts | undefined
  /** Has an attempt been granted under this reservation? */
  hasBegun: boolean
  isFirstAttempt: boolean
  /** Does it count against the length of the queue? */
  isCounted: boolean
}

/** A run, as the admission knows it. */
export interface Member {
  readonly account: Account | undefined
  readonly pace: Pace | undefined
  readonly tickets: Map<number, Ticket>
  /** The run that gets its grants and refusals. */
  readonly owner: unknown
}

interface Grant {
  readonly member: Member
  readonly call: number
  /** The amounts reserved for this attempt; absent if it only continues, or if there is no budget. */
  readonly reserved: Amounts | undefined
}

export interface Refusal {
  readonly member: Member
  readonly call: number
  /** The budget that was short; absent if the queue was full. */
  readonly shortage: Shortage | undefined
  /** How many attempts wait for a permit. */
  readonly waiting: number
}

export class Admission {
  /** Has the application set limits? */
  readonly hasLimits: boolean
  private readonly limits: ReadonlyMap<string, number>
  /** How many attempts hold a permit, by its name. */
  private readonly taken = new Map<string, number>()
  private readonly longest: number
  private readonly needs = new Map<string, Need>()
  private readonly granted = new Map<Ticket, Amounts | undefined>()
  private fresh: Array<Ticket> = []
  private waiting = 0
  private order = 0
  /** The first request of the queue, with the permit that it waits for. */
  private first: { readonly ticket: Ticket; waitsFor: string; hasMissed: boolean } | undefined

  /** `longest`: how many attempts may wait for permits. */
  constructor(limits: ReadonlyMap<string, number> | undefined, longest: number) {
    this.hasLimits = limits !== undefined
    this.limits = limits ?? new Map()
    this.longest = longest
  }

  /** Does this call need a permit? */
  isLimited(spec: CallSpec): boolean {
    return this.permitsOf(spec).length > 0
  }

  /**
   * Reserves one attempt of each call that the plan cannot succeed without. Returns what is short, call by call. `isNeeded`: after a restart, some
   * calls have started.
   */
  reserveEssential(
    member: Member,
    { calls, nodes }: Compiled,
    now: number,
    isNeeded: (call: number) => boolean = () => true
  ): ReadonlyArray<Fault> {
    const { account } = member
    if (account === undefined) return []
    const faults: Array<Fault> = []
    for (const spec of calls.values()) {
      const { index } = spec
      if (!isUnconditional(nodes, index) || !isNeeded(index)) continue
      const reservation = amountsOf(spec.terms, true)
      const shortage = account.reserve(reservation, now)
      if (shortage === undefined) member.tickets.set(index, makeTicket(member, spec, reservation))
      else {
        const message = `${budgetExceeded(shortage)}; raise the limit or plan less`
        faults.push({ pointer: nodes[index]!.pointer, _tag: "OverBudget", message })
      }
    }
    if (faults.length > 0) this.close(member)
    return faults
  }

  /** An attempt wants to start, or to continue after a pause. */
  request(member: Member, spec: CallSpec, isFirstAttempt: boolean): void {
    const { tickets } = member
    let ticket = tickets.get(spec.index)
    if (ticket === undefined) tickets.set(spec.index, (ticket = makeTicket(member, spec, undefined)))
    if (ticket.phase !== "paused") return
    ticket.need = this.needOf(spec)
    ticket.phase = "queued"
    ticket.order = this.order++
    ticket.isFirstAttempt = isFirstAttempt
    ticket.need.queue.add(ticket)
    this.fresh.push(ticket)
  }

  /** An attempt waits for people or for a child run: it gives its permits back. Returns whether it had been waiting for them. */
  pause(member: Member, call: number): boolean {
    const ticket = member.tickets.get(call)
    const wasQueued = ticket?.phase === "queued"
    if (ticket !== undefined) this.free(ticket)
    return wasQueued
  }

  /** Does this attempt hold its permits? */
  isRunning(member: Member, call: number): boolean {
    return member.tickets.get(call)?.phase === "running"
  }

  /** The amounts reserved for the attempt that runs. */
  reservationOf(member: Member, call: number): Amounts | undefined {
    return member.tickets.get(call)?.reservation
  }

  /** An attempt is over, was left behind, or will not start. `charged`: what it cost; nothing if it never began. */
  end(member: Member, call: number, charged: Amounts = {}): void {
    const ticket = member.tickets.get(call)
    if (ticket === undefined) return
    this.free(ticket)
    member.tickets.delete(call)
    if (ticket.reservation !== undefined) member.account!.settle(ticket.reservation, charged)
  }

  /** The run is over: what its calls have reserved and not used is free again. */
  close(member: Member): void {
    for (const call of [...member.tickets.keys()]) this.end(member, call)
  }

  /** Serves the queue up to the next refusal. Tell its run, which may drop and request calls in turn, and call again until there is none. */
  serve(now: number): Refusal | undefined {
    for (let ticket = this.next(); ticket !== undefined; ticket = this.next()) {
      this.free(ticket)
      const reserves = !ticket.hasBegun
      const shortage = reserves ? this.reserve(ticket, now) : undefined
      if (shortage !== undefined) return this.refuse(ticket, shortage)
      for (const name of ticket.need!.permits) this.taken.set(name, (this.taken.get(name) ?? 0) + 1)
      ticket.phase = "running"
      ticket.hasBegun = true
      this.granted.set(ticket, reserves ? ticket.reservation : undefined)
    }
    return undefined
  }

  /** Turns away what the queue is too short for. To be asked when whoever got a permit has run, and may have given it back. */
  turnAway(): Refusal | undefined {
    for (let i = 0; i < this.fresh.length; i++) {
      const ticket = this.fresh[i]!
      if (ticket.phase !== "queued" || ticket.isCounted) continue
      // whoever was admitted once is not turned away
      if (this.waiting >= this.longest && !ticket.hasBegun) {
        this.fresh = this.fresh.slice(i + 1)
        this.free(ticket)
        return this.refuse(ticket, undefined)
      }
      ticket.isCounted = true
      this.waiting++
    }
    this.fresh = []
    return undefined
  }

  /** The attempts that may run as soon as the log has this answer. */
  takeGrants(): ReadonlyArray<Grant> {
    if (this.granted.size === 0) return []
    const grants = Array.from(this.granted, ([{ member, spec }, reserved]) => ({ member, call: spec.index, reserved }))
    this.granted.clear()
    return grants
  }

  private refuse({ member, reservation, spec }: Ticket, shortage: Shortage | undefined): Refusal {
    member.tickets.delete(spec.index)
    if (reservation !== undefined) member.account!.settle(reservation, {})
    return { member, call: spec.index, shortage, waiting: this.waiting }
  }

  private reserve(ticket: Ticket, now: number): Shortage | undefined {
    const { isFirstAttempt, member, reservation, spec } = ticket
    const { account, pace } = member
    const tooFast = isFirstAttempt ? pace?.forCall(spec) : undefined
    if (tooFast !== undefined || account === undefined) return tooFast
    // what was reserved when the run was opened is there, unless time is up
    if (reservation !== undefined) return account.timeIsUp(now)
    const amounts = amountsOf(spec.terms, isFirstAttempt)
    const shortage = account.reserve(amounts, now)
    if (shortage === undefined) ticket.reservation = amounts
    return shortage
  }

  /** Without a limit of its own, a resource is locked by each call that changes it (invariant A5). */
  private permitsOf({ contract: { effect }, terms: { resource }, tool }: CallSpec): ReadonlyArray<string> {
    if (resource === undefined && !this.hasLimits) return none
    const names = [sessionPermit, toolPermit(tool.name)].filter((name) => this.limits.has(name))
    if (resource === undefined) return names
    const name = resourcePermit(resource)
    return effect !== "none" || this.limits.has(name) ? [...names, name] : names
  }

  private needOf(spec: CallSpec): Need {
    const { isEssential } = spec
    const permits = this.permitsOf(spec)
    const key = JSON.stringify([isEssential, ...permits])
    let need = this.needs.get(key)
    if (need === undefined) this.needs.set(key, (need = { key, permits, isEssential, queue: new Set() }))
    return need
  }

  /** How many more attempts may hold this permit. */
  private left(name: string): number {
    return (this.limits.get(name) ?? 1) - (this.taken.get(name) ?? 0)
  }

  /** Gives permits back, or leaves the queue. */
  private free(ticket: Ticket): void {
    const { need, phase } = ticket
    ticket.phase = "paused"
    if (ticket.isCounted) this.waiting--
    ticket.isCounted = false
    if (this.first?.ticket === ticket) this.first = undefined
    if (phase === "running") {
      for (const name of need!.permits) {
        const taken = this.taken.get(name)! - 1
        if (taken === 0) this.taken.delete(name)
        else this.taken.set(name, taken)
      }
      this.granted.delete(ticket)
    } else if (phase === "queued") {
      need!.queue.delete(ticket)
      // Calls may name any number of resources.
      if (need!.queue.size === 0) this.needs.delete(need!.key)
    }
  }

  /** The next request to serve (invariant A2). */
  private next(): Ticket | undefined {
    const first = this.before(() => true)
    if (first === undefined) return undefined
    const full = first.need!.permits.findLast((name) => this.left(name) <= 0)
    if (full === undefined) return first
    if (this.first?.ticket !== first) this.first = { ticket: first, waitsFor: full, hasMissed: false }
    else if (this.left(this.first.waitsFor) > 0) Object.assign(this.first, { waitsFor: full, hasMissed: true })
    const aside = this.first.hasMissed ? first.need!.permits : []
    return this.before(({ permits }) => permits.every((name) => this.left(name) > (aside.includes(name) ? 1 : 0)))
  }

  /** The first ticket of the queue among the needs of which `which` is true. */
  private before(which: (need: Need) => boolean): Ticket | undefined {
    let first: Ticket | undefined
    for (const need of this.needs.values()) {
      if (need.queue.size === 0 || !which(need)) continue
      const [ticket] = need.queue
      if (first === undefined || isBefore(ticket!, first)) first = ticket
    }
    return first
  }
}

const none: ReadonlyArray<string> = []

const isBefore = (a: Ticket, b: Ticket): boolean =>
  a.need!.isEssential === b.need!.isEssential ? a.order < b.order : a.need!.isEssential

const makeTicket = (member: Member, spec: CallSpec, reservation: Amounts | undefined): Ticket => ({
  ...{ member, spec, reservation, phase: "paused", need: undefined, order: 0 },
  ...{ hasBegun: false, isFirstAttempt: true, isCounted: false }
})

/** Must this call start, and succeed, for the plan to succeed? */
const isUnconditional = (nodes: Compiled["nodes"], call: number): boolean => {
  for (let at = nodes[call]!.parent; at !== -1; at = nodes[at]!.parent) {
    const { children, need, policy } = nodes[at]!
    const needsAll =
      policy === "all" ||
      policy === "atomic" ||
      policy === "deadline" ||
      (policy === "quorum" && need === children.length) ||
      (policy === "firstSuccess" && children.length === 1)
    if (!needsAll) return false
  }
  return true
}
