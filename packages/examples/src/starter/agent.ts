/**
 * The agent, as a service that stores its chats in a log. The server and the tests both build it from here.
 */
import { Chat } from "@toolscope/agent"
import type { Inbox } from "@toolscope/core"
import { Effect, Layer } from "effect"
import { Shop } from "./shop.ts"
import { Customer, tools } from "./tools.ts"

export const agentOn = <E, R>(log: Effect.Effect<Chat.Store, E, R>) =>
  Effect.gen(function* () {
    const shop = yield* Shop
    // FACT: a person reads these alerts. A write whose outcome is unknown stays blocked until they settle it.
    const onPerson = ({ id, params, tool }: Inbox.Entry) => shop.post("/alerts", { id, tool, params })

    return Chat.layer({
      host: Chat.local(log),
      instructions: "Look up the order's price and stock. Then pay it, and once it is paid, mail the receipt.",
      tools,
      maxEqualTurns: 3, // ends the answer of a model that is stuck
      services: ({ owner }) => Layer.succeed(Customer, owner),
      // Each user may spend this much a day, in all chats and instances. The date in the id starts the next day at zero.
      quota: ({ owner }) => ({ id: `${owner}/${new Date().toISOString().slice(0, 10)}`, costs: { tokens: 1_000_000 } }),
      fanout: { drain: "30 seconds" }, // how long Stop waits for a running mail
      // The worker asks the probe about a write whose outcome is unknown. After `probeFor`, it calls a person.
      inbox: { probeFor: "30 seconds", onPerson }
    })
  }).pipe(Layer.unwrap)
