/**
 * An instance of a shop whose jobs pay with Stripe's own client, under an idempotency key. Its API key is its process id.
 */
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import Stripe from "stripe"
import { serve } from "../../../durable/test/chaos/instances.ts"
import type { Settings } from "./instance.ts"

const { bankPort: port, database, hasOnce } = JSON.parse(process.argv[2]!) as Settings
const local = { host: "127.0.0.1", port, protocol: "http", telemetry: false, maxNetworkRetries: 0 } as const
const stripe = new Stripe(String(process.pid), local)
const keyed = { repeat: "keyed", isAnswer: Contract.isPlainRefusal } as const

const Pay = Tool.fromPromise("pay", {
  parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^[\w .:/-]+$/)) }),
  success: Schema.String,
  contract: hasOnce
    ? Contract.once(["order"], keyed)
    : Contract.make({ effect: "destructive", identity: ["order"], ...keyed }),
  execute: async ({ order }, { requestId }) => {
    const intent = { amount: 500, currency: "eur", description: order }
    return (await stripe.paymentIntents.create(intent, { idempotencyKey: requestId })).id
  }
})

const log = await Effect.runPromise(Scope.provide(PostgresLog.make(database), Scope.makeUnsafe()))
serve((order: string) =>
  Fanout.call(Pay, { order }).pipe(
    Session.resumable(crypto.randomUUID(), { owner: "ada" }),
    Effect.provideService(Log.Current, log),
    Effect.runPromise
  )
)
