/**
 * The `Program` of an order: book, pay after an approval, and mail after a signal, in some orders by a child. Some orders end
 * a round with `Program.again` between these steps. It has no code for any fault.
 */
import { Attempt, Commit, Contract, Fanout, type Inbox, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program } from "../../../src/index.ts"
import { landsWithinMillis, type Service } from "./shop.ts"

const ways = ["keyed", "probed", "gated", "plain"] as const
type Way = (typeof ways)[number]

/** The number of an order decides how its job is written, and how people treat it. */
export const traitsOf = (order: number) => {
  const way = ways[order % ways.length] ?? "plain"
  const isAtomic = order % 3 > 0
  return {
    way,
    isAtomic,
    isDenied: isAtomic && order % 7 === 0,
    isLoop: order % 13 < 6,
    /** A plain write has neither a key nor a probe, and the probe of a gate supplies no receipt. */
    mayNeedPerson: way === "plain" || way === "gated",
    /** Nobody acts on the alerts of this order. */
    isNeglected: order % 5 === 0,
    /** The job that waits for the signal, and mails. */
    mailingJob: order % 8 < 4 ? String(order) : `${order}.notice`,
    /** The signal comes as the order does, or else this many milliseconds after the approval. */
    shipsAfterMillis: order % 11 < 4 ? undefined : (order % 11) * 1_000
  }
}

/** The input of a later round: the step with which it begins, and the receipt of the step before. */
const Progress = Schema.Struct({ order: Schema.Int, next: Schema.Literals(["pay", "mail"]), after: Schema.String })
const Input = Schema.Union([Schema.Int, Progress])

export const Checkout = Program.make("Checkout", { input: Input, success: Schema.String })

export const Shipped = Signal.make("shipped", Schema.Int)

const Notice = Program.make("Notice", {
  input: Schema.Struct({ order: Schema.Int, after: Schema.String }),
  success: Schema.String
})

/** The id of a child begins with the number of its order. */
export const orderOf = (session: string): number => Number.parseInt(session)

class ShopError extends Schema.TaggedError<ShopError>()("ShopError", {
  status: Schema.optional(Schema.Int),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

const send = (url: string, fields: Readonly<Record<string, string>>): Effect.Effect<string, ShopError> =>
  Effect.tryPromise({
    try: async (signal) => {
      const query = new URLSearchParams({ ...fields, sentAt: String(Date.now()) })
      const response = await fetch(`${url}?${query.toString()}`, { method: "POST", signal })
      const text = await response.text()
      if (!response.ok) throw new ShopError({ status: response.status, message: response.statusText })
      return text
    },
    catch: (cause) => (cause instanceof ShopError ? cause : new ShopError({ message: String(cause), cause }))
  })

const makeTool = (shop: string, service: Service, way: Way) => {
  const fields = {
    isAnswer: Contract.isPlainRefusal,
    landsWithin: landsWithinMillis,
    ...(way === "keyed" && ({ repeat: "keyed" } as const)),
    ...(way === "gated" && ({ commit: "marked" } as const))
  }
  const probe = ({ requestId }: Contract.Done) =>
    Effect.map(
      send(`${shop}/probe`, { service, requestId }),
      (receipt) => receipt !== "" && (way === "gated" || Contract.found(receipt))
    )
  const compensate = ({ requestId }: Contract.Done) => send(`${shop}/cancel`, { service, requestId })
  return Tool.make(`${service}_${way}`, {
    parameters: Schema.Struct({ order: Schema.Int, after: Schema.String }),
    success: Schema.String,
    failure: ShopError,
    contract: service === "mailer" ? Contract.request(fields) : Contract.once(["order"], fields),
    timeout: "3 seconds",
    handler: ({ after, order }) => {
      const write = (requestId: string) =>
        send(`${shop}/write`, { service, way, requestId, after, order: String(order) })
      return way === "gated"
        ? Commit.run((key) => write(Commit.requestIdOf(key)), { success: Schema.String })
        : Effect.flatMap(Attempt.current, ({ requestId }) => write(requestId))
    },
    ...((way === "probed" || way === "gated") && { probe }),
    ...(service === "hotel" && { compensate }),
    ...(service === "bank" && ({ approval: "always" } as const))
  })
}

export const makeCheckoutLayer = (shop: string, onPerson: (entry: Inbox.Entry) => Effect.Effect<unknown>) => {
  const makeTools = (way: Way) => ({
    book: makeTool(shop, "hotel", way),
    pay: makeTool(shop, "bank", way),
    mail: makeTool(shop, "mailer", way)
  })
  const tools = {
    keyed: makeTools("keyed"),
    probed: makeTools("probed"),
    gated: makeTools("gated"),
    plain: makeTools("plain")
  }
  const notify = Effect.fnUntraced(function* ({ after, order }: { readonly order: number; readonly after: string }) {
    const shippedOrder = yield* Shipped.await
    return yield* Fanout.call(tools[traitsOf(order).way].mail, { order: shippedOrder, after })
  }, Effect.orDie)
  const checkOut = Effect.fnUntraced(
    function* (input: typeof Input.Type) {
      const {
        after: receipt,
        next,
        order
      } = typeof input === "number" ? { order: input, next: "book", after: "" } : input
      const { isAtomic, isLoop, mailingJob, way } = traitsOf(order)
      const { pay } = tools[way]
      // a scope undoes a plain booking that is in doubt, instead of waiting for it
      const { book } = tools[way === "plain" && isAtomic ? "probed" : way]
      const booking = Fanout.call(book, { order, after: "" })
      const payFor = (after: string) => Fanout.call(pay, { order, after }, { final: isAtomic })
      const mail = (after: string) =>
        mailingJob === String(order) ? notify({ order, after }) : Notice.run(mailingJob, { order, after })
      const continueWith = (step: "pay" | "mail", after: string) => Program.again({ order, next: step, after })
      if (next === "mail") return yield* mail(receipt)
      // under `once`, this second booking gets the receipt of the past round
      if (next === "pay") return continueWith("mail", yield* Effect.flatMap(booking, payFor))
      if (isLoop && !isAtomic) return continueWith("pay", yield* booking)
      const bookAndPay = Effect.flatMap(booking, payFor)
      const after = yield* isAtomic ? Fanout.unwrap(Fanout.atomic(bookAndPay)) : bookAndPay
      return isLoop ? continueWith("mail", after) : yield* mail(after)
    },
    Effect.catch((error) => (Fanout.reasonOf(error)?._tag === "Denied" ? Effect.succeed("denied") : Effect.die(error)))
  )
  return Layer.merge(
    Checkout.layer(checkOut, { tools: Object.values(tools).map(({ book }) => book), inbox: { onPerson } }),
    Notice.layer(notify, { inbox: { onPerson } })
  )
}
