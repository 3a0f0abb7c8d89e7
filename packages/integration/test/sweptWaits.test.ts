/**
 * `everyFault` on jobs that wait for signals, sleeps and children. The books of the fake bank judge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Program } from "@toolscope/cluster"
import { Attempt, Contract, Fanout, Signal, Tool } from "@toolscope/core"
import { call, contract, jobSignal, tool } from "@toolscope/promise"
import { Sweep } from "@toolscope/testing"
import { everyFault } from "@toolscope/testing/promise"
import { Clock, Context, Effect, Exit, Layer, Option, Schema } from "effect"

/** The payee and the time of each payment, by its key. */
type Books = Map<string, { readonly to: string; readonly at: number }>

const Ledger = Context.Service<Books>("Ledger")
const setup = Effect.sync((): Books => new Map())
const listPayees = (books: Books): string => [...books.values()].map(({ to }) => to).join()

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ to: Schema.String }),
  success: Schema.Void,
  contract: Contract.make({ effect: "mutating", repeat: "keyed" }),
  handler: Effect.fnUntraced(function* ({ to }) {
    const [books, { idempotencyKey }] = [yield* Ledger, yield* Attempt.current]
    if (!books.has(idempotencyKey)) books.set(idempotencyKey, { to, at: yield* Clock.currentTimeMillis })
  })
})
const pay = (to: string) => Effect.orDie(Fanout.call(Pay, { to }))

const Shipped = Signal.make("shipped", Schema.String)
const makeProgram = (name: string) => Program.make(name, { input: Schema.String, success: Schema.String })
const Order = makeProgram("Order")
const Parcel = makeProgram("Parcel")

const payOnShipping = Effect.gen(function* () {
  const carrier = Option.getOrElse(yield* Effect.timeoutOption(Shipped.await, "3 days"), () => "refund")
  return yield* Effect.as(pay(carrier), carrier)
})

const startOrder =
  <R>(code: Effect.Effect<string, never, R>, childCode: Effect.Effect<string, never, Books> = payOnShipping) =>
  (books: Books) => ({
    program: Order,
    input: "7",
    layer: Layer.merge(
      Order.layer(() => code),
      Parcel.layer(() => childCode)
    ).pipe(Layer.provide(Layer.succeed(Ledger, books)))
  })

/** Each payment is made once, and only a signal that is late or lost leads to the refund. */
const paysOnce = (
  books: Books,
  exit: Exit.Exit<string, unknown>,
  { faults, isStopped, looseEnds }: Sweep.Aftermath
): void => {
  if (isStopped) return assert.include(["", "post"], listPayees(books))
  const payee = faults.some((fault) => /^(late arrival|loss) of signal/.test(fault)) ? "refund" : "post"
  assert.deepStrictEqual([listPayees(books), exit, looseEnds], [payee, Exit.succeed(payee), []])
}

const shipped = { signal: Shipped, value: "post" }
const quietly = { traces: false } as const

describe("a sweep with signals", () => {
  it.effect("sends each early, late, twice and never, and crashes a Program at every write", () =>
    Effect.map(
      Sweep.everyFault({ setup, start: startOrder(payOnShipping), signals: [shipped], invariant: paysOnce }, quietly),
      ({ summary }) => {
        for (const group of [/disturbed signals 4\b/, /crashes \d+/]) assert.match(summary, group)
      }
    )
  )

  it.effect("does so for the code of a job, also in pairs of faults", () =>
    Sweep.everyFault(
      {
        setup,
        start: (books) => Effect.provideService(payOnShipping, Ledger, books),
        signals: [shipped],
        // without a runner, nobody continues after a fault of the payment itself
        invariant: (books, exit, aftermath) =>
          aftermath.faults.some((fault) => fault.includes(" pay #"))
            ? books.size <= 1
            : paysOnce(books, exit, aftermath)
      },
      { ...quietly, faults: "all", depth: 2, sample: 60 }
    )
  )

  it.effect("counts a repeated signal once, and keeps the order of two", () =>
    Sweep.everyFault(
      {
        setup,
        start: startOrder(Effect.andThen(payOnShipping, Effect.andThen(payOnShipping, payOnShipping))),
        signals: [shipped, { ...shipped, value: "rail" }],
        invariant: (books) => listPayees(books) === "post,rail,refund"
      },
      { ...quietly, only: ["repeat of signal shipped #1", "repeat of signal shipped #2"] }
    )
  )

  const withoutTimeout = startOrder(Effect.tap(Shipped.await, pay))

  it.effect("finds a job that waits for ever if its signal is lost", () =>
    Effect.gen(function* () {
      const invariant = (books: Books) => listPayees(books) === "post"
      const error = yield* Effect.flip(
        Sweep.everyFault({ setup, start: withoutTimeout, signals: [shipped], invariant }, quietly)
      )
      assert.deepStrictEqual(error.only, ["loss of signal shipped #1"])
      assert.include(error.message, 'the job waits for the signal "shipped", which never comes')
    })
  )

  it.effect.each([
    [undefined, 'waits for the signal "shipped": pass signals: [{ signal, value }]'],
    [[{ signal: Shipped, value: 7 }], "Expected string"],
    [[Shipped as never], "signals must be a list of { signal, value, job }"]
  ] as const)("says what is wrong with the signals %j", ([signals, advice]) =>
    Effect.map(
      Effect.flip(
        Sweep.everyFault({ setup, start: withoutTimeout, ...(signals && { signals }), invariant: () => true }, quietly)
      ),
      ({ message }) => assert.include(message, advice)
    )
  )

  it("reaches a job of promises", async () => {
    const signal = jobSignal("shipped", Schema.toStandardSchemaV1(Schema.String))
    const results = new Set<unknown>()
    const look = tool({ name: "look", contract: contract.readOnly, execute: () => "seen" })
    await everyFault(
      {
        setup: () => undefined,
        start:
          () =>
          async ({ awaitSignal, run }) => {
            await run(call(look, {}))
            return awaitSignal(signal, { timeout: "3 days" })
          },
        signals: [{ signal, value: "post" }],
        invariant: (_, result) => void results.add(result.status === "fulfilled" ? result.value : result.reason)
      },
      { ...quietly, faults: "all" }
    )
    assert.deepStrictEqual([...results], ["post", undefined])
  })
})

describe("a swept Program", () => {
  it.effect("sleeps for thirty days, whatever the fault", () =>
    Sweep.everyFault(
      {
        setup,
        start: startOrder(
          pay("first").pipe(Effect.andThen(Effect.sleep("30 days")), Effect.andThen(pay("second")), Effect.as("done"))
        ),
        invariant: (books, exit: Exit.Exit<string, unknown>, { isStopped }) => {
          if (isStopped) return assert.include(["", "first", "first,second"], listPayees(books))
          assert.deepStrictEqual([listPayees(books), exit], ["first,second", Exit.succeed("done")])
          const [first, second] = [...books.values()]
          assert.closeTo((second!.at - first!.at) / 86_400_000, 30, 0.1)
        }
      },
      quietly
    )
  )

  const runChild = Effect.orDie(Parcel.run("parcel", "7"))

  it.effect("gets the result of a child that waits for a signal, whatever the fault", () =>
    Sweep.everyFault(
      { setup, start: startOrder(runChild), signals: [{ ...shipped, job: "parcel" }], invariant: paysOnce },
      quietly
    )
  )

  it.effect("stops a sleeping child at its timeout, whatever the fault", () =>
    Sweep.everyFault(
      {
        setup,
        start: startOrder(
          Effect.timeoutOption(runChild, "2 hours").pipe(
            Effect.andThen(pay("parent")),
            Effect.andThen(Effect.sleep("2 days")),
            Effect.as("done")
          ),
          Effect.sleep("1 day").pipe(Effect.andThen(pay("child")), Effect.as("paid"))
        ),
        invariant: (books, exit: Exit.Exit<string, unknown>, { isStopped }) =>
          isStopped
            ? assert.include(["", "parent"], listPayees(books))
            : assert.deepStrictEqual([listPayees(books), exit], ["parent", Exit.succeed("done")])
      },
      quietly
    )
  )

  it.effect("names the child whose signal the test has forgotten", () =>
    Effect.map(
      Effect.flip(
        Sweep.everyFault({ setup, start: startOrder(runChild, Shipped.await), invariant: () => true }, quietly)
      ),
      ({ message }) => assert.include(message, 'pass signals: [{ signal, value, job: "parcel" }]')
    )
  )
})

it.effect("a sweep runs all rounds of a loop with Program.again", () => {
  const payEach = (rest: string) =>
    rest === "" ? Effect.succeed("done") : Effect.as(pay(rest.charAt(0)), Program.again(rest.slice(1)))
  const start = (books: Books) => ({
    program: Order,
    input: "ab",
    layer: Layer.provide(Order.layer(payEach), Layer.succeed(Ledger, books))
  })
  const invariant = (books: Books, exit: Exit.Exit<string, unknown>, { isStopped }: Sweep.Aftermath): void =>
    isStopped
      ? assert.include(["", "a", "a,b"], listPayees(books))
      : assert.deepStrictEqual([listPayees(books), exit], ["a,b", Exit.succeed("done")])
  return Sweep.everyFault({ setup, start, invariant }, quietly)
})
