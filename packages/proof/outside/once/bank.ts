/**
 * A bank whose ledger judges. It also speaks enough of Stripe's protocol to create a payment intent under an idempotency key.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

/** A `silent` bank charges, and never answers. Both losses end in a 502, and `down` in a 503 without a charge. */
export type Fault = "slow" | "silent" | "lostResponse" | "lostRequest" | "down"

export interface Account {
  readonly order: string
  /** The charges that stand. */
  charges: number
  requests: number
  /** Each request meets the next one. */
  faults: Array<Fault>
  /** Resolves with the credentials of the first request. */
  readonly reached: PromiseWithResolvers<string | undefined>
}

export interface Bank extends Disposable {
  readonly port: number
  readonly open: (faults?: ReadonlyArray<Fault>) => Account
}

export const startBank = async (): Promise<Bank> => {
  const accounts = new Map<string, Account>()
  const receipts = new Map<unknown, string>()

  const charge = (account: Account, key: unknown = Symbol()): string => {
    if (!receipts.has(key)) receipts.set(key, `receipt-${++account.charges}`)
    return receipts.get(key)!
  }
  const answer = async (request: IncomingMessage): Promise<readonly [status: number, body: object]> => {
    const form = new URLSearchParams(await text(request))
    const account = accounts.get(form.get("description")!)!
    const fault = account.faults.shift()
    const isDeclined = form.get("payment_method") === "expired"
    const isCharged = !isDeclined && fault !== "lostRequest" && fault !== "down"
    const id = isCharged ? charge(account, request.headers["idempotency-key"]) : undefined
    account.requests++
    account.reached.resolve(request.headers.authorization)
    if (fault === "silent") return new Promise(() => {})
    await sleep(fault === "slow" ? 3_500 : 300)
    if (isDeclined) return [402, { error: { type: "card_error", message: "Your card has expired." } }]
    if (fault === undefined || fault === "slow") return [200, { id }]
    return [fault === "down" ? 503 : 502, { error: { type: "api_error", message: "Something went wrong." } }]
  }

  const server = createServer((request, response) => {
    void answer(request).then(([status, body]) => response.writeHead(status).end(JSON.stringify(body)))
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    port: (server.address() as AddressInfo).port,
    open: (faults = []) => {
      // the dash keeps one order from being a prefix of another
      const order = `order${accounts.size}-`
      accounts.set(order, { order, charges: 0, requests: 0, faults: [...faults], reached: Promise.withResolvers() })
      return accounts.get(order)!
    },
    [Symbol.dispose]: () => server.close().closeAllConnections()
  }
}
