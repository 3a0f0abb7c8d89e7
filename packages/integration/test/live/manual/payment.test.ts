/**
 * The manual's payment, as it stands on its page, through an outage and a webhook. The service's ledger judges.
 */
import { assert, beforeAll, it } from "@effect/vitest"
import { Inbox } from "@toolscope/core"
import { Effect, Logger } from "effect"
import { isThorough } from "../../../../../scripts/vitest/effort.ts"
import { pages, write } from "../../manual/programs.ts"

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
const statusesOf = (order: string) =>
  intentsOf(order)
    .map(({ status }) => status)
    .join()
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
  // another card is refused while the first confirmation may still take effect
  const unconfirmed = orders.filter((_, i) => i % 4 === 1)
  assert.lengthOf(await rows(), unconfirmed.length)
  for (const order of unconfirmed) await pay(order)
  assert.deepStrictEqual([orders.filter((order) => statusesOf(order) !== "succeeded"), await rows()], [[], []])
})

it("no other card pays after a 500 that Stripe completes later", async () => {
  shop.service.fault = "answers500"
  await pay("2999")
  shop.service.fault = undefined
  await pay("2999", "pm_other")
  intentsOf("2999")[0].status = "succeeded"
  await pay("2999", "pm_other")
  assert.deepStrictEqual([statusesOf("2999"), await rows()], ["succeeded", []])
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

it.each([
  ["payment_intent.payment_failed", "requires_payment_method", "3001"],
  ["payment_intent.canceled", "canceled", "3002"]
])("the webhook %s frees its order, but not the next payment", async (type, status, order) => {
  await pay(order, "pm_pending")
  const object = Object.assign(intentsOf(order)[0], { status })
  const payload = JSON.stringify({ object: "event", type, data: { object } })
  const signature = shop.stripe.webhooks.generateTestHeaderString({ payload, secret: "secret" })
  for (const _ of [1, 2]) await shop.onWebhook(payload, signature, "secret").then(() => pay(order))
  assert.strictEqual(statusesOf(order), `${status},succeeded`)
})

it("another spelling of an order is refused", async () => {
  const { size } = shop.service.intents
  for (const order of ["#1042", "01042", "order 1042", "1042 "]) await pay(order)
  assert.strictEqual(shop.service.intents.size, size)
})
