/**
 * The manual's payment, as it stands on its page, through an outage and a webhook. The service's ledger judges.
 */
import { assert, beforeAll, it } from "@effect/vitest"
import { Inbox } from "@toolscope/core"
import { Effect, Logger } from "effect"
import { isThorough } from "../../../../scripts/vitest/effort.ts"
import { pages, write } from "../programs.ts"

const [page] = write(
  "payment",
  pages.filter(({ code }) => code.includes("export const onWebhook"))
)
let shop: any
beforeAll(async () => {
  shop = { ...(await import(page!.file)), ...(await import(page!.file.replace(/[^\\/]+$/, "stripe.ts"))) }
})

const run = (effect: Effect.Effect<unknown, unknown>) => Effect.runPromiseExit(Effect.provide(effect, Logger.layer([])))
const pay = (order: string, card = "pm_visa") =>
  run(shop.checkout(crypto.randomUUID(), { tenant: "acme", order, customer: `cus_${order}`, card, cents: 8000 }))
const intentsOf = (order: string) =>
  [...shop.service.intents.values()].filter(({ metadata }) => metadata.order === order)
const rows = async () => (await Effect.runPromise(Inbox.list(shop.log, { limit: 1_000 }))).items

it("an outage leaves one row for each order, and each customer who returns has paid once", async () => {
  const orders = Array.from({ length: isThorough ? 200 : 20 }, (_, i) => String(2_000 + i))
  for (const [i, order] of orders.entries()) {
    shop.service.fault = i % 4 < 2 ? "down" : "losesResponses"
    for (const _ of [1, 2, 3]) await pay(order)
  }
  assert.lengthOf(await rows(), orders.length)
  shop.service.fault = undefined
  await Promise.all(orders.map((order, i) => pay(order, i % 2 === 0 ? "pm_visa" : "pm_other")))
  assert.deepStrictEqual([orders.filter((order) => intentsOf(order).length !== 1), await rows()], [[], []])
})

it("the worker settles a payment whose customer does not return", async () => {
  shop.service.fault = "losesResponses"
  await pay("3000")
  shop.service.fault = undefined
  assert.lengthOf(await rows(), 1)
  const isEmpty = Effect.repeat(Effect.delay(Effect.promise(rows), 200), { until: ({ length }) => length === 0 })
  await run(Effect.raceFirst(shop.worker, isEmpty))
  assert.isEmpty(await rows())
})

it("the webhook of a failed payment frees its order, but not the next payment", async () => {
  await pay("3001", "pm_pending")
  const object = Object.assign(intentsOf("3001")[0], { status: "requires_payment_method" })
  const payload = JSON.stringify({ object: "event", type: "payment_intent.payment_failed", data: { object } })
  const signature = shop.stripe.webhooks.generateTestHeaderString({ payload, secret: "secret" })
  for (const _ of [1, 2]) await shop.onWebhook(payload, signature, "secret").then(() => pay("3001"))
  assert.deepStrictEqual(
    intentsOf("3001").map(({ status }) => status),
    ["requires_payment_method", "succeeded"]
  )
})

it("another spelling of an order is refused", async () => {
  const { size } = shop.service.intents
  for (const order of ["#1042", "01042", "order 1042", "1042 "]) await pay(order)
  assert.strictEqual(shop.service.intents.size, size)
})
