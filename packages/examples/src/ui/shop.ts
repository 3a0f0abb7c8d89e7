/**
 * The support chats of a shop. The model is a script that reacts to the last message, and the bank never answers about
 * order 1042.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Question, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import type { Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Order = Schema.Struct({ order: Schema.String })

const FindOrder = Tool.make("find_order", {
  contract: Contract.readOnly,
  parameters: Order,
  handler: ({ order }) => Effect.delay(Effect.succeed({ order, item: "Desk lamp", paid: 89 }), "40 millis")
})

const TrackParcel = Tool.make("track_parcel", {
  contract: Contract.readOnly,
  parameters: Order,
  handler: () => Effect.delay(Effect.succeed("Delivered on Monday, box damaged"), "120 millis")
})

const Refund = Tool.make("refund", {
  contract: Contract.irreversible,
  approval: "always",
  timeout: "300 millis",
  parameters: Schema.Struct({
    order: Schema.String,
    amount: Schema.Finite.check(Schema.isGreaterThan(0)).annotate({ description: "In euros" }),
    reason: Schema.Literals(["damaged", "late", "unwanted"]),
    notify: Schema.Boolean.annotate({ description: "Send the customer an e-mail" }),
    card: Schema.RedactedFromValue(Schema.String)
  }),
  handler: ({ amount, order }) => (order === "1042" ? Effect.never : Effect.succeed({ refunded: amount }))
})

const Reserve = Tool.make("reserve_item", {
  contract: Contract.compensable({ compensate: () => Effect.void }),
  parameters: Order,
  handler: () => Effect.succeed("reserved")
})

const BookCourier = Tool.make("book_courier", {
  contract: Contract.readOnly,
  failure: Schema.String,
  handler: () => Effect.fail("no courier is free this week")
})

const Exchange = Tool.composite("exchange", {
  tools: [Reserve, BookCourier],
  parameters: Order,
  failure: Schema.String,
  handler: (order) =>
    Fanout.atomic(Effect.andThen(Fanout.call(Reserve, order), Fanout.call(BookCourier, {}))).pipe(
      Effect.mapError(() => "the exchange could not be arranged")
    )
})

const PickUp = Tool.make("arrange_pickup", {
  contract: Contract.readOnly,
  parameters: Order,
  handler: () =>
    Question.ask({
      prompt: "On which day can the warehouse take this return?",
      schema: Schema.Struct({ day: Schema.Literals(["Monday", "Wednesday", "Friday"]), dock: Schema.Int })
    })
})

const Investigate = Agent.asTool("investigate", { tools: [FindOrder, TrackParcel] })

const script = ({ content }: Prompt.Prompt): ScriptedModel.Turn => {
  const said = content.findLast((message) => message.role === "user")!.content
  const text = said.flatMap((part) => (part.type === "text" ? [part.text] : [])).join(" ")
  const params = { order: /order (\S+?)[.,]?(?:\s|$)/.exec(text)?.[1] ?? "" }
  const last = content.at(-1)!
  const result = last.role === "tool" ? last.content.findLast((part) => part.type === "tool-result") : undefined
  const calls = (...names: ReadonlyArray<string>) => names.map((call) => ({ call, params }))
  const refund = { ...params, amount: 89, reason: "damaged", notify: true, card: "4242424242424242" }
  switch (result?.name) {
    case undefined:
      if (text.startsWith("Check")) return calls("find_order", "track_parcel")
      if (text.includes("exchange")) return calls("exchange")
      if (text.includes("pick up")) return calls("arrange_pickup")
      if (text.includes("again")) return [{ call: "refund", params: refund }]
      return {
        text: "Let me look into that.",
        calls: [{ call: "investigate", params: { task: `Check order ${params.order}` } }]
      }
    case "track_parcel":
      return "The order cost 89 euros, and the parcel arrived damaged."
    case "investigate":
      return {
        text: "The courier confirms the damage, so I will refund you.",
        calls: [{ call: "refund", params: refund }]
      }
    case "refund":
      return result.isFailure ? "I cannot confirm the refund. A colleague will check it." : "Your refund is on its way."
    case "exchange":
      return "No courier is free this week, so I have released the replacement."
    default:
      return "The pickup is arranged."
  }
}

/** Serves the chats in this file until the scope closes. */
export const openShop = (file: string) =>
  Chat.make({ host: Chat.local(SqliteLog.make(file)), tools: [Investigate, Refund, Exchange, PickUp] }).pipe(
    Effect.provide(ScriptedModel.layer(script))
  )
