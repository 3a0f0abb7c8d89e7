/** A job repeats its undos through an outage, without the option `tools`. A stopped job ends only after them. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Signal, Tool } from "@toolscope/core"
import { Effect, Latch, Layer, Logger, Schema, Stream } from "effect"
import { Program, type Runner } from "../../src/index.ts"
import { awaitStatus, makeAlerts, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const Ship = Program.make("Ship", { input: Schema.Void })
const Pickup = Signal.make("pickup", Schema.Null)

/** The carrier books at any time, but cancels nothing while it is away. */
const makeCarrier = () => {
  const ledger: Array<string> = []
  const state = { isAway: true, refusals: 0 }
  const note = (line: string) => Effect.sync(() => void ledger.push(line))
  const makeBook = (leg: string, whileBooking: Effect.Effect<unknown> = Effect.void) =>
    Tool.make(`book_${leg}`, {
      contract: Contract.request({ interruption: "never" }),
      handler: () => Effect.asVoid(Effect.andThen(note(`book ${leg}`), whileBooking)),
      compensate: () => (state.isAway ? (state.refusals++, Effect.fail({ status: 503 })) : note(`cancel ${leg}`))
    })
  const setRow = Session.step("cancelled", note("row"), { success: Schema.Void })
  const { alerts, onPerson } = makeAlerts()
  const serve = (code: Effect.Effect<unknown, unknown, Runner.Runner>) =>
    Layer.provide(
      Ship.layer(() => Effect.asVoid(Effect.orDie(code)), { inbox: { onPerson } }),
      Logger.layer([])
    )
  return { alerts, ledger, makeBook, serve, setRow, state }
}

const awaitHeldStop = (id = "ship") =>
  poll(Ship.status(id), (status) => status?._tag === "AwaitsService" && status.isStopping === true)

const awaitStopped = (id = "ship") =>
  Effect.map(awaitStatus(Ship, id, "Failed"), (status) =>
    assert.nestedPropertyVal(status, "error.reason._tag", "Stopped")
  )

const timeout = 90_000

describe.concurrent("a stop during an outage", () => {
  /** The job stays at the chosen point until it is stopped. With each point comes the status in which it stays. */
  const points = {
    "the first write": "Running",
    "a step": "Running",
    "its own code": "Running",
    "a short sleep": "Running",
    "the second write": "Running",
    "a long sleep": "Running",
    "an approval": "AwaitsAnswer",
    "a signal": "AwaitsSignal",
    "a defect": "AwaitsOperator"
  } as const
  type Point = keyof typeof points
  const sweep = (Object.keys(points) as ReadonlyArray<Point>).flatMap((point) =>
    ["the same runner", "the next runner"].map((runner) => [point, runner] as const)
  )

  it.live.each(sweep)(
    "at %s ends on %s, after its undos and its finalizer",
    ([point, runner]) => {
      const { alerts, ledger, makeBook, serve, setRow, state } = makeCarrier()
      const [isReached, isStopSent] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const at = <E>(here: Point, stay: Effect.Effect<unknown, E>) =>
        here === point ? Effect.asVoid(Effect.andThen(isReached.open, stay)) : Effect.void
      const Ask = Tool.make("ask", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })
      const work = Effect.gen(function* () {
        yield* Fanout.call(makeBook("a", at("the first write", isStopSent.await)))
        yield* Session.step("label", at("a step", Effect.never), { success: Schema.Void })
        yield* at("its own code", Effect.never)
        yield* at("a short sleep", Effect.sleep("50 seconds"))
        yield* Fanout.call(makeBook("b", at("the second write", isStopSent.await)))
        yield* at("a long sleep", Effect.sleep("1 day"))
        yield* at("an approval", Fanout.call(Ask))
        yield* at("a signal", Pickup.await)
        yield* at("a defect", Effect.die("a bug"))
      })
      const live = serve(Effect.onInterrupt(Fanout.atomic(work), () => setRow))
      const stop = Effect.gen(function* () {
        yield* Effect.all([Ship.start("ship", undefined), isReached.await, awaitStatus(Ship, "ship", points[point])])
        if (point === "a defect") yield* until(() => alerts.splice(0).length > 0)
        assert.isTrue(yield* Ship.stop("ship"))
        assert.propertyVal(yield* Ship.status("ship"), "isStopping", true)
        yield* Effect.andThen(isStopSent.open, awaitHeldStop())
        assert.isTrue(yield* Ship.stop("ship"))
        assert.notInclude(ledger, "row")
      })
      const finish = Effect.gen(function* () {
        const undos = ledger.map((line) => line.replace("book", "cancel")).toReversed()
        const expected = [...ledger, ...undos, "row"]
        state.isAway = false
        yield* awaitStopped()
        assert.deepStrictEqual([ledger, alerts], [expected, []])
      })
      return Effect.flatMap(newFile, (file) =>
        runner === "the same runner"
          ? onRunner(live, file)(Effect.andThen(stop, finish))
          : Effect.andThen(onRunner(live, file)(stop), onRunner(live, file)(finish))
      )
    },
    timeout
  )

  it.live(
    "undoes the scope of a composite tool",
    () => {
      const { alerts, ledger, makeBook, serve, setRow, state } = makeCarrier()
      const Book = makeBook("a")
      const handler = () => Fanout.atomic(Effect.andThen(Fanout.call(Book), Pickup.await))
      const trip = Fanout.call(Tool.composite("trip", { tools: [Book], handler }))
      return Effect.gen(function* () {
        yield* Effect.all([Ship.start("ship", undefined), awaitStatus(Ship, "ship", "AwaitsSignal")])
        yield* Effect.andThen(Ship.stop("ship"), awaitHeldStop())
        state.isAway = false
        yield* awaitStopped()
        assert.deepStrictEqual([ledger, alerts], [["book a", "cancel a", "row"], []])
      }).pipe(onRunner(serve(Effect.onInterrupt(trip, () => setRow))))
    },
    timeout
  )

  it.live(
    "undoes the scope of a composite tool that works",
    () => {
      const { alerts, ledger, makeBook, serve, setRow, state } = makeCarrier()
      const [Book, isWorking] = [makeBook("a"), Latch.makeUnsafe()]
      const work = Session.step("work", Effect.andThen(isWorking.open, Effect.never), { success: Schema.Void })
      const handler = () => Fanout.atomic(Effect.andThen(Fanout.call(Book), work))
      const trip = Fanout.call(Tool.composite("trip", { tools: [Book], handler }))
      return Effect.gen(function* () {
        yield* Effect.all([Ship.start("ship", undefined), isWorking.await, Ship.stop("ship"), awaitHeldStop()])
        state.isAway = false
        yield* awaitStopped()
        assert.deepStrictEqual([ledger, alerts], [["book a", "cancel a", "row"], []])
      }).pipe(onRunner(serve(Effect.onInterrupt(trip, () => setRow))))
    },
    timeout
  )

  it.live(
    "undoes the write of a composite tool that has ended in this process",
    () => {
      const { alerts, ledger, makeBook, serve, state } = makeCarrier()
      const [Book, isWorking] = [makeBook("a"), Latch.makeUnsafe()]
      const work = Session.step("work", Effect.andThen(isWorking.open, Effect.never), { success: Schema.Void })
      const trip = Fanout.call(Tool.composite("trip", { tools: [Book], handler: () => Fanout.call(Book) }))
      return Effect.gen(function* () {
        yield* Effect.all([Ship.start("ship", undefined), isWorking.await, Ship.stop("ship"), awaitHeldStop()])
        state.isAway = false
        yield* awaitStopped()
        assert.deepStrictEqual([ledger, alerts], [["book a", "cancel a"], []])
      }).pipe(onRunner(serve(Fanout.atomic(Effect.andThen(trip, work)))))
    },
    timeout
  )

  it.live(
    "undoes the scope of a child that was given up",
    () => {
      const { alerts, ledger, makeBook, serve, state } = makeCarrier()
      const Order = Program.make("Order", { input: Schema.Void })
      const ship = serve(Fanout.atomic(Effect.andThen(Fanout.call(makeBook("a")), Pickup.await)))
      const order = Order.layer(() => Effect.orDie(Ship.run("ship", undefined)))
      return Effect.gen(function* () {
        yield* Effect.all([Order.start("order", undefined), awaitStatus(Order, "order", "AwaitsChildren")])
        yield* Effect.all([until(() => ledger.length > 0), Order.stop("order"), awaitHeldStop()])
        assert.nestedPropertyVal(yield* Effect.flip(Ship.run("ship", undefined)), "reason._tag", "Suspended")
        state.isAway = false
        yield* awaitStopped()
        assert.deepStrictEqual([ledger, alerts], [["book a", "cancel a"], []])
      }).pipe(onRunner(Layer.merge(ship, order)))
    },
    timeout
  )
})

describe.concurrent("an outage of an undo", () => {
  /** Has booked `a` when `b` wins. */
  const raceOf = ({ makeBook }: ReturnType<typeof makeCarrier>) => {
    const isBooked = Latch.makeUnsafe()
    const Slow = Tool.make("slow", {
      contract: Contract.readOnly,
      handler: () => Effect.andThen(isBooked.open, Effect.never)
    })
    const Win = Tool.make("win", { contract: Contract.readOnly, handler: () => isBooked.await })
    const loser = () => Fanout.atomic(Effect.andThen(Fanout.call(makeBook("a")), Fanout.call(Slow)))
    return { loser, Slow, Win }
  }

  it.live.each(["a write", "a composite tool"])(
    "holds %s that has lost under firstSuccess",
    (kind) => {
      const carrier = makeCarrier()
      const { alerts, ledger, makeBook, serve, state } = carrier
      const { loser, Slow, Win } = raceOf(carrier)
      const Trip = Tool.composite("trip", { tools: [makeBook("a"), Slow], handler: loser })
      const Book = makeBook("a", Effect.sleep("1 second"))
      const Quick = Tool.make("quick", {
        contract: Contract.readOnly,
        handler: () => Effect.orDie(until(() => ledger.length > 0))
      })
      const race: Effect.Effect<unknown, unknown> =
        kind === "a write"
          ? Fanout.run(Plan.firstSuccess([Plan.atomic(Plan.call(Book)), Plan.call(Quick)]))
          : Fanout.run(Plan.firstSuccess([Plan.call(Trip), Plan.call(Win)]))
      return Effect.gen(function* () {
        yield* Effect.all([Ship.start("ship", undefined), awaitStatus(Ship, "ship", "AwaitsService")])
        state.isAway = false
        yield* awaitStatus(Ship, "ship", "Succeeded")
        assert.deepStrictEqual([ledger, alerts], [["book a", "cancel a"], []])
      }).pipe(onRunner(serve(race)))
    },
    timeout
  )

  it.live.each(["the service is back", "that call ends"])(
    "beside a running call cuts nothing off, if first %s",
    (first) => {
      const carrier = makeCarrier()
      const { alerts, ledger, serve, state } = carrier
      const { loser, Win } = raceOf(carrier)
      const mayEnd = Latch.makeUnsafe()
      let starts = 0
      const handler = () => (starts++, mayEnd.await)
      const sibling = Fanout.call(
        Tool.make("print", { contract: Contract.request(), handler }),
        {},
        { timeout: "1 minute" }
      )
      const code = Effect.all([Effect.race(loser(), Fanout.call(Win)), sibling], { concurrency: 2 })
      return Effect.gen(function* () {
        // outlast the time limit of the undo
        yield* Effect.all([Ship.start("ship", undefined), until(() => state.refusals > 0), Effect.sleep("12 seconds")])
        if (first === "that call ends") yield* Effect.andThen(mayEnd.open, awaitStatus(Ship, "ship", "AwaitsService"))
        state.isAway = false
        yield* Effect.all([until(() => ledger.length > 1), mayEnd.open, awaitStatus(Ship, "ship", "Succeeded")])
        assert.deepStrictEqual([ledger, alerts, starts], [["book a", "cancel a"], [], 1])
      }).pipe(onRunner(serve(code)))
    },
    timeout
  )
})

it.live("each event about a call names its tool or step, also after a reconnect", () => {
  const { makeBook, serve } = makeCarrier()
  const Book = makeBook("a")
  const trip = Fanout.call(Tool.composite("trip", { tools: [Book], handler: () => Fanout.call(Book) }))
  const label = Session.step("print the label", Effect.void, { success: Schema.Void })
  return Effect.gen(function* () {
    yield* Ship.run("ship", undefined)
    const events = yield* Stream.runCollect(Ship.events("ship"))
    for (const event of events) assert.strictEqual("tool" in event, "call" in event)
    const after = events.find(({ type }) => type === "fanout.opened")!.cursor
    const later = yield* Stream.runCollect(Ship.events("ship", { after }))
    assert.deepStrictEqual(
      later.flatMap((event) => (event.type === "call.settled" ? event.tool : [])),
      ["print the label", "book_a", "trip"]
    )
  }).pipe(onRunner(serve(Effect.all([label, Effect.sleep(1), trip]))))
})
