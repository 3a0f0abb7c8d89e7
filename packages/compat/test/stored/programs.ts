/**
 * The programs of the recorded sessions. They belong to the records: add programs, but change none.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Program } from "@toolscope/cluster"
import { Fanout, Plan, Session } from "@toolscope/core"
import { Encryption } from "@toolscope/durable"
import { call, contract, type Log, runSession, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { did, ledger, Mail, Pay, Room, Search } from "./tools.ts"

export const encryption = Encryption.make([new Uint8Array(32).fill(7)])

const search = (city: string) => ({ call: "search", params: { city } })

/** Uses every policy. */
export const plan = {
  toolscope: 1,
  drain: "1 second",
  plan: {
    all: [
      { id: "fee", call: "pay", params: { cents: 50 }, timeout: "1 minute" },
      {
        id: "hotels",
        quorum: 2,
        of: [
          { id: "a", ...search("Oslo") },
          { id: "b", ...search("Tromsø") },
          { id: "c", call: "silent" }
        ]
      },
      {
        id: "first",
        firstSuccess: [
          { id: "a", call: "soldOut" },
          { id: "b", ...search("Bergen") }
        ],
        stagger: "infinity"
      },
      {
        id: "undone",
        settled: {
          atomic: {
            all: [
              { id: "a", call: "hold" },
              { id: "b", call: "soldOut" }
            ]
          }
        }
      },
      { id: "late", advisory: { deadline: "1 minute", of: { call: "silent" } }, grace: "10 millis" }
    ]
  }
}

/** Recorded with its question answered, but the answer unread. */
export const trip = Effect.gen(function* () {
  const hotels = yield* Fanout.run(Plan.call(Search, { city: "Oslo" }))
  const hotel = yield* Session.step("choose", did("choose", hotels[1]!), { success: Schema.String })
  const { deposit, room } = yield* Fanout.run(
    Plan.all({ deposit: Plan.call(Pay, { cents: 100 }), room: Plan.call(Room) })
  )
  return `${hotel} ${room}: ${deposit}, ${yield* Fanout.run(Plan.call(Pay, { cents: 900 }))}`
})

/** Recorded after two messages, at the approval of `mail`. The last answer shows whether the conversation is whole. */
export const chat = Effect.provide(
  Agent.run({ chat: true, tools: [Search, Pay, Mail] }),
  ScriptedModel.layer(({ content }) => {
    const count = (role: string) => content.filter((message) => message.role === role).length
    const results = content.flatMap((message) =>
      message.role === "tool" ? message.content.map((part) => ("result" in part ? part.result : null)) : []
    )
    ledger.push(`turn ${count("assistant")}`)
    return [
      [{ id: "c1", ...search("Tromsø") }],
      "The Grand and the Plaza.",
      [
        { id: "c2", call: "pay", params: { cents: 500 } },
        { id: "c3", call: "mail", params: {} }
      ],
      `${count("user")} messages, ${JSON.stringify(results)}`
    ][count("assistant")]!
  })
)

const charge = tool({
  name: "charge",
  contract: contract.irreversible,
  execute: () => (ledger.push("charge"), "charged")
})
const ship = tool({
  name: "ship",
  contract: contract.irreversible,
  approval: "always",
  execute: () => (ledger.push("ship"), "shipped")
})

/** Recorded at the approval of `ship`. */
export const order = (log: Log) =>
  runSession(
    async ({ run, step }) => {
      const item = await step("item", () => (ledger.push("item"), "teapot"))
      return [item, (await run(call(charge))).value, (await run(call(ship))).value]
    },
    { id: "order", log, tools: [charge, ship] }
  )

export const Invoice = Program.make("Invoice", { input: Schema.Number, success: Schema.String })

/** Recorded while `between` ran, with the request to run it still stored. */
export const invoice = (between: Effect.Effect<void>) =>
  Invoice.layer((cents) =>
    Effect.gen(function* () {
      const first = yield* Fanout.run(Plan.call(Pay, { cents }))
      yield* between
      return `${first}, ${yield* Fanout.run(Plan.call(Pay, { cents: 2 * cents }))}`
    }).pipe(Effect.orDie)
  )
