/**
 * A `QuotaClient` owns the holds that the requests of one limiter have on its quotas. The log owns the amounts (`log/quotaRows.ts` in the core).
 *
 * - **Reserved first.** No request starts before the log has confirmed its hold. Only the end of the limiter waits for a settlement.
 * - **Reserved is not spent.** A request waits for money that others may give back. We cannot tell a dead process from a slow request, so
 *   that wait ends half a minute after the latest hold.
 * - **A settlement outlasts an outage.** It is repeated in the background, where it holds up neither its limiter nor the exit of the process.
 * - **Statements run apart**, without the services of their request, whose clock and transaction are not theirs.
 */
import type { Budget, Log } from "@toolscope/core"
import { fits, type QuotaRow, type QuotaRows, type Share } from "@toolscope/core/internal/shared/quotas"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Semaphore from "effect/Semaphore"
import { repeatAfterOutage } from "./outage.ts"
import { type Quota, tidy } from "./quota.ts"
import type { Shortage } from "./refusal.ts"

/** Returns the cost of a request in one unit. */
export type Cost = (unit: string, reserved: number) => number

export const nothing: Cost = () => 0

/** The money of one request in one quota client. Call `settle` once, however `take` has ended. */
export interface QuotaHold {
  readonly take: Effect.Effect<void, Shortage | Log.LogError>
  readonly settle: (cost: Cost) => void
}

interface Hold {
  readonly name: string
  readonly shares: ReadonlyArray<Share>
  /** The statement outlasts an interruption, so that its settlement cannot overtake it. */
  readonly sent: Fiber.Fiber<boolean, Log.LogError>
}

interface Holder {
  readonly shares: ReadonlyArray<Share>
  hold: Hold | undefined
}

interface Queue {
  readonly turn: Semaphore.Semaphore
  size: number
}

const staleAfterMillis = 30_000
const firstPauseMillis = 25
const longestPauseMillis = 500

/** Requests of one process queue for the same quotas, and only the first asks the log. */
const queuesOf = memoize((_rows: QuotaRows) => new Map<string, Queue>())

const inTurn = <E>(rows: QuotaRows, key: string, wait: Effect.Effect<void, E>): Effect.Effect<void, E> => {
  const queues = queuesOf(rows)
  const join = Effect.sync(() => {
    const queue = queues.get(key) ?? { turn: Semaphore.makeUnsafe(1), size: 0 }
    queues.set(key, queue)
    queue.size++
    return queue
  })
  return Effect.acquireUseRelease(
    join,
    ({ turn }) => turn.withPermit(wait),
    (queue) => Effect.sync(() => --queue.size === 0 && queues.delete(key))
  )
}

/** `quietMillis` is how long the rows have not changed while we waited. A spent quota comes before a reserved one. */
const judge = (
  shares: ReadonlyArray<Share>,
  rows: ReadonlyArray<QuotaRow>,
  quietMillis: number
): Shortage | "fits" | "wait" => {
  const short = shares.flatMap((share) => {
    const {
      age = 0,
      reserved = 0,
      used = 0
    } = rows.find(({ id, unit }) => id === share.id && unit === share.unit) ?? {}
    if (fits(used + reserved, share)) return []
    const { id, limit, unit } = share
    const shortage: Shortage = { _tag: "Shortage", id, unit, limit, used: tidy(used), needed: tidy(share.amount) }
    return { shortage, reserved, isSpent: !fits(used, share), isStale: Math.max(age, quietMillis) >= staleAfterMillis }
  })
  if (short.length === 0) return "fits"
  const spent = short.find(({ isSpent }) => isSpent)
  if (spent !== undefined) return spent.shortage
  const stale = short.find(({ isStale }) => isStale)
  return stale === undefined ? "wait" : { ...stale.shortage, reserved: tidy(stale.reserved) }
}

export class QuotaClient {
  readonly quotas: ReadonlyArray<Quota>
  readonly units: ReadonlyArray<string>
  private readonly rows: QuotaRows
  private readonly sleep: (millis: number) => Effect.Effect<void>
  /** For the application's logger. */
  private readonly services: Context.Context<never>
  private readonly settlements = new Set<Fiber.Fiber<void>>()

  constructor(
    rows: QuotaRows,
    quotas: ReadonlyArray<Quota>,
    sleep: QuotaClient["sleep"],
    services: Context.Context<never>
  ) {
    this.rows = rows
    this.quotas = quotas
    this.sleep = sleep
    this.services = services
    this.units = [...new Set(quotas.flatMap(({ costs }) => Object.keys(costs)))]
  }

  /** A hold of nothing sends no statement, unless it turns out to cost something. */
  makeHold(most: Budget.Amounts): QuotaHold {
    const holder: Holder = { shares: this.sharesOf(most), hold: undefined }
    const isFree = holder.shares.every(({ amount }) => amount === 0)
    if (isFree) return { take: Effect.void, settle: (cost) => this.pay(cost) }
    const ids = this.quotas.map(({ id }) => id)
    return {
      take: Effect.flatMap(this.tryToHold(holder), (isHeld) =>
        isHeld ? Effect.void : inTurn(this.rows, JSON.stringify(ids), this.awaitRoom(holder, ids))
      ),
      settle: (cost) => {
        if (holder.hold !== undefined) this.settle(holder.hold, cost)
      }
    }
  }

  /** Adds a cost that nobody has reserved. */
  pay(cost: Cost): void {
    if (this.units.some((unit) => cost(unit, 0) > 0)) this.settle(this.send(this.sharesOf({})), cost)
  }

  awaitSettlements(): Effect.Effect<void> {
    return Effect.suspend(() => Effect.asVoid(Fiber.awaitAll([...this.settlements])))
  }

  private sharesOf(amounts: Budget.Amounts): ReadonlyArray<Share> {
    return this.quotas.flatMap(({ costs, id }) =>
      Object.entries(costs).map(([unit, limit]) => ({ id, unit, limit, amount: amounts[unit] ?? 0 }))
    )
  }

  private send(shares: ReadonlyArray<Share>): Hold {
    const name = crypto.randomUUID().slice(-12)
    return { name, shares, sent: Effect.runFork(this.rows.reserve(name, shares)) }
  }

  private settle({ name, sent, shares }: Hold, cost: Cost): Fiber.Fiber<void> {
    const costs = shares.map(({ amount, unit }) => cost(unit, amount))
    const settleAll = Effect.forEach(shares, (share, at) => this.rows.settle(name, share, costs[at]!), {
      discard: true
    })
    const warn = ({ message }: Log.LogError): Effect.Effect<void> =>
      Effect.logWarning(`toolscope: a quota counts what a call has reserved and not its cost, because ${message}`).pipe(
        Effect.provideContext(this.services)
      )
    let isHeld = false
    // only a cost that nobody has reserved can lack its hold
    const hold = Effect.suspend(() => {
      if (isHeld || costs.every((amount) => amount === 0)) return Effect.void
      return Effect.map(this.rows.reserve(name, shares), () => void (isHeld = true))
    })
    const once = Effect.andThen(hold, settleAll)
    const first = Effect.flatMap(Fiber.await(sent), (exit) => {
      isHeld = Exit.isSuccess(exit)
      return once
    })
    const later = (error: Log.LogError) => Effect.forkDetach(Effect.catch(repeatAfterOutage(once, error), warn))
    const fiber = Effect.runFork(Effect.asVoid(Effect.catch(first, later)))
    this.settlements.add(fiber)
    fiber.addObserver(() => this.settlements.delete(fiber))
    return fiber
  }

  /** All or nothing: gives back the shares that did fit. */
  private tryToHold(holder: Holder): Effect.Effect<boolean, Log.LogError> {
    return Effect.suspend(() => {
      const hold = (holder.hold = this.send(holder.shares))
      return Effect.flatMap(Fiber.join(hold.sent), (isHeld) => {
        if (isHeld) return Effect.succeed(true)
        holder.hold = undefined
        return Effect.as(Fiber.await(this.settle(hold, nothing)), false)
      })
    })
  }

  private awaitRoom(holder: Holder, ids: ReadonlyArray<string>): Effect.Effect<void, Shortage | Log.LogError> {
    return Effect.gen({ self: this }, function* () {
      let quietMillis = 0
      let seen = ""
      for (let pause = firstPauseMillis; ; pause = Math.min(2 * pause, longestPauseMillis)) {
        const rows = yield* Effect.setContext(this.rows.read(ids), Context.empty())
        const amounts = rows.map(({ reserved, used }) => [used, reserved]).join()
        if (amounts !== seen) quietMillis = 0
        seen = amounts
        const verdict = judge(holder.shares, rows, quietMillis)
        if (typeof verdict === "object") return yield* Effect.fail(verdict)
        if (verdict === "fits" && (yield* this.tryToHold(holder))) return
        yield* this.sleep(pause)
        quietMillis += pause
      }
    })
  }
}
