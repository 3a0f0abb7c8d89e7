/**
 * A queue that delivers each order four times, and a judge that reads the vendor's ledger. The same on every host.
 */
import { setTimeout } from "node:timers/promises"
import { accountOf, type Delivery, wayOf } from "./payment.ts"
import type { Entry, Vendor } from "./vendor.ts"

export interface Orders {
  readonly orders: number
  readonly deliveries: number
  readonly paidOnce: number
  readonly paidTwice: number
  /** A call may have charged and has not, so the order waits for an operator. */
  readonly unpaid: number
}

export interface Queue {
  /** Begins no more orders, and resolves when all deliveries have ended. */
  readonly close: () => Promise<void>
  readonly listUnpaid: () => ReadonlyArray<number>
  readonly judge: () => Orders & { readonly problems: ReadonlyArray<string> }
}

export interface Options {
  readonly hasOnce: boolean
  /** The number of the first order. */
  readonly seed: number
  /** How many orders are under way. Many of them only wait for a dead holder. */
  readonly concurrency: number
}

const deliveriesPerOrder = 4
const fates = ["declined", "lost", "paid", "paid", "paid", "paid"] as const

/** The vendor charges once for each key of a keyed payment, and otherwise once for each request. */
const countCharges = (order: number, ledger: ReadonlyArray<Entry>): number => {
  const keys = ledger.filter(({ op }) => op === "act").map(({ key }) => key)
  return wayOf(order) === "keyed" ? new Set(keys).size : keys.length
}

const findProblem = (order: number, ledger: ReadonlyArray<Entry>): string | undefined => {
  const charges = countCharges(order, ledger)
  const told = ledger.filter(({ op }) => op === "told")
  if (charges > 1) return `was paid ${charges} times`
  if (charges === 0 && told.some(({ detail }) => detail === "Succeeded")) return "has succeeded without a charge"
  if (new Set(told.map(({ key }) => key)).size < deliveriesPerOrder) return "has a delivery without an outcome"
  return undefined
}

/** `deliver` runs `payOrder` in the session `id`, on any process, until that session has ended. */
export const startQueue = (
  vendor: Vendor,
  { concurrency, hasOnce, seed }: Options,
  deliver: (id: string, delivery: Delivery) => Promise<unknown>
): Queue => {
  const orders: Array<number> = []
  let isClosed = false
  /** Two deliveries at once, one while they may run, and one when they have ended. */
  const sendOrder = async (order: number): Promise<void> => {
    const send = (number: number, fate: Delivery["fate"] = "paid") =>
      deliver(`${accountOf(order)}-${number}`, { vendor: vendor.url, order, fate, hasOnce })
    const first = send(1, fates[Math.floor(Math.random() * fates.length)])
    await Promise.all([first, send(2), setTimeout(Math.random() * 500).then(() => send(3))])
    await send(deliveriesPerOrder)
  }
  const work = async (_: unknown, index: number): Promise<void> => {
    await setTimeout(index * 100)
    while (!isClosed) {
      const order = seed + orders.length
      orders.push(order)
      await sendOrder(order)
    }
  }
  const workers = Promise.all(Array.from({ length: concurrency }, work))
  const ledgerOf = (order: number) => vendor.ledger.get(accountOf(order)) ?? []
  const listUnpaid = () => orders.filter((order) => countCharges(order, ledgerOf(order)) === 0)
  return {
    listUnpaid,
    close: async () => {
      isClosed = true
      await workers
    },
    judge: () => {
      const charges = orders.map((order) => countCharges(order, ledgerOf(order)))
      const unpaid = listUnpaid().length
      const problems = orders.flatMap((order) => {
        const problem = findProblem(order, ledgerOf(order))
        return problem === undefined ? [] : `order ${order} (${wayOf(order)}) ${problem}`
      })
      // a runtime that pays nothing pays nothing twice
      if (unpaid * 2 >= orders.length) problems.push(`${unpaid} of ${orders.length} orders were not paid`)
      return {
        orders: orders.length,
        deliveries: orders.length * deliveriesPerOrder,
        paidOnce: charges.filter((count) => count === 1).length,
        paidTwice: charges.filter((count) => count > 1).length,
        unpaid,
        problems
      }
    }
  }
}
