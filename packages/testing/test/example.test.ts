/**
 * An example for users: a small service that composes Toolscope, tested with properties. It reserves a seat while it asks two vendors for a
 * price. It must return the seat however the vendors behave, and wherever the request is interrupted.
 *
 * The first version has a bug that tests of results do not find. `docs/testing.md` explains sweeps.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
import { Arbitraries, Laws, Ledger, Sweep, Zoo } from "@toolscope/testing"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Ref from "effect/Ref"

// ---- the service

class Seats extends Context.Service<
  Seats,
  { readonly free: Effect.Effect<number>; readonly hold: Effect.Effect<void>; readonly giveBack: Effect.Effect<void> }
>()("example/Seats") {
  static readonly layer = Layer.effect(
    Seats,
    Effect.map(Ref.make(10), (free) => ({
      free: Ref.get(free),
      hold: Ref.update(free, (n) => n - 1),
      giveBack: Ref.update(free, (n) => n + 1)
    }))
  )
}

type Quote = (seats: Seats["Service"], prices: Plan.Plan<unknown, unknown>) => Effect.Effect<unknown, unknown>

/** The bug: nobody owns the seat between `hold` and `ensuring`. */
const careless: Quote = (seats, prices) =>
  Effect.gen(function* () {
    yield* seats.hold
    return yield* Effect.ensuring(Fanout.run(prices, { drain: "50 millis" }), seats.giveBack)
  })

const careful: Quote = (seats, prices) =>
  Effect.acquireUseRelease(
    seats.hold,
    () => Fanout.run(prices, { drain: "50 millis" }),
    () => seats.giveBack
  )

// ---- its property

/** Each run has its own seats, journal and ledger. */
const setup = Effect.map(Layer.build(Seats.layer), (context) => ({
  seats: Context.get(context, Seats),
  journal: Journal.memory(),
  ledger: Ledger.memory()
}))

/** Interrupts the service at any step. Every seat must then be free, and all laws must hold. */
const everySeatIsFree = (quote: Quote, vendors: ReadonlyArray<Zoo.Behaviour>, options: Sweep.Options = {}) =>
  Sweep.everyStep(
    {
      setup,
      program: ({ journal, ledger, seats }) => {
        const prices = Plan.firstSuccess(vendors.map((behaviour) => Plan.call(Zoo.tools.reads, behaviour)))
        return quote(seats, prices).pipe(
          Effect.provideService(Journal.Current, journal),
          Effect.provideService(Ledger.Current, ledger)
        )
      },
      invariant: ({ journal, ledger, seats }) =>
        Effect.gen(function* () {
          assert.strictEqual(yield* seats.free, 10)
          if (journal.events.length > 0) Laws.expectLaws(journal.events, { ledger })
        })
    },
    options
  )

const vendor = Arbitraries.behavioursOf(Contract.readOnly)

describe("a quote", () => {
  it.effect("the careless version passes every test that lets it finish", () =>
    everySeatIsFree(careless, [{ after: 10, then: "answer" }, { then: "fail" }], { only: 0 })
  )

  it.effect.prop(
    "the careless version loses a seat if it is interrupted at a certain step, which can be replayed alone",
    { a: vendor, b: vendor },
    ({ a, b }) =>
      Effect.gen(function* () {
        const { reason } = yield* Effect.flip(everySeatIsFree(careless, [a, b]))
        assert(reason._tag === "InvariantFailed")
        const again = yield* Effect.flip(everySeatIsFree(careless, [a, b], { only: reason.moment.step }))
        assert.strictEqual(again.reason._tag, "InvariantFailed")
      }),
    { arbitrary: { runs: 10 } }
  )

  it.effect.prop(
    "the careful version returns every seat, whatever the vendors do and wherever it is interrupted",
    { a: vendor, b: vendor },
    ({ a, b }) => everySeatIsFree(careful, [a, b], { sample: 40 }),
    { arbitrary: { runs: 20 } }
  )

  it.effect("the careful version returns every seat even if the vendors ignore the interruption", () =>
    everySeatIsFree(careful, [
      { after: 20, then: "answer", deaf: true },
      { then: "never", deaf: true }
    ])
  )
})
