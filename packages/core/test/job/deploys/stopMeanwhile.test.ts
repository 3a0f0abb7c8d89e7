/**
 * A stop may come while a session is handed over, suspended or replayed. Its undos must still run, and only once.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../../support.ts"
import { act, finish, read, runOnce, step } from "../replays.ts"

const marked = Contract.make({ effect: "additive", commit: "marked" })

const worldOf = () => {
  const [log, ledger] = [Log.memory(), [] as Array<string>]
  const note = (line: string) => Effect.sync(() => void ledger.push(line))
  const book = (name: string, millis: number) =>
    Tool.make(name, {
      contract: Contract.compensable({ compensate: () => Effect.delay(note(`undo ${name}`), 30) }),
      handler: () => Effect.andThen(note(name), Effect.sleep(millis))
    })
  /** Interrupts a process after `millis`. Returns the ledger at the moment when the interruption returns. */
  const interrupt = Effect.fn(function* (
    program: Effect.Effect<unknown, unknown>,
    millis: number,
    options: Partial<Session.ProgramOptions> = {}
  ) {
    const run = yield* Effect.forkChild(Session.run(program, { id: "s", log, ifRunning: "takeOver", ...options }))
    yield* Effect.all([untilQuiet, TestClock.adjust(millis), untilQuiet])
    const ended = yield* Effect.forkChild(Effect.map(Fiber.interrupt(run), () => [...ledger]))
    for (let i = 0; i < 1_000 && ended.pollUnsafe() === undefined; i++) yield* TestClock.adjust(10)
    return yield* Fiber.join(ended)
  })
  return { book, interrupt, ledger, log }
}

describe("a stop during a handover", () => {
  it.effect("undoes a call that the handover has interrupted", () =>
    Effect.gen(function* () {
      const { book, interrupt, ledger, log } = worldOf()
      const pay = Plan.effect(
        Commit.run(Effect.sleep(3_000)),
        Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
      )
      const program = Fanout.run(Plan.deadline(Plan.atomic(Plan.all([Plan.call(book("hotel", 5_000)), pay])), 2_500))
      yield* interrupt(program, 100, { onInterrupt: "handOver" })
      assert.strictEqual(yield* runOnce(program, log), "FanoutError")
      assert.deepStrictEqual(ledger, ["hotel", "undo hotel"])
    })
  )

  for (const [where, wrap] of Object.entries<(plan: Plan.Plan<unknown, unknown>) => Plan.Plan<unknown, unknown>>({
    "its run": (plan) => plan,
    "a child run": (plan) => Plan.effect(Fanout.run(plan), marked)
  }))
    for (const failsAt of [400, 3_000])
      it.effect(`undoes a call that ${where} has left behind, if its sibling fails after ${failsAt} ms`, () =>
        Effect.gen(function* () {
          const { interrupt, log } = worldOf()
          let isBooked = false
          const compensate = () => Effect.sync(() => (isBooked = false))
          const Hotel = Tool.make("hotel", {
            contract: Contract.make({ effect: "additive", interruption: "never", compensate }),
            handler: () =>
              Effect.delay(
                Effect.sync(() => (isBooked = true)),
                20_000
              )
          })
          const no = read(Effect.delay(Effect.fail("no visa"), failsAt))
          const program = Fanout.run(Plan.all([wrap(Plan.atomic(Plan.all([Plan.call(Hotel)]))), no]))
          yield* interrupt(program, 100, { onInterrupt: "handOver", tools: [Hotel] })
          yield* interrupt(program, 5_000, { tools: [Hotel] })
          yield* TestClock.adjust("1 minute")
          assert.deepStrictEqual([isBooked, yield* Session.status(log, "s")], [false, "failed"])
        })
      )

  it.effect("leaves the undos of a child run to the next owner", () =>
    Effect.gen(function* () {
      const { book, interrupt, ledger, log } = worldOf()
      const tools = [book("flight", 10), book("hotel", 1_000)]
      const trip = Plan.effect(Fanout.run(Plan.atomic(Plan.all(tools.map((tool) => Plan.call(tool))))), marked)
      const program = Fanout.run(Plan.all([trip, read(Effect.delay(Effect.fail("no visa"), 400))]))
      yield* interrupt(program, 100, { onInterrupt: "handOver", tools })
      yield* interrupt(program, 10_000, { tools })
      assert.sameMembers(ledger, ["flight", "hotel", "undo hotel", "undo flight"])
      assert.strictEqual(yield* Session.status(log, "s"), "failed")
    })
  )

  for (const depth of [1, 2])
    it.effect(
      `keeps the undos of a child run at depth ${depth}, if the handover outlasts the drain of its caller`,
      () =>
        Effect.gen(function* () {
          const { book, interrupt, ledger } = worldOf()
          const tools = [book("flight", 0)]
          let trip: Plan.Plan<unknown, unknown> = Plan.atomic(Plan.all([Plan.call(tools[0]!), read(Effect.never)]))
          for (let i = 0; i < depth; i++) trip = Plan.effect(Fanout.run(trip), marked)
          const fails = Fanout.run(Plan.all([trip, read(Effect.delay(Effect.fail("no visa"), 400))]))
          const program = Effect.all([Effect.exit(fails), step(5_000)], { concurrency: 2 })
          yield* interrupt(program, 100, { onInterrupt: "handOver", drain: "8 seconds", tools })
          yield* interrupt(program, 10_000, { tools })
          assert.deepStrictEqual(ledger, ["flight", "undo flight"])
        })
    )
})

describe("a late undo of a child run", () => {
  const keyed = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })
  /** A tool that ignores its stop. Its first booking takes `millis`, and later ones take no time. */
  const hotelOf = (ledger: Array<string>, millis: number) => {
    const note = (line: string) => Effect.sync(() => void ledger.push(line))
    let tries = 0
    const Hotel = Tool.make("hotel", {
      contract: Contract.make({
        effect: "additive",
        repeat: "keyed",
        interruption: "never",
        compensate: () => note("undo")
      }),
      handler: () => Effect.delay(note("book"), ++tries === 1 ? millis : 0)
    })
    return { Hotel, tries: () => tries }
  }

  for (const [where, nextLog, beforeRetry] of [
    ["the same process", (log: Log.Log) => log, Effect.void],
    ["another process", (log: Log.Log) => ({ ...log }), Effect.void],
    [
      "another process, after a suspension",
      (log: Log.Log) => ({ ...log }),
      Question.ask({ prompt: "Again?", schema: Schema.String })
    ]
  ] as const)
    it.effect(`keeps the next owner from retrying the calling handler (in ${where})`, () =>
      Effect.gen(function* () {
        const { interrupt, ledger, log } = worldOf()
        const { Hotel, tries } = hotelOf(ledger, 20_000)
        const visa = read(Effect.suspend(() => (tries() === 1 ? Effect.delay(Effect.fail("no"), 400) : Effect.void)))
        const child = Effect.tapError(Fanout.run(Plan.atomic(Plan.all([Plan.call(Hotel), visa]))), () =>
          Effect.delay(beforeRetry, 50)
        )
        const program = Fanout.run(Plan.effect(child, keyed, { retry: 1 }))
        yield* interrupt(program, 100, { onInterrupt: "handOver", drain: "10 seconds", tools: [Hotel] })
        const end = yield* finish(program, nextLog(log))
        yield* TestClock.adjust("1 minute")
        assert.deepStrictEqual([end, tries(), ledger.at(-1)], ["FanoutError", 1, "undo"])
      })
    )

  for (const [where, wrap] of Object.entries<(plan: Plan.Plan<unknown, unknown>) => Plan.Plan<unknown, unknown>>({
    "the child run": (plan) => plan,
    "a run inside it": (plan) =>
      Plan.effect(
        Fanout.run(plan, { drain: 100 }),
        Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
      )
  }))
    for (const [state, millis, expected] of [
      ["has ended", 3_000, 2],
      ["still runs", 3_600_000, 1]
    ] as const)
      it.effect(
        `${expected === 2 ? "allows" : "prevents"} a retry after a suspension, if a call of ${where} ${state}`,
        () =>
          Effect.gen(function* () {
            const { ledger, log } = worldOf()
            const { Hotel, tries } = hotelOf(ledger, millis)
            const again = Effect.delay(Question.ask({ prompt: "Again?", schema: Schema.String }), 5_000)
            const child = Effect.tapError(
              Fanout.run(Plan.deadline(Plan.atomic(wrap(Plan.call(Hotel))), 300)),
              () => again
            )
            const program = Fanout.run(Plan.effect(child, keyed, { retry: 1 }))
            yield* runOnce(program, log)
            yield* finish(program, { ...log })
            assert.strictEqual(tries(), expected)
            if (expected === 2) assert.deepStrictEqual(ledger, ["book", "undo", "book"])
          })
      )

  for (const [where, nextLog] of [
    ["the same process", (log: Log.Log) => log],
    ["another process", (log: Log.Log) => ({ ...log })]
  ] as const)
    it.effect(`prevents a retry if a handover has suspended that run below a stopped call (in ${where})`, () =>
      Effect.gen(function* () {
        const { book, interrupt, ledger, log } = worldOf()
        const { Hotel, tries } = hotelOf(ledger, 20_000)
        // the undo of the flight keeps the child run open during the handover
        const tools = [book("flight", 0), Hotel] as const
        const trip = Plan.effect(Fanout.run(Plan.atomic(Plan.all([Plan.call(tools[0]), Plan.call(Hotel)]))), keyed, {
          timeout: 200
        })
        // the other call keeps the handover waiting until the hotel has been left behind
        const plan = Plan.all([
          Plan.effect(Fanout.run(trip, { drain: 100 }), keyed, { retry: 1 }),
          read(Effect.sleep(500))
        ])
        const program = Fanout.run(plan)
        yield* interrupt(program, 100, { onInterrupt: "handOver", drain: "10 seconds", tools })
        yield* Effect.forkChild(Session.run(program, { id: "s", log: nextLog(log), tools }))
        yield* TestClock.adjust("1 minute")
        assert.deepStrictEqual([yield* Session.status(log, "s"), tries(), ledger.at(-1)], ["failed", 1, "undo"])
      })
    )

  it.effect("allows a retry once the earlier owner in the same process has finished the undo", () =>
    Effect.gen(function* () {
      const { interrupt, ledger, log } = worldOf()
      const { Hotel, tries } = hotelOf(ledger, 20_000)
      const visa = read(Effect.suspend(() => (tries() === 1 ? Effect.delay(Effect.fail("no"), 400) : Effect.void)))
      const child = Effect.tapError(Fanout.run(Plan.atomic(Plan.all([Plan.call(Hotel), visa]))), () =>
        Effect.sleep(25_000)
      )
      const program = Fanout.run(Plan.effect(child, keyed, { retry: 1, timeout: "1 minute" }))
      yield* interrupt(program, 100, { onInterrupt: "handOver", drain: "10 seconds", tools: [Hotel] })
      yield* finish(program, log)
      assert.deepStrictEqual(ledger, ["book", "undo", "book"])
    })
  )

  it.effect("allows a retry after a suspension, if only a read beside the undone call still runs", () =>
    Effect.gen(function* () {
      const { ledger, log } = worldOf()
      const { Hotel } = hotelOf(ledger, 3_000)
      const search = read(Effect.uninterruptible(Effect.sleep("1 hour")))
      const again = Effect.delay(Question.ask({ prompt: "Again?", schema: Schema.String }), 5_000)
      const trip = Plan.deadline(Plan.atomic(Plan.all([Plan.call(Hotel), search])), 300)
      const program = Fanout.run(
        Plan.effect(
          Effect.tapError(Fanout.run(trip), () => again),
          keyed,
          { retry: 1 }
        )
      )
      yield* runOnce(program, log)
      yield* finish(program, { ...log })
      assert.deepStrictEqual(ledger.slice(0, 3), ["book", "undo", "book"])
    })
  )

  it.effect("allows a retry after a suspension, if the only change that remains has no undo", () =>
    Effect.gen(function* () {
      const { ledger, log } = worldOf()
      const { Hotel } = hotelOf(ledger, 3_000)
      const mail = Plan.effect(Effect.void, Contract.make({ effect: "additive", repeat: "keyed" }))
      const stay = Plan.effect(
        Fanout.run(Plan.all([mail, Plan.call(Hotel)]), { drain: 100 }),
        Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
      )
      const again = Effect.delay(Question.ask({ prompt: "Again?", schema: Schema.String }), 5_000)
      const child = Effect.tapError(Fanout.run(Plan.deadline(Plan.atomic(stay), 300)), () => again)
      const program = Fanout.run(Plan.effect(child, keyed, { retry: 1 }))
      yield* runOnce(program, log)
      yield* finish(program, { ...log })
      assert.deepStrictEqual(ledger, ["book", "undo", "book"])
    })
  )

  it.effect("prevents a retry after a suspension, if an undo that was passed to a commit still runs", () =>
    Effect.gen(function* () {
      const { ledger, log } = worldOf()
      const note = (line: string, millis: number) =>
        Effect.delay(
          Effect.sync(() => void ledger.push(line)),
          millis
        )
      const book = Commit.run(
        Effect.suspend(() => note("book", ledger.length === 0 ? 3_000 : 0)),
        { compensate: () => note("undo", 3_600_000) }
      )
      const hotel = Plan.effect(
        Fanout.run(Plan.effect(book, keyed), { drain: 100 }),
        Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
      )
      const again = Effect.delay(Question.ask({ prompt: "Again?", schema: Schema.String }), 5_000)
      const trip = Fanout.run(Plan.deadline(Plan.atomic(hotel), 300), { undo: "2 hours" })
      const program = Fanout.run(
        Plan.effect(
          Effect.tapError(trip, () => again),
          keyed,
          { retry: 1 }
        )
      )
      yield* runOnce(program, log)
      const end = yield* finish(program, { ...log })
      yield* TestClock.adjust("1 hour")
      assert.deepStrictEqual([end, ledger], ["FanoutError", ["book", "undo"]])
    })
  )
})

describe("a stop during a suspension", () => {
  const sure = Question.ask({ prompt: "Sure?", schema: Schema.Boolean })
  /** Asks a question, and needs `millis` to clean up when it is suspended. */
  const asks = (millis: number) => read(Effect.ensuring(sure, Effect.sleep(millis)))
  type Trip = (millis: number) => Effect.Effect<unknown, unknown>
  const programs: Record<string, (trip: Trip) => ReturnType<Trip>> = {
    "the run that is being suspended": (trip) => trip(400),
    "a child run that is being suspended": (trip) => Fanout.run(Plan.effect(trip(400), marked)),
    "a child run that is suspended already": (trip) => Fanout.run(Plan.all([asks(400), Plan.effect(trip(0), marked)])),
    "a parallel run that is suspended already": (trip) =>
      Effect.all([trip(0), Fanout.run(asks(400))], { concurrency: 2 })
  }
  for (const [name, programOf] of Object.entries(programs))
    it.effect(`undoes ${name}, and waits for that`, () =>
      Effect.gen(function* () {
        const { book, interrupt, log } = worldOf()
        const tools = [book("flight", 0)]
        const program = programOf((millis) => Fanout.run(Plan.atomic(Plan.all([Plan.call(tools[0]!), asks(millis)]))))
        assert.deepStrictEqual(yield* interrupt(program, 50, { tools }), ["flight", "undo flight"])
        assert.strictEqual(yield* Session.status(log, "s"), "interrupted")
      })
    )

  it.effect("runs the finalizers of a program that is under a timeout, with a slow log", () =>
    Effect.gen(function* () {
      const { book, interrupt, ledger, log } = worldOf()
      const slow: Log.Log = {
        ...log,
        open: (id) => Effect.map(log.open(id), (opened) => ({ ...opened, flush: Effect.delay(opened.flush, 1) }))
      }
      const tools = [book("flight", 0)]
      const program = Effect.acquireUseRelease(
        Fanout.run(act(ledger, "lock")),
        () => Effect.timeout(Fanout.run(Plan.atomic(Plan.all([Plan.call(tools[0]!), asks(400)]))), "1 hour"),
        () => Effect.orDie(Fanout.run(act(ledger, "unlock")))
      )
      const done = yield* interrupt(program, 50, { log: slow, tools })
      assert.deepStrictEqual(done, ["lock", "flight", "undo flight", "unlock"])
      assert.strictEqual(yield* Session.status(log, "s"), "interrupted")
    })
  )

  type Program = Effect.Effect<unknown, unknown>
  for (const [where, combine] of Object.entries<(run: Program, unlock: Program) => Program>({
    "a finalizer": (run, unlock) => Effect.ensuring(Effect.timeout(run, "1 hour"), Effect.orDie(unlock)),
    "a branch that cannot be interrupted": (run, unlock) =>
      Effect.all([run, Effect.uninterruptible(unlock)], { concurrency: 2 })
  }))
    it.effect(`lets ${where} continue after its pause`, () =>
      Effect.gen(function* () {
        const { interrupt, ledger, log } = worldOf()
        const program = combine(Fanout.run(asks(400)), Effect.delay(Fanout.run(act(ledger, "unlock")), 900))
        assert.deepStrictEqual(yield* interrupt(program, 50), ["unlock"])
        assert.strictEqual(yield* Session.status(log, "s"), "interrupted")
      })
    )

  it.effect("does not take the session back from its next owner", () =>
    Effect.gen(function* () {
      const { book, ledger, log } = worldOf()
      const tools = [book("flight", 0)]
      const trip = Plan.atomic(Plan.all([Plan.call(tools[0]!), read(Effect.andThen(sure, Effect.sleep(3_000)))]))
      const start = Effect.fn(function* (millis: number) {
        const program = Effect.all([Fanout.run(trip), Fanout.run(asks(millis))], { concurrency: 2 })
        const owner = yield* Effect.forkChild(Session.run(program, { id: "s", log, ifRunning: "takeOver", tools }))
        yield* Effect.all([untilQuiet, TestClock.adjust(50), untilQuiet])
        return owner
      })
      const first = yield* start(400)
      for (const { id } of yield* Session.questions(log, "s")) yield* Session.answer(log, "s", id, true)
      yield* start(0)
      first.interruptUnsafe()
      for (let i = 0; i < 100; i++) yield* TestClock.adjust(100)
      assert.deepStrictEqual([ledger, yield* Session.status(log, "s")], [["flight"], "succeeded"])
    })
  )

  it.effect("lets the program continue, if it ends the last run that had a question", () =>
    Effect.gen(function* () {
      const run = Effect.ignore(Fanout.run(asks(400), { budget: { wallClock: 100 } }))
      const program = Effect.timeout(Effect.as(run, "done"), "1 hour")
      assert.strictEqual(yield* runOnce(program, Log.memory()), "done")
    })
  )

  it.effect("stores the cost of attempts that were already suspended", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Fanout.run(Plan.all([asks(0), asks(400)]), { budget: { calls: 5, wallClock: 100 } })
      const program = Effect.map(
        Effect.flip(run),
        (error) => error._tag === "FanoutError" && error.report.budget["calls"]
      )
      const [live, replayed] = [yield* runOnce(program, log), yield* runOnce(program, log)]
      assert.deepInclude(live, { used: 2 })
      assert.deepStrictEqual(replayed, live)
    })
  )
})

describe("a stop during a replay", () => {
  /** A program whose process dies under a lock. Its replay takes `millis` before it reaches the open run. */
  const stoppedAfter = Effect.fn(function* (millis: number) {
    const { book, interrupt, ledger, log } = worldOf()
    const clock = yield* TestClock.testClockWith(Effect.succeed)
    const trip = Fanout.run(Plan.atomic(Plan.all([Plan.call(book("flight", 0)), read(Effect.never)])))
    const programOf = (millis: number) =>
      Effect.acquireUseRelease(
        Fanout.run(act(ledger, "lock")),
        () => Effect.andThen(clock.sleep(Duration.millis(millis)), trip),
        () => Effect.orDie(Fanout.run(act(ledger, "unlock")))
      )
    yield* interrupt(programOf(0), 100, { onInterrupt: "handOver", drain: 0 })
    return [yield* interrupt(programOf(millis), 100), yield* Session.status(log, "s")]
  })

  it.effect("waits until the replay has reached the open run, and stops that", () =>
    Effect.map(stoppedAfter(500), (end) =>
      assert.deepStrictEqual(end, [["lock", "flight", "undo flight", "unlock"], "interrupted"])
    )
  )

  /** Waits outside the log, as a request does that is no step. */
  const slowly = (millis: number) =>
    TestClock.testClockWith((clock) => Effect.succeed(clock.sleep(Duration.millis(millis))))

  it.effect("keeps a nested program from starting calls meanwhile", () =>
    Effect.gen(function* () {
      const { interrupt, ledger, log } = worldOf()
      const programOf = (wait: Effect.Effect<void>, look: number) => {
        const nested = Session.run(Effect.andThen(step(look), Fanout.run(act(ledger, "mail"))), { id: "nested", log })
        return Effect.all([nested, Effect.all([step(0), wait, step(60_000)])], { concurrency: 2 })
      }
      yield* interrupt(programOf(Effect.void, 60_000), 50, { onInterrupt: "handOver", drain: 0 })
      assert.isEmpty(yield* interrupt(programOf(yield* slowly(500), 100), 50))
    })
  )

  it.effect("does not stop a pause for good if the replay takes too long", () =>
    Effect.gen(function* () {
      const { interrupt, log } = worldOf()
      const programOf = (wait: Effect.Effect<void>) =>
        Effect.timeout(Effect.as(Effect.andThen(wait, step(1_000)), "done"), "1 hour")
      yield* interrupt(programOf(Effect.void), 100, { onInterrupt: "handOver", drain: 0 })
      yield* interrupt(programOf(yield* slowly(60_000)), 50)
      assert.strictEqual(yield* runOnce(programOf(Effect.void), log), "done")
    })
  )

  it.effect("leaves the session as it was if the replay takes longer than drain", () =>
    Effect.map(stoppedAfter(60_000), (end) => assert.deepStrictEqual(end, [["lock", "flight"], "open"]))
  )
})
