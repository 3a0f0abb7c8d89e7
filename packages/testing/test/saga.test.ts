import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect, Schema } from "effect"

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

for (const card of ["good", "declined"])
  for (const place of ["a program", "a tool made of tools"])
    for (const commit of ["atStart", "marked"] as const)
      it.live(`book and pay (commit: ${commit}) with a ${card} card in ${place} survives every fault`, () =>
        Sweep.everyFault(
          {
            setup: Effect.sync(() => ({ isBooked: false, payments: 0 })),
            start: (shop) => {
              const Book = Tool.make("book", {
                contract: Contract.compensable({ compensate: () => Effect.sync(() => (shop.isBooked = false)) }),
                handler: () => Effect.sync(() => (shop.isBooked = true))
              })
              const charge: Effect.Effect<number, Declined> =
                card === "good" ? Effect.sync(() => ++shop.payments) : Effect.fail(new Declined())
              const Pay = Tool.make("pay", {
                failure: Declined,
                contract: Contract.make({ effect: "destructive", commit, failure: { Declined: "nothing" } }),
                handler: () => (commit === "marked" ? Commit.run(() => charge) : charge)
              })
              const saga = Fanout.atomic(Effect.andThen(Fanout.call(Book), Fanout.call(Pay, {}, { final: true })))
              const Checkout = Tool.composite("checkout", {
                tools: [Book, Pay],
                failure: Declined,
                handler: () => saga
              })
              const program: Effect.Effect<unknown, unknown> = place === "a program" ? saga : Fanout.call(Checkout)
              return { program, tools: [Book, Pay, Checkout] }
            },
            invariant: ({ isBooked, payments }, _, { looseEnds }) =>
              payments > 0
                ? payments === 1 && isBooked
                : !isBooked || looseEnds.some(({ keeps, tool }) => (keeps?.[0]?.tool ?? tool) === "book")
          },
          { faults: "all", depth: process.env["TOOLSCOPE_THOROUGH"] === "1" ? 2 : 1, traces: false }
        ).pipe(Effect.map(({ summary }) => assert.include(summary, "crash")))
      )
