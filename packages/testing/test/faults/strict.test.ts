/**
 * The default faults of a sweep include the events of a route.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Inbox, Session, Tool } from "@toolscope/core"
import { call, type SessionContext, tool } from "@toolscope/promise"
import { Sweep } from "@toolscope/testing"
import { everyFault } from "@toolscope/testing/promise"
import { Effect, Layer, Schema } from "effect"

const strict = { traces: false } as const
const send = <A>(act: () => A) => Effect.orDie(Sweep.request(Effect.sync(act), () => new Error("reset")))
const asRoute = <A, E>(program: Effect.Effect<A, E>, options: { owner?: string } = {}) =>
  Effect.suspend(() => Session.run(program, { id: crypto.randomUUID(), ...options }))

describe("a route", () => {
  const sweep = (contract: Contract.Contract, options: Sweep.FaultOptions, order = Schema.String, party = {}) =>
    Sweep.everyFault(
      {
        setup: Effect.sync(() => ({ paid: 0 })),
        start: (bank) => {
          const Pay = Tool.make("pay", {
            parameters: Schema.Struct({ order }),
            contract,
            handler: () => send(() => ++bank.paid)
          })
          return { reply: asRoute(Fanout.call(Pay, { order: "7" }), party) }
        },
        invariant: ({ paid }) => paid <= 1
      },
      { ...strict, ...options }
    )

  it.effect.each(["repeat of the request #1", "double click on the request #1"])(
    "without once fails at the %s",
    (fault) =>
      Effect.map(Effect.flip(sweep(Contract.request(), { only: [fault] })), ({ message }) =>
        assert.match(message, /check: .*Contract.once.*\nrepeat this run: \{ only/)
      )
  )

  it.effect("with once passes, and gets a note for each missing fact", () =>
    Effect.gen(function* () {
      assert.match(
        (yield* sweep(Contract.once(["order"]), {})).summary,
        /repeated requests 2.*'#7'.*pattern.*isAnswer.*owner/
      )
      const whole = Contract.once(["order"], { isAnswer: Contract.isPlainRefusal })
      const order = Schema.String.check(Schema.isPattern(/^[1-9]\d*$/))
      assert.notInclude((yield* sweep(whole, {}, order, { owner: "ada" })).summary, "check:")
    })
  )

  it.effect('gets none of this from "all", whose summary says so', () =>
    Effect.map(sweep(Contract.once(["order"]), { faults: "all" }), ({ summary }) => {
      assert.include(summary, "no request was sent again after a success")
      assert.notMatch(summary, /repeated requests|late arrivals|check:/)
    })
  )
})

it.effect("a request arrives after its timeout, unless the write is local", () =>
  Effect.gen(function* () {
    const sweep = (write: typeof send) =>
      Sweep.everyFault(
        {
          setup: Effect.sync(() => ({ hasGivenUp: false, isLate: false })),
          start: (bank) => {
            const Pay = Tool.make("pay", {
              contract: Contract.request(),
              handler: () => write(() => (bank.isLate = bank.hasGivenUp))
            })
            return Effect.catch(Fanout.call(Pay, {}), () => Effect.sync(() => (bank.hasGivenUp = true)))
          },
          invariant: ({ isLate }) => !isLate
        },
        strict
      )
    assert.deepStrictEqual((yield* Effect.flip(sweep(send))).only, ["late arrival of pay #1"])
    assert.include(
      (yield* sweep(Effect.sync)).summary,
      "no request was sent again under a new id, which may repeat pay"
    )
  })
)

it.effect("an unfinished job is a loose end, until the application's worker ends it", () =>
  Effect.gen(function* () {
    const sweep = (hasWorker: boolean, options: Sweep.FaultOptions = {}) =>
      Sweep.everyFault(
        {
          setup: Effect.sync(() => new Set<string>()),
          start: (rooms, log) => {
            const Book = Tool.make("book", {
              contract: Contract.make({ effect: "additive" }),
              handler: () => Effect.map(Attempt.current, ({ requestId }) => rooms.add(requestId).size),
              compensate: ({ requestId }) => Effect.sync(() => rooms.delete(requestId))
            })
            const work = Inbox.work(log, [Book], {
              review: true,
              waitFor: "1 minute",
              onPerson: ({ id }) => Inbox.close(log, id, "notHappened")
            })
            const layer = hasWorker ? Layer.effectDiscard(Effect.forkScoped(work)) : Layer.empty
            return {
              reply: asRoute(Fanout.atomic(Effect.andThen(Fanout.call(Book, {}), Effect.sleep(10)))),
              tools: [Book],
              layer
            }
          },
          invariant: (_, __, { looseEnds }) => looseEnds.every(({ review }) => review !== "unfinished")
        },
        { ...strict, ...options }
      )
    const { message, only } = yield* Effect.flip(sweep(false))
    assert.include(message, "no worker has ended it")
    yield* sweep(true, { only })
    yield* sweep(false, { faults: "all", only })
  })
)

it.each([4, 5, 6])("an async probe leaves no rejection unhandled after a crash at write %i", async (write) => {
  const { faults } = await Sweep.everyFault(
    {
      setup: Effect.void,
      start: () => {
        const Pay = Tool.fromPromise("pay", {
          contract: Contract.once(() => "7", { repeat: "keyed" }),
          execute: async () => 1,
          probe: async () => Promise.reject(new Error("not there yet"))
        })
        const Book = Tool.make("book", {
          contract: Contract.once(() => "7"),
          handler: () => Effect.void,
          compensate: () => Effect.void
        })
        return {
          program: Fanout.atomic(Effect.andThen(Fanout.call(Book, {}), Fanout.call(Pay, {}, { final: true }))),
          tools: [Book, Pay]
        }
      },
      invariant: () => true
    },
    { ...strict, only: [`crash after log write #${write}`] }
  ).pipe(Effect.runPromise)
  // Vitest fails the run at an unhandled rejection
  assert.strictEqual(faults, 1)
})

it("the entry for promises sweeps a route", async () => {
  const sweep = (facts: object) =>
    everyFault(
      {
        setup: () => ({ paid: 0 }),
        start: (bank) => {
          const pay = tool({
            name: "pay",
            contract: { effect: "destructive", ...facts },
            execute: async () => ++bank.paid
          })
          return { reply: ({ run }: SessionContext) => run(call(pay)), tools: [pay], owner: "ada" }
        },
        invariant: ({ paid }) => paid <= 1
      },
      strict
    )
  await expect(sweep({})).rejects.toMatchObject({ only: ["repeat of the request #1"] })
  const { summary } = await sweep({ identity: () => "7", once: true })
  assert.match(summary, /repeated requests 2, crashes/)
  assert.notInclude(summary, "owner")
})

it.effect("a probe that says no at once pays only once for a late arrival", () =>
  Sweep.everyFault(
    {
      setup: Effect.sync(() => ({ charges: 0 })),
      start: (bank) => {
        const Pay = Tool.make("pay", {
          contract: Contract.request(),
          handler: () => send(() => ++bank.charges),
          probe: () => Effect.sync(() => bank.charges > 0)
        })
        // pays again only if the report rules the first payment out
        return Effect.catchTag(Fanout.call(Pay, {}), "FanoutError", ({ report }) =>
          report.calls[0]!.effects.length === 0 ? Effect.ignore(Fanout.call(Pay, {})) : Effect.void
        )
      },
      invariant: (bank) => bank.charges <= 1
    },
    strict
  ).pipe(Effect.map(({ summary }) => assert.include(summary, "late arrivals")))
)

it.effect("a plain sweep of a program without a model says which writes a second request would repeat", () =>
  Effect.gen(function* () {
    const summaryOf = (contract: Contract.Contract) => {
      const Ticket = Tool.make("ticket", { contract, handler: () => Effect.void })
      const sweep = Sweep.everyFault({ setup: Effect.void, start: () => Fanout.call(Ticket), invariant: () => true })
      return Effect.map(sweep, ({ summary }) => summary)
    }
    assert.include(yield* summaryOf(Contract.irreversible), "under a new id, which may repeat ticket")
    assert.notInclude(yield* summaryOf(Contract.idempotent), "which may repeat")
  })
)
