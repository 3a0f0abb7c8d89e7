/**
 * A `QuotaClient` owns the holds that the requests of one limiter have on its quotas. The log owns the amounts (`log/quotaRows.ts` in the core).
 *
 * - **Reserved first.** No request starts before the log has confirmed its hold. Only the end of the limiter waits for a settlement.
 * - **Reserved is not spent.** A request waits for money that others may give back. We cannot tell a dead process from a slow request, so
 *   that wait ends half a minute after the latest hold, unless this process still waits for a long answer on that quota.
 * - **Output that may never come refuses no request.** If a quota can pay only for a short answer without thoughts, the request holds all
 *   that is left, and so runs alone. Once a request of this limiter has paid for thoughts, the later ones need room for as many.
 * - **A settlement outlasts an outage.** It is repeated in the background, where it holds up neither its limiter nor the exit of the process.
 * - **Statements run apart**, without the services of their request, so that they use neither its clock nor its transaction.
 *
 * A *share* is the part of a hold in one unit of one quota. A *statement* is one operation on the log.
 */
import type { Budget, Log } from "@toolscope/core"
import { fitsWithinLimit, type QuotaRow, type QuotaRows, type Share } from "@toolscope/core/internal/shared/quotas"
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Semaphore from "effect/Semaphore"
import { repeatAfterOutage } from "./outage.ts"
import { type Quota, roundAmount } from "./quota.ts"
import type { Shortage } from "./refusal.ts"

/** Returns the cost of a request in one *unit*: a currency of a budget, such as `tokens` or `usd`. */
export type CostInUnit = (unit: string, reserved: number) => number

export const zeroCost: CostInUnit = () => 0

export interface CostRange {
  readonly maxCost: Budget.Amounts
  /** The cost with an answer of ordinary length. Present if `maxCost` allows for a longer one. */
  readonly likelyCost?: Budget.Amounts
  /** Present if `maxCost` allows for thoughts beyond the output limit in the model's settings. */
  readonly costWithoutThoughts?: Budget.Amounts
}

/**
 * The money of one request in one quota client. As with a credit card, a *hold* reserves money, and its *settlement*
 * replaces it by the real cost. Call `settle` once, however `take` has ended.
 */
export interface QuotaHold {
  readonly take: Effect.Effect<void, Shortage | Log.LogError>
  readonly settle: (cost: CostInUnit) => void
}

interface Hold {
  readonly name: string
  readonly shares: ReadonlyArray<Share>
  /**
   * The fiber that writes the hold, and returns whether it fits. It outlasts an interruption, so that the settlement
   * cannot overtake it.
   */
  readonly reserveFiber: Fiber.Fiber<boolean, Log.LogError>
}

/** The shares that one request needs, and its current attempt to hold them. */
interface HoldRequest {
  readonly costRange: CostRange
  shares: ReadonlyArray<Share>
  hold: Hold | undefined
}

interface Queue {
  readonly mutex: Semaphore.Semaphore
  size: number
}

const staleAfterMillis = 30_000
const firstPauseMillis = 25
const longestPauseMillis = 500

/** Requests of one process queue for the same quotas, and only the first asks the log. */
const getQueues = memoize((_rows: QuotaRows) => new Map<string, Queue>())

/** The requests of this process that hold money for a long answer, which may well take longer than `staleAfterMillis`. */
const getLongRequests = memoize((_rows: QuotaRows) => new Set<HoldRequest>())

const runInQueue = <E>(rows: QuotaRows, key: string, wait: Effect.Effect<void, E>): Effect.Effect<void, E> => {
  const queues = getQueues(rows)
  const join = Effect.sync(() => {
    const queue = queues.get(key) ?? { mutex: Semaphore.makeUnsafe(1), size: 0 }
    queues.set(key, queue)
    queue.size++
    return queue
  })
  return Effect.acquireUseRelease(
    join,
    ({ mutex }) => mutex.withPermit(wait),
    (queue) => Effect.sync(() => --queue.size === 0 && queues.delete(key))
  )
}

/** The amounts of a share's quota. See `checkRoom` for `unchangedMillis` and stale holds. */
const readRow = (
  share: Share,
  rows: ReadonlyArray<QuotaRow>,
  unchangedMillis: number
): { readonly used: number; readonly reserved: number; readonly isStale: boolean } => {
  const { age = 0, reserved = 0, used = 0 } = rows.find(({ id, unit }) => id === share.id && unit === share.unit) ?? {}
  return { used, reserved, isStale: Math.max(age, unchangedMillis) >= staleAfterMillis }
}

/**
 * Decides whether the shares fit, may fit after a wait, or must be refused. `unchangedMillis` is how long the rows have
 * not changed while we waited, and a row's `age` is the milliseconds since its latest hold. A quota that is only
 * reserved by others is waited for, until either time shows that their holds are *stale*. A spent quota is refused at
 * once, and reported first.
 */
const checkRoom = (
  shares: ReadonlyArray<Share>,
  rows: ReadonlyArray<QuotaRow>,
  unchangedMillis: number
): Shortage | "fits" | "wait" => {
  const shortfalls = shares.flatMap((share) => {
    const { isStale, reserved, used } = readRow(share, rows, unchangedMillis)
    if (fitsWithinLimit(used + reserved, share)) return []
    const { id, limit, unit } = share
    const shortage: Shortage = {
      _tag: "Shortage",
      id,
      unit,
      limit,
      used: roundAmount(used),
      needed: roundAmount(share.amount)
    }
    return {
      shortage,
      reserved,
      isSpent: !fitsWithinLimit(used, share),
      isStale
    }
  })
  if (shortfalls.length === 0) return "fits"
  const spent = shortfalls.find(({ isSpent }) => isSpent)
  if (spent !== undefined) return spent.shortage
  const stale = shortfalls.find(({ isStale }) => isStale)
  return stale === undefined ? "wait" : { ...stale.shortage, reserved: roundAmount(stale.reserved) }
}

export class QuotaClient {
  readonly quotas: ReadonlyArray<Quota>
  readonly units: ReadonlyArray<string>
  private readonly rows: QuotaRows
  private readonly sleep: (millis: number) => Effect.Effect<void>
  /** For the application's logger. */
  private readonly services: Context.Context<never>
  private readonly settlements = new Set<Fiber.Fiber<void>>()
  /** By unit: the most that one request has cost beyond its `costWithoutThoughts`. */
  private readonly maxCostOfThoughts = new Map<string, number>()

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

  /**
   * Makes the hold of a request that costs at most `maxCost`. If it does not fit at once, `take` waits behind the other
   * requests of this process. A hold of nothing sends no statement, unless it turns out to cost something.
   */
  makeHold(costRange: CostRange): QuotaHold {
    const holdRequest: HoldRequest = { costRange, shares: this.toShares(costRange.maxCost), hold: undefined }
    const isFree = holdRequest.shares.every(({ amount }) => amount === 0)
    if (isFree) return { take: Effect.void, settle: (cost) => this.payUnreserved(cost) }
    const ids = this.quotas.map(({ id }) => id)
    return {
      take: Effect.flatMap(this.tryToHold(holdRequest), (isHeld) =>
        isHeld ? Effect.void : runInQueue(this.rows, JSON.stringify(ids), this.awaitRoom(holdRequest, ids))
      ),
      settle: (cost) => {
        getLongRequests(this.rows).delete(holdRequest)
        if (holdRequest.hold !== undefined) this.settle(holdRequest.hold, this.toSettledCost(costRange, cost))
      }
    }
  }

  /** Adds a cost that nobody has reserved: writes a hold of nothing, and settles it at that cost. */
  payUnreserved(cost: CostInUnit): void {
    if (this.units.some((unit) => cost(unit, /* reserved */ 0) > 0))
      this.settle(this.startReserving(this.toShares({})), cost)
  }

  awaitSettlements(): Effect.Effect<void> {
    return Effect.suspend(() => Effect.asVoid(Fiber.awaitAll([...this.settlements])))
  }

  /** One share for each unit of each quota. A quota's `costs` are its limits, by unit. */
  private toShares(amounts: Budget.Amounts): ReadonlyArray<Share> {
    return this.quotas.flatMap(({ costs, id }) =>
      Object.entries(costs).map(([unit, limit]) => ({ id, unit, limit, amount: amounts[unit] ?? 0 }))
    )
  }

  /** Returns the cost to settle, and records how much of it exceeds the request's `costWithoutThoughts`. */
  private toSettledCost({ costWithoutThoughts, likelyCost, maxCost }: CostRange, cost: CostInUnit): CostInUnit {
    return (unit, reserved) => {
      // A request without a bill costs its reservation. If that is a long answer, or the rest of the quota, a few stops
      // would spend it all.
      const usualCost = (likelyCost ?? maxCost)[unit] ?? 0
      if (costWithoutThoughts === undefined) return cost(unit, Math.min(reserved, usualCost))
      const baseCost = costWithoutThoughts[unit] ?? 0
      const amount = cost(unit, reserved < usualCost ? baseCost : usualCost)
      this.maxCostOfThoughts.set(unit, Math.max(amount - baseCost, this.maxCostOfThoughts.get(unit) ?? 0))
      return amount
    }
  }

  /** Lowers each share to what its quota has left, unless that is too little even for the thoughts seen so far. */
  private fitSharesToRemainder(
    { costWithoutThoughts, likelyCost, maxCost }: CostRange,
    rows: ReadonlyArray<QuotaRow>,
    unchangedMillis: number
  ): ReadonlyArray<Share> {
    const shares = this.toShares(maxCost)
    const leastCost = costWithoutThoughts ?? likelyCost
    if (leastCost === undefined) return shares
    return shares.map((share) => {
      const { isStale, reserved, used } = readRow(share, rows, unchangedMillis)
      const unavailable = isStale ? used + reserved : used
      const expectedCost = (leastCost[share.unit] ?? 0) + (this.maxCostOfThoughts.get(share.unit) ?? 0)
      const fits = fitsWithinLimit(unavailable, { ...share, amount: expectedCost })
      // A refusal names the cost of an ordinary answer, because the request would run with that much.
      const wanted = fits ? share.limit - unavailable : (likelyCost?.[share.unit] ?? share.amount)
      return { ...share, amount: Math.min(share.amount, Math.max(expectedCost, wanted)) }
    })
  }

  private startReserving(shares: ReadonlyArray<Share>): Hold {
    const name = crypto.randomUUID().slice(-12)
    return { name, shares, reserveFiber: Effect.runFork(this.rows.reserve(name, shares)) }
  }

  /**
   * Replaces the hold by the real cost, once `reserveFiber` has written it. The returned fiber ends after the first
   * try. If the log fails, a detached fiber keeps trying, and warns if it gives up.
   */
  private settle({ name, reserveFiber, shares }: Hold, cost: CostInUnit): Fiber.Fiber<void> {
    const costs = shares.map(({ amount, unit }) => cost(unit, amount))
    const settleAll = Effect.forEach(shares, (share, index) => this.rows.settle(name, share, costs[index]!), {
      discard: true
    })
    const warn = ({ message }: Log.LogError): Effect.Effect<void> =>
      logWarning(`toolscope: a quota counts what a call has reserved and not its cost, because ${message}`).pipe(
        Effect.provideContext(this.services)
      )
    let isHeld = false
    // A settlement needs a hold. If writing the hold has failed and there is a cost to record, write it again.
    const ensureHold = Effect.suspend(() => {
      if (isHeld || costs.every((amount) => amount === 0)) return Effect.void
      return Effect.map(this.rows.reserve(name, shares), () => void (isHeld = true))
    })
    const trySettle = Effect.andThen(ensureHold, settleAll)
    const firstTry = Effect.flatMap(Fiber.await(reserveFiber), (exit) => {
      isHeld = Exit.isSuccess(exit)
      return trySettle
    })
    const retryInBackground = (error: Log.LogError) =>
      Effect.forkDetach(Effect.catch(repeatAfterOutage(trySettle, error), warn))
    const fiber = Effect.runFork(Effect.asVoid(Effect.catch(firstTry, retryInBackground)))
    this.settlements.add(fiber)
    fiber.addObserver(() => this.settlements.delete(fiber))
    return fiber
  }

  /** Tries to hold all shares. If some do not fit, gives back the others and returns `false`. */
  private tryToHold(holdRequest: HoldRequest): Effect.Effect<boolean, Log.LogError> {
    return Effect.suspend(() => {
      const hold = (holdRequest.hold = this.startReserving(holdRequest.shares))
      return Effect.flatMap(Fiber.join(hold.reserveFiber), (isHeld) => {
        if (isHeld && holdRequest.costRange.likelyCost !== undefined) getLongRequests(this.rows).add(holdRequest)
        if (isHeld) return Effect.succeed(true)
        holdRequest.hold = undefined
        return Effect.as(Fiber.await(this.settle(hold, zeroCost)), false)
      })
    })
  }

  /** Polls the quotas with backoff, until the hold succeeds or waiting is pointless. */
  private awaitRoom(
    holdRequest: HoldRequest,
    ids: ReadonlyArray<string>
  ): Effect.Effect<void, Shortage | Log.LogError> {
    return Effect.gen({ self: this }, function* () {
      let unchangedMillis = 0
      let previousRowsText = ""
      for (let pauseMillis = firstPauseMillis; ; pauseMillis = Math.min(2 * pauseMillis, longestPauseMillis)) {
        const storedRows = yield* Effect.setContext(this.rows.read(ids), Context.empty())
        const awaitsLongAnswer = [...getLongRequests(this.rows)].some(({ shares }) =>
          shares.some(({ id }) => ids.includes(id))
        )
        const rows = awaitsLongAnswer ? storedRows.map((row) => ({ ...row, age: 0 })) : storedRows
        const amounts = rows.map(({ reserved, used }) => [used, reserved]).join()
        if (awaitsLongAnswer || amounts !== previousRowsText) unchangedMillis = 0
        previousRowsText = amounts
        holdRequest.shares = this.fitSharesToRemainder(holdRequest.costRange, rows, unchangedMillis)
        const verdict = checkRoom(holdRequest.shares, rows, unchangedMillis)
        const isShortage = typeof verdict === "object"
        if (isShortage) return yield* Effect.fail(verdict)
        if (verdict === "fits" && (yield* this.tryToHold(holdRequest))) return
        yield* this.sleep(pauseMillis)
        unchangedMillis += pauseMillis
      }
    })
  }
}
