/**
 * Two reads, a payment and a mail. Each FACT is a statement about your service that Toolscope believes, so check it.
 */
import { Attempt, Contract, Tool } from "@toolscope/core"
import { Context, Effect, Schema } from "effect"
import { Shop, ShopError } from "./shop.ts"

// FACT: an order has one spelling. Without the pattern, "#7" and "07" would count as other orders than "7".
const OrderId = Schema.String.check(Schema.isPattern(/^[1-9]\d*$/u))

// FACT: the shop checks that an order belongs to this customer. The model may name any order.
export class Customer extends Context.Service<Customer, string | undefined>()("Customer") {}

const get = Effect.fn(function* (path: string) {
  const shop = yield* Shop
  return yield* shop.get(path, { customer: yield* Customer })
})

const Price = Tool.make("price", {
  description: "Returns the price of an order",
  parameters: Schema.Struct({ order: OrderId }),
  success: Schema.String,
  failure: ShopError,
  contract: Contract.readOnly,
  retry: 2,
  handler: ({ order }) => get(`/price/${order}`)
})

const Stock = Tool.make("stock", {
  description: "Says whether an order is in stock",
  parameters: Schema.Struct({ order: OrderId }),
  success: Schema.String,
  failure: ShopError,
  contract: Contract.readOnly,
  retry: 2,
  handler: ({ order }) => get(`/stock/${order}`)
})

export const Pay = Tool.make("pay", {
  description: "Pays an order with one of the customer's saved cards",
  parameters: Schema.Struct({ order: OrderId, card: Schema.String }),
  success: Schema.String,
  failure: ShopError,
  // FACT: an order is paid once, with whichever card, and no two customers share an order number.
  contract: Contract.once(["order"], {
    repeat: "keyed", // FACT: the bank gets the idempotency key, and charges once for each key.
    isAnswer: Contract.isPlainRefusal // FACT: the handler sends one request, so a 402 has charged nothing.
  }),
  handler: Effect.fn(function* (payment) {
    const shop = yield* Shop
    const { requestId } = yield* Attempt.current
    return yield* shop.post("/payments", payment, { customer: yield* Customer, "idempotency-key": requestId })
  }),
  // FACT: a receipt is the payment's result. Without one, this fails, and the payment stays in doubt.
  probe: ({ requestId }) => Effect.map(get(`/receipts/${requestId}`), Contract.found)
})

const Mail = Tool.make("mail", {
  description: "Mails the receipt of a paid order",
  parameters: Schema.Struct({ order: OrderId }),
  success: Schema.String,
  failure: ShopError,
  // FACT: an order gets one receipt, and the shop rejects the receipt of an unpaid order.
  contract: Contract.once(["order"], {
    isAnswer: Contract.isPlainRefusal,
    interruption: "never" // The mailer takes no key and has no status check, so Stop waits for its response.
  }),
  handler: Effect.fn(function* (receipt) {
    const shop = yield* Shop
    return yield* shop.post("/mails", receipt, { customer: yield* Customer })
  })
})

export const tools: Tool.List<Customer | Shop> = [Price, Stock, Pay, Mail]
