/**
 * Two cases for a payment with an idempotency key: an outage of the service, and the death of the process that pays.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { startInstance } from "../../../durable/test/chaos/instances.ts"
import type { Postgres } from "../../../durable/test/postgres.ts"
import type { Account, Bank } from "./bank.ts"
import type { Settings } from "./instance.ts"
import { startNetwork } from "./network.ts"

export interface Finding {
  readonly isRight: boolean
  readonly text: string
}

const callers = 50

const inTime = <A>(work: Promise<A>): Promise<A> =>
  Promise.race([work, sleep(180_000, "a caller hangs", { ref: false }).then((why) => Promise.reject(new Error(why)))])

const judge = ({ charges, requests }: Account, told: string | undefined, text: string): Finding => ({
  isRight: charges === 1 && told === "receipt-1",
  text: `${text} The caller got ${told}. Requests: ${requests}. Charges: ${charges}.`
})

export async function* playStripe(postgres: Postgres, bank: Bank, hasOnce: boolean): AsyncGenerator<Finding> {
  using network = await startNetwork(postgres.newDatabase())
  const settings: Settings = { database: network.url, bankPort: bank.port, hasOnce }
  const start = () => startInstance<string>(new URL("stripeInstance.ts", import.meta.url), settings)
  await using a = await start()
  await using b = await start()
  const both = [a, b]
  await Promise.all(both.map((instance) => instance.send(bank.open().order)))
  const startTimer =
    (began = performance.now()) =>
    () =>
      `${((performance.now() - began) / 1_000).toFixed(0)} s`

  const down = bank.open(Array.from({ length: 10 * callers }, () => "down"))
  const tripsBefore = network.trips.length
  const outageTime = startTimer()
  await inTime(Promise.all(Array.from({ length: callers }, (_, index) => both[index % 2]!.send(down.order))))
  const cost = `${network.trips.length - tripsBefore} round trips in ${outageTime()}`
  down.faults = []
  const afterwards = await inTime(a.send(down.order))
  yield judge(down, afterwards, `${callers} callers during an outage made ${cost}. One more called after it.`)

  const silent = bank.open(["silent"])
  const answers = Promise.all(both.map((instance) => instance.send(silent.order)))
  const credentials = await inTime(silent.reached.promise)
  const payer = both.findIndex(({ pid }) => credentials === `Bearer ${pid}`)
  await both[payer]!.kill()
  const waitTime = startTimer()
  const told = (await inTime(answers))[1 - payer]
  yield judge(silent, told, `Two processes got one order, and the payer was killed. The other waited ${waitTime()}.`)
}
