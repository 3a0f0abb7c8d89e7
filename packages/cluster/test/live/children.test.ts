/** A job waits with the Programs that it runs, and stops those that it gives up. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Plan, Session, Signal, Tool } from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program, ProgramError, Runner } from "../../src/index.ts"
import { approve, awaitStatus, makeAlerts, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const Card = Program.make("Card", { input: Schema.String, success: Schema.String, failure: Schema.Literal("declined") })
const Order = Program.make("Order", { input: Schema.String, success: Schema.String })
const Cancelled = Signal.make("cancelled", Schema.String)
const runnersLog = Effect.map(Effect.service(Runner.Runner), ({ log }) => log)

const tagOf = (error: "declined" | ProgramError.ProgramError): string =>
  error === "declined" ? error : error.reason._tag

/** The input says how the card behaves. The order returns the card's result, or the tag of its error. */
const makeShop = (
  order: (input: string, id: string) => Effect.Effect<string, never, Runner.Runner> = (input, id) => pay(input, id)
) => {
  const charges: Array<string> = []
  const state = { isBroken: true, executions: 0 }
  const { alerts, onPerson } = makeAlerts()
  const Charge = Tool.make("charge", {
    parameters: Schema.Struct({ input: Schema.String }),
    contract: Contract.request(),
    approval: ({ input }) => input === "ask",
    handler: ({ input }) => Effect.sync(() => void charges.push(input))
  })
  const card = Effect.fnUntraced(function* (input: string) {
    if (input === "decline") return yield* Effect.fail("declined" as const)
    if (input === "die" && state.isBroken) return yield* Effect.die("a bug")
    yield* Effect.orDie(Fanout.call(Charge, { input }))
    return "receipt"
  })
  const countedOrder: typeof order = (input, id) => (state.executions++, order(input, id))
  const live = Layer.merge(
    Card.layer(card, { inbox: { onPerson } }),
    Order.layer(countedOrder, { inbox: { onPerson } })
  )
  return { alerts, charges, live, state }
}

const pay = (input: string, id: string) =>
  Effect.catch(Card.run(`${id}/card`, input), (error) => Effect.succeed(tagOf(error)))

const awaitLink = Effect.andThen(Order.start("order", "ask"), awaitStatus(Order, "order", "AwaitsChildren"))

const awaitQuestionOfCard = awaitStatus(Card, "order/card", "AwaitsAnswer")

const assertCardIsStopped = Effect.fnUntraced(function* (charges: ReadonlyArray<string>) {
  yield* Effect.ignore(approve("order/card"))
  assert.nestedPropertyVal(yield* awaitStatus(Card, "order/card", "Failed"), "error.reason._tag", "Stopped")
  assert.deepStrictEqual(charges, [])
})

describe.concurrent("a parent", () => {
  it.live("gets the result or the error of a quick child in one run", () => {
    const { live, state } = makeShop()
    return Effect.gen(function* () {
      assert.deepStrictEqual([yield* Order.run("a", "pay"), yield* Order.run("b", "decline")], ["receipt", "declined"])
      assert.strictEqual(state.executions, 2)
    }).pipe(onRunner(live))
  })

  type Payment = Effect.Effect<string, never, Runner.Runner>
  const inComposite = (handler: Payment, options = {}): Payment =>
    Effect.orDie(
      Fanout.call(Tool.composite("pay", { success: Schema.String, tools: [], handler: () => handler }), {}, options)
    )
  const inStep = (code: Payment): Payment => Effect.orDie(Session.step("pay", code, { success: Schema.String }))
  const places: Record<string, (payment: Payment) => Payment> = {
    "an atomic scope": (payment) => payment,
    "a step of an atomic scope": inStep,
    "a composite tool of an atomic scope": inComposite,
    "a step of such a tool": (payment) => inComposite(inStep(payment))
  }

  for (const method of ["run", "start"] as const)
    for (const [place, wrap] of Object.entries(places))
      it.live(`cannot ${method} a job in ${place}, which could not undo it`, () => {
        const { charges, live } = makeShop((input, id) =>
          Effect.orDie(
            Fanout.atomic(
              wrap(
                Effect.orDie(
                  Effect.as(Card[method](`${id}/card`, input) as Effect.Effect<unknown, unknown, Runner.Runner>, "paid")
                )
              )
            )
          )
        )
        return Effect.gen(function* () {
          assert.match(String(yield* Effect.exit(Order.run("order", "pay"))), /"Card" cannot be undone/)
          assert.deepStrictEqual([charges, yield* Card.status("order/card")], [[], undefined])
        }).pipe(onRunner(live))
      })

  it.live("runs a child in the final call of an atomic scope, and in a step after that scope", () => {
    const { charges, live } = makeShop((input, id) =>
      Effect.andThen(
        Effect.orDie(Fanout.atomic(inComposite(pay(input, id), { final: true }))),
        inStep(pay(input, `${id}/after`))
      )
    )
    return Effect.gen(function* () {
      assert.strictEqual(yield* Order.run("order", "pay"), "receipt")
      assert.lengthOf(charges, 2)
    }).pipe(onRunner(live))
  })

  it.live("waits in an atomic scope for a child whose call has a contract", () => {
    const { live } = makeShop((input, id) =>
      Fanout.atomic(Fanout.run(Plan.effect(pay(input, id), Contract.readOnly))).pipe(Effect.orDie)
    )
    return Effect.gen(function* () {
      yield* Effect.andThen(awaitLink, approve("order/card"))
      assert.strictEqual(yield* Order.runToEnd("order", "ask"), "receipt")
    }).pipe(onRunner(live))
  })

  it.live("names the child for which it waits, and continues after a restart", () =>
    Effect.gen(function* () {
      const { alerts, charges, live } = makeShop()
      const file = yield* newFile
      yield* Effect.gen(function* () {
        const { reason } = yield* Effect.flip(Order.run("order", "ask"))
        assert.deepInclude(reason, { _tag: "Suspended", questions: [], children: ["order/card"] })
        assert.deepNestedInclude(yield* Order.status("order"), {
          _tag: "AwaitsChildren",
          "children[0].id": "order/card",
          "children[0].program": "Card",
          "children[0]._tag": "AwaitsAnswer"
        })
      }).pipe(onRunner(live, file))
      const result = yield* Effect.andThen(approve("order/card"), Order.runToEnd("order", "ask")).pipe(
        onRunner(live, file)
      )
      assert.deepStrictEqual([result, charges, alerts], ["receipt", ["ask"], []])
    })
  )

  it.live("waits while an operator mends its child, and alerts nobody itself", () => {
    const { alerts, live, state } = makeShop()
    return Effect.gen(function* () {
      yield* Order.start("order", "die")
      yield* until(() => alerts.length > 0)
      assert.nestedPropertyVal(
        yield* awaitStatus(Order, "order", "AwaitsChildren"),
        "children[0]._tag",
        "AwaitsOperator"
      )
      state.isBroken = false
      yield* Inbox.retry(yield* runnersLog, alerts[0]!.id)
      assert.deepStrictEqual(
        [yield* Order.runToEnd("order", "die"), alerts.map(({ session }) => session)],
        ["receipt", ["order/card"]]
      )
    }).pipe(onRunner(live))
  })

  it.live("learns that its child was stopped, deleted or given up", () => {
    const { alerts, live } = makeShop()
    return Effect.gen(function* () {
      const log = yield* runnersLog
      const inputs = { stopped: "ask", deleted: "ask", givenUp: "die" }
      for (const [id, input] of Object.entries(inputs)) yield* Effect.flip(Order.run(id, input))
      yield* Card.stop("stopped/card")
      yield* log.remove("deleted/card")
      yield* until(() => alerts.length > 0)
      yield* Inbox.close(log, alerts[0]!.id, "kept")
      const results = yield* Effect.forEach(Object.keys(inputs), (id) => awaitStatus(Order, id, "Succeeded"))
      assert.deepStrictEqual(
        results.map((status) => Object(status).value),
        ["Stopped", "Deleted", "Stopped"]
      )
    }).pipe(onRunner(live))
  })

  it.live("keeps the result of a child that was deleted after its end", () =>
    Effect.gen(function* () {
      const { charges, live } = makeShop((input, id) => Effect.tap(pay(input, id), () => Cancelled.await))
      const result = yield* Effect.gen(function* () {
        const log = yield* runnersLog
        yield* Effect.flip(Order.run("order", "pay"))
        yield* log.remove("order/card")
        yield* Cancelled.send(log, "order", "", { id: "1" })
        return [yield* Order.runToEnd("order", "pay"), yield* Card.status("order/card")]
      }).pipe(onRunner(live))
      assert.deepStrictEqual([result, charges], [["receipt", undefined], ["pay"]])
    })
  )

  it.live("is refused a child with another input, and does not stop that job", () => {
    const { live } = makeShop()
    return Effect.gen(function* () {
      yield* Effect.flip(Card.run("order/card", "ask"))
      assert.strictEqual(yield* Order.run("order", "pay"), "Diverged")
      assert.propertyVal(yield* Card.status("order/card"), "_tag", "AwaitsAnswer")
    }).pipe(onRunner(live))
  })

  it.live("is refused a child that waits for it", () => {
    const { live } = makeShop((_, id) =>
      Effect.catch(Order.run({ a: "b", b: "c" }[id] ?? "a", ""), (error) => Effect.succeed(error.message))
    )
    return Effect.gen(function* () {
      yield* Order.start("a", "")
      assert.match(Object(yield* awaitStatus(Order, "a", "Succeeded")).value, /would wait for each other/)
    }).pipe(onRunner(live))
  })

  it.live("that has died beside its child learns of the child's stop, once it is mended", () => {
    const { alerts, charges, live, state } = makeShop((input, id) => {
      const bug = Effect.andThen(Cancelled.await, () => (state.isBroken ? Effect.die("a bug") : Effect.void))
      const payBoth = Effect.all([pay(input, id), pay(input, "other"), bug], { concurrency: 3 })
      return Effect.map(payBoth, ([first, second]): string => `${first} ${second}`)
    })
    return Effect.gen(function* () {
      const log = yield* runnersLog
      yield* Effect.flip(Order.run("order", "ask"))
      yield* Cancelled.send(log, "order", "", { id: "1" })
      yield* until(() => alerts.length > 0)
      state.isBroken = false
      yield* Inbox.retry(log, alerts[0]!.id)
      assert.strictEqual(yield* Order.runToEnd("order", "ask"), "Stopped Stopped")
      yield* assertCardIsStopped(charges)
    }).pipe(onRunner(live))
  })

  it.live("waits inside a composite tool, and inside a nested job", () => {
    const { charges, live } = makeShop((input, id) =>
      Effect.gen(function* () {
        const runner = yield* Effect.context<Runner.Runner>()
        const handler = () => Effect.provideContext(pay(input, id), runner)
        const first = yield* Fanout.call(Tool.composite("pay", { success: Schema.String, tools: [], handler }))
        return first + (yield* Session.run(pay(input, "inner"), { id: "inner", log: yield* runnersLog }))
      }).pipe(Effect.orDie)
    )
    return Effect.gen(function* () {
      yield* Effect.andThen(awaitLink, approve("order/card"))
      yield* Effect.andThen(awaitStatus(Card, "inner/card", "AwaitsAnswer"), Effect.sleep(500))
      yield* approve("inner/card")
      assert.propertyVal(yield* awaitStatus(Order, "order", "Succeeded"), "value", "receiptreceipt")
      assert.lengthOf(charges, 2)
    }).pipe(onRunner(live))
  })

  it.live("that is no Program is suspended too, and replays", () => {
    const { live } = makeShop()
    return Effect.gen(function* () {
      const request = Session.run(pay("ask", "request"), { id: "request", log: yield* runnersLog })
      assert.deepInclude(yield* Effect.flip(request), { _tag: "Suspended", children: ["request/card"] })
      yield* Effect.andThen(approve("request/card"), awaitStatus(Card, "request/card", "Succeeded"))
      assert.strictEqual(yield* Effect.eventually(Effect.delay(request, 50)), "receipt")
    }).pipe(onRunner(live))
  })
})

describe.concurrent("a child is stopped", () => {
  it.live("with its parent, before a yes can reach it", () => {
    const { charges, live } = makeShop()
    return Effect.gen(function* () {
      yield* awaitLink
      assert.isTrue(yield* Session.stop(yield* runnersLog, "order"))
      yield* assertCardIsStopped(charges)
      assert.nestedPropertyVal(yield* awaitStatus(Order, "order", "Failed"), "error.reason._tag", "Stopped")
    }).pipe(onRunner(live))
  })

  it.live("by a timeout, even one that ends before its request is stored", () => {
    const { charges, live } = makeShop((input, id) =>
      Effect.timeoutOrElse(pay("ask", id), { duration: Number(input), orElse: () => Effect.succeed("invoice") })
    )
    return Effect.gen(function* () {
      for (const millis of [1, 5, 20, 1_500]) {
        assert.strictEqual(yield* Order.runToEnd("order", `${millis}`), "invoice")
        yield* assertCardIsStopped(charges)
        yield* Effect.forEach(["order", "order/card"], (yield* runnersLog).remove)
      }
    }).pipe(onRunner(live))
  })

  it.live.each(["parent", "grandparent"])(
    "by the timeout of its %s, if a later yes has come during the same downtime",
    (who) =>
      Effect.gen(function* () {
        const file = yield* newFile
        const card = who === "parent" ? "order/card" : "middle/card"
        const { charges, live } = makeShop((input, id) =>
          id === "middle"
            ? pay(input, id)
            : Effect.timeoutOrElse(who === "parent" ? pay(input, id) : Effect.orDie(Order.run("middle", input)), {
                duration: "10 seconds",
                orElse: () => Effect.succeed("invoice")
              })
        )
        yield* onRunner(live, file)(awaitLink)
        yield* Effect.andThen(Effect.sleep("10 seconds"), onRunner(Layer.empty, file)(approve(card)))
        yield* Effect.gen(function* () {
          assert.strictEqual(yield* Order.runToEnd("order", "ask"), "invoice")
          yield* Effect.ignore(Card.runToEnd(card, "ask"))
          assert.deepStrictEqual(charges, [])
        }).pipe(onRunner(live, file))
      }),
    60_000
  )

  it.live.each(["has stored its wait", "was cut off while it was busy"])(
    "by a slow parent that %s, if a later yes has come during the same downtime",
    (state) =>
      Effect.gen(function* () {
        const file = yield* newFile
        let isBusy = state !== "has stored its wait"
        const think = Session.busy(Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 3_000))))
        const giveUp = Effect.sleep("20 seconds").pipe(Effect.andThen(think), Effect.as("invoice"))
        const otherWork = Effect.suspend(() => (isBusy ? Session.busy(Effect.never) : Effect.never))
        const { charges, live } = makeShop((input, id) => Effect.raceAll([pay(input, id), giveUp, otherWork]))
        yield* onRunner(live, file)(Effect.all([awaitLink, awaitQuestionOfCard, Effect.sleep("1 second")]))
        isBusy = false
        yield* Effect.andThen(Effect.sleep("20 seconds"), onRunner(Layer.empty, file)(approve("order/card")))
        yield* Effect.gen(function* () {
          yield* awaitStatus(Order, "order", "Succeeded")
          assert.deepStrictEqual(charges, [])
          yield* assertCardIsStopped(charges)
        }).pipe(onRunner(live, file))
      }),
    120_000
  )

  it.live(
    "by an overdue parent that a bad deploy holds up for more than two leases",
    () => {
      let isChanged = false
      const { charges, live } = makeShop((input, id) =>
        isChanged
          ? Cancelled.await
          : Effect.timeoutOrElse(pay(input, id), { duration: "10 seconds", orElse: () => Effect.succeed("invoice") })
      )
      const withShortLease = Layer.effect(
        Runner.Runner,
        Effect.map(Effect.service(Runner.Runner), (runner) => ({ ...runner, lease: Duration.seconds(1) }))
      )
      return Effect.gen(function* () {
        yield* Effect.andThen(awaitLink, awaitQuestionOfCard)
        isChanged = true
        yield* awaitStatus(Order, "order", "AwaitsOperator")
        yield* Effect.andThen(approve("order/card"), Effect.sleep("8 seconds"))
        assert.deepStrictEqual(charges, [])
        isChanged = false
        assert.strictEqual(yield* Order.runToEnd("order", "ask"), "invoice")
        yield* assertCardIsStopped(charges)
      }).pipe(onRunner(Layer.provide(live, withShortLease)))
    },
    120_000
  )

  it.live("by a timeout inside a composite tool", () => {
    const { charges, live } = makeShop((input, id) =>
      Effect.flatMap(Effect.context<Runner.Runner>(), (runner) => {
        const limited = Effect.timeoutOrElse(pay(input, id), { duration: 3_000, orElse: () => Effect.succeed("late") })
        const handler = () => Effect.provideContext(limited, runner)
        return Effect.orDie(Fanout.call(Tool.composite("pay", { success: Schema.String, tools: [], handler })))
      })
    )
    return Effect.gen(function* () {
      assert.strictEqual(yield* Order.runToEnd("order", "ask"), "late")
      yield* assertCardIsStopped(charges)
    }).pipe(onRunner(live))
  })

  it.live("if a person gives its parent up", () => {
    let isChanged = false
    const { alerts, charges, live } = makeShop((input, id) => (isChanged ? Cancelled.await : pay(input, id)))
    return Effect.gen(function* () {
      yield* Effect.flip(Order.run("order", "ask"))
      isChanged = true
      yield* Effect.flip(Order.run("order", "ask"))
      yield* until(() => alerts.length > 0)
      const log = yield* runnersLog
      // a closing is refused while the runner has the job open
      const close = Effect.suspend(() => Inbox.close(log, alerts.at(-1)!.id, "kept"))
      yield* Effect.eventually(Effect.delay(close, 100))
      yield* assertCardIsStopped(charges)
    }).pipe(onRunner(live))
  })

  it.live("by a lost race, once", () => {
    const { charges, live } = makeShop((input, id) =>
      Effect.tap(Effect.race(pay(input, id), Cancelled.await), () => Cancelled.await)
    )
    return Effect.gen(function* () {
      const log = yield* runnersLog
      assert.deepInclude(yield* awaitLink, { signals: ["cancelled"] })
      yield* Cancelled.send(log, "order", "cancelled", { id: "1" })
      yield* awaitStatus(Order, "order", "AwaitsSignal")
      yield* assertCardIsStopped(charges)
      // the replay must not stop the next job with that id
      yield* Effect.andThen(log.remove("order/card"), Effect.flip(Card.run("order/card", "ask")))
      yield* Cancelled.send(log, "order", "", { id: "2" })
      assert.strictEqual(yield* Order.runToEnd("order", "ask"), "cancelled")
      assert.propertyVal(yield* Card.status("order/card"), "_tag", "AwaitsAnswer")
    }).pipe(onRunner(live))
  })

  it.live("but not if it was only started, and a replay does not start it again", () => {
    const { live } = makeShop((input, id) =>
      Effect.andThen(Effect.orDie(Card.start(`${id}/card`, input)), Cancelled.await)
    )
    return Effect.gen(function* () {
      for (const id of ["order", "other"]) yield* Effect.flip(Order.run(id, "ask"))
      yield* poll(Effect.forEach(["order/card", "other/card"], Card.status), (all) =>
        all.every((one) => one?._tag === "AwaitsAnswer")
      )
      yield* (yield* runnersLog).remove("other/card")
      for (const id of ["order", "other"]) yield* Effect.andThen(Order.stop(id), awaitStatus(Order, id, "Failed"))
      assert.deepStrictEqual(
        [(yield* Card.status("order/card"))?._tag, yield* Card.status("other/card")],
        ["AwaitsAnswer", undefined]
      )
    }).pipe(onRunner(live))
  })
})
