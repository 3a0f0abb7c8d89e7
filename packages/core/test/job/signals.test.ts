/** A job waits for signals, which any process with its log sends. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Plan, Session, Signal, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { readFixtures, restore } from "../golden/storedLogs.ts"

const Shipped = Signal.make("shipped", Schema.String)
const Cancelled = Signal.make("cancelled", Schema.String)
const id = "order"

const makeJob = <A, E>(code: Effect.Effect<A, E>, log: Log.Log = Log.memory()) => {
  const run = Session.run(code, { id, log })
  const send = (signal: Signal.Signal<string>, value: string) => signal.send(log, id, value, { id: value })
  const unread = Effect.map(Signal.unread(log, id), (signals) => signals.map(({ value }) => value))
  return { log, run, send, unread, suspend: Effect.flip(run) }
}

const makeWrite = () => {
  const lines: Array<string> = []
  const Write = Tool.make("write", {
    parameters: Schema.Struct({ line: Schema.String }),
    contract: Contract.request({ repeat: "natural" }),
    handler: ({ line }) => Effect.sync(() => void lines.push(line))
  })
  return { Write, lines, write: (line: string) => Fanout.call(Write, { line }) }
}

const defectOf = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "no defect"

describe("a wait", () => {
  it.effect("suspends its job, and asks no person", () =>
    Effect.gen(function* () {
      const { log, run, send, suspend } = makeJob(Shipped.await)
      assert.deepInclude(yield* suspend, { _tag: "Suspended", questions: [], signals: ["shipped"] })
      assert.deepStrictEqual([yield* Session.questions(log, id), (yield* Inbox.list(log)).items], [[], []])
      const [question] = (yield* Session.runs(log, id))[0]!.report.questions
      const answer = Session.answer(log, id, question!.id, { entry: "", value: "forged" })
      assert.nestedPropertyVal(yield* Effect.flip(answer), "reason._tag", "UnknownQuestion")
      yield* send(Shipped, "parcel")
      yield* TestClock.adjust("5 seconds")
      assert.deepStrictEqual(yield* Session.due(log), [id])
      assert.deepStrictEqual([yield* run, yield* run], ["parcel", "parcel"])
    })
  )

  it.effect("takes early signals in the order of their sending, and each id once", () =>
    Effect.gen(function* () {
      const values = ["e", "d", "c", "b", "a", "f", "g"]
      const { run, send, unread } = makeJob(Effect.replicateEffect(Shipped.await, values.length))
      for (const value of values)
        assert.deepStrictEqual([yield* send(Shipped, value), yield* send(Shipped, value)], [true, false])
      assert.deepStrictEqual([yield* run, yield* unread], [values, []])
    })
  )

  it.effect("gives parallel waits for one name a signal each", () =>
    Effect.gen(function* () {
      const { run, send, suspend } = makeJob(Effect.replicateEffect(Shipped.await, 3, { concurrency: 3 }))
      yield* send(Shipped, "a")
      yield* suspend
      yield* Effect.forEach(["b", "c"], (value) => send(Shipped, value))
      assert.deepStrictEqual(yield* run, ["a", "b", "c"])
    })
  )

  for (const isSuspended of [false, true])
    it.effect(`lets the older signal win a race, and keeps the other${isSuspended ? ", after a suspension" : ""}`, () =>
      Effect.gen(function* () {
        const { run, send, suspend, unread } = makeJob(Effect.race(Shipped.await, Cancelled.await))
        if (isSuspended) yield* suspend
        yield* send(Cancelled, "cancellation")
        yield* send(Shipped, "parcel")
        assert.deepStrictEqual([yield* run, yield* run, yield* unread], ["cancellation", "cancellation", ["parcel"]])
      })
    )

  it.effect("keeps the types and hides the secrets of a value", () =>
    Effect.gen(function* () {
      const Signed = Signal.make("signed", Schema.Struct({ at: Schema.Date, pin: Schema.Redacted(Schema.String) }))
      const { log, run } = makeJob(Signed.await)
      yield* Signed.send(log, id, { at: new Date(7), pin: Redacted.make("hunter2") }, { id: "1" })
      for (const { at, pin } of [yield* run, yield* run])
        assert.deepStrictEqual([at.getTime(), Redacted.value(pin)], [7, "hunter2"])
      assert.notInclude(JSON.stringify([yield* Session.runs(log, id), yield* Session.journal(log, id)]), "hunter2")
    })
  )

  it.effect("dies outside a job, and in a handler that may have written", () =>
    Effect.gen(function* () {
      assert.include(defectOf(yield* Effect.exit(Shipped.await)), "only a job has a mailbox")
      const Order = Tool.make("order", { contract: Contract.request(), handler: () => Effect.asVoid(Shipped.await) })
      assert.include(defectOf(yield* Effect.exit(makeJob(Fanout.call(Order)).run)), "Make a Tool.composite")
    })
  )

  const Export = Tool.composite("export", { tools: [], success: Schema.String, handler: () => Shipped.await })
  const inStep = <E>(code: Effect.Effect<string, E>) =>
    Session.step("ask", Effect.orDie(code), { success: Schema.String })

  it.effect("dies in a step, which would run twice, also through a tool", () =>
    Effect.gen(function* () {
      for (const code of [inStep(Shipped.await), inStep(Fanout.call(Export))])
        assert.match(defectOf(yield* Effect.exit(makeJob(code).run)), /its step would run again.*Tool\.composite/)
    })
  )

  it.effect("follows a step in a composite tool, which runs that step once", () =>
    Effect.gen(function* () {
      let askedCount = 0
      const handler = () => Effect.andThen(inStep(Effect.sync(() => `export ${++askedCount}`)), Shipped.await)
      const { run, send, suspend } = makeJob(
        Fanout.call(Tool.composite("export", { tools: [], success: Schema.String, handler }))
      )
      yield* Effect.andThen(suspend, send(Shipped, "file"))
      assert.deepStrictEqual([yield* run, askedCount], ["file", 1])
    })
  )

  it.effect("continues in a step if its job has begun under the rules of 0.14", () =>
    Effect.gen(function* () {
      const first = makeJob(Effect.andThen(Cancelled.await, inStep(Shipped.await)))
      yield* first.suspend
      const old = makeJob(Effect.andThen(Cancelled.await, inStep(Shipped.await)))
      const opened = yield* old.log.open(id)
      for (const tick of yield* first.log.read(id))
        opened.append(JSON.parse(JSON.stringify(tick).replaceAll(/"rules":\d+/g, '"rules":3')))
      yield* Effect.all([opened.flush, old.send(Cancelled, "no"), old.suspend, old.send(Shipped, "file")])
      assert.strictEqual(yield* old.run, "file")
    })
  )

  it.effect("raises the format, which an earlier release refuses", () =>
    Effect.gen(function* () {
      const { log, suspend } = makeJob(Shipped.await)
      yield* suspend
      assert.include(
        (yield* log.read(id)).map((tick) => Object(tick).format),
        6
      )
    })
  )
})

describe("a timeout", () => {
  const withinADay = Effect.timeoutOption(Shipped.await, "1 day")

  it.effect("loses to a signal that came in time, however late the job runs", () =>
    Effect.gen(function* () {
      const { run, send, suspend } = makeJob(withinADay)
      yield* suspend
      yield* TestClock.adjust("23 hours")
      yield* send(Shipped, "parcel")
      yield* TestClock.adjust("9 days")
      assert.deepStrictEqual(yield* run, Option.some("parcel"))
    })
  )

  it.effect("beats a later signal, and leaves it to the next wait", () =>
    Effect.gen(function* () {
      const { run, send, suspend } = makeJob(Effect.zip(withinADay, Shipped.await))
      yield* suspend
      yield* TestClock.adjust("25 hours")
      yield* send(Shipped, "parcel")
      assert.deepStrictEqual(yield* run, [Option.none(), "parcel"])
    })
  )

  it.effect("loses to a signal from another process that a busy job has not polled yet", () =>
    Effect.gen(function* () {
      const work = Session.step("work", Effect.sleep("1 minute"), { success: Schema.Void })
      const { log, run } = makeJob(Effect.zip(Effect.timeoutOption(Shipped.await, 500), work, { concurrent: true }))
      const running = yield* Effect.forkChild(run)
      yield* TestClock.adjust(400)
      yield* Shipped.send({ ...log }, id, "parcel", { id: "1" })
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual((yield* Fiber.join(running))[0], Option.some("parcel"))
    })
  )
})

describe("a lost race", () => {
  /** Each flush takes ten milliseconds, so the rival can end at each stage of the signal's way to the code. */
  const slowLog = (): Log.Log => {
    const log = Log.memory()
    const open = (session: string) =>
      Effect.map(log.open(session), (opened) => ({ ...opened, flush: Effect.andThen(Effect.sleep(10), opened.flush) }))
    return { ...log, open }
  }

  it.effect("takes no signal, however close it was", () =>
    Effect.gen(function* () {
      const winners = new Set<string>()
      for (let rivalMillis = 80; rivalMillis <= 130; rivalMillis += 3) {
        const rival = Session.step("rival", Effect.as(Effect.sleep(rivalMillis), "rival"), { success: Schema.String })
        const code = Effect.flatMap(Effect.race(Shipped.await, rival), (winner) =>
          Effect.zip(Effect.succeed(winner), winner === "rival" ? Shipped.await : Effect.succeed(winner))
        )
        const { run, send, unread } = makeJob(code, slowLog())
        const running = yield* Effect.forkChild(Effect.zip(run, run))
        yield* TestClock.adjust(105)
        yield* send(Shipped, "parcel")
        for (let steps = 0; steps < 40; steps++) yield* TestClock.adjust(10)
        const [first, replay] = yield* Fiber.join(running)
        assert.deepStrictEqual([first[1], replay, yield* unread], ["parcel", first, []])
        winners.add(first[0])
      }
      assert.sameMembers([...winners], ["rival", "parcel"])
    })
  )
})

describe("a tool", () => {
  const makeTool = (wait: (file: string) => Effect.Effect<string>) => {
    const { Write, lines, write } = makeWrite()
    const tool = Tool.composite("transcribe", {
      parameters: Schema.Struct({ file: Schema.String }),
      success: Schema.String,
      tools: [Write],
      handler: ({ file }) => Effect.andThen(Effect.orDie(write(file)), wait(file))
    })
    return { lines, tool }
  }

  it.effect("orders once, and gets its own result by signal", () =>
    Effect.gen(function* () {
      const Done = (file: string) => Signal.make(`done ${file}`, Schema.String)
      const { lines, tool } = makeTool((file) => Done(file).await)
      const { run, send, suspend } = makeJob(Fanout.run(Plan.all(["a", "b"].map((file) => Plan.call(tool, { file })))))
      assert.deepInclude(yield* suspend, { signals: ["done a", "done b"] })
      yield* send(Done("b"), "B")
      assert.deepInclude(yield* suspend, { signals: ["done a"] })
      yield* send(Done("a"), "A")
      assert.deepStrictEqual(
        [yield* run, lines],
        [
          ["A", "B"],
          ["a", "b"]
        ]
      )
    })
  )

  it.effect("races signals, and awaits several at once", () =>
    Effect.gen(function* () {
      const both = Effect.zip(Shipped.await, Cancelled.await, { concurrent: true })
      const { tool } = makeTool(() => Effect.map(Effect.zip(Effect.race(Shipped.await, Cancelled.await), both), String))
      const { run, send, suspend } = makeJob(Fanout.call(tool, { file: "a" }))
      yield* suspend
      yield* send(Cancelled, "1")
      yield* suspend
      yield* send(Cancelled, "3")
      yield* send(Shipped, "2")
      assert.strictEqual(yield* run, "1,2,3")
    })
  )

  const withinADay = (wait: Effect.Effect<string>) =>
    Effect.timeoutOrElse(wait, { duration: "1 day", orElse: () => Effect.succeed("late") })
  const callInner = Effect.orDie(Fanout.run(Plan.effect(Shipped.await, Contract.readOnly)))
  const limitedWaits = {
    "its wait": withinADay(Shipped.await),
    "a step and then its wait": withinADay(
      Effect.andThen(Session.step("look", Effect.void, { success: Schema.Void }), Shipped.await)
    ),
    "a call that waits": withinADay(callInner),
    "its wait, as a race with a sleep": Effect.race(Shipped.await, Effect.as(Effect.sleep("1 day"), "late"))
  }
  for (const [around, wait] of Object.entries(limitedWaits))
    for (const [hours, expected, left] of [
      [23, "P1", []],
      [25, "late", ["P1"]]
    ] as const)
      it.effect(`keeps a timeout of a day around ${around}, with a signal after ${hours} hours`, () =>
        Effect.gen(function* () {
          // the second wait makes the handler replay the first one
          const { lines, tool } = makeTool(() => Effect.tap(wait, () => Cancelled.await))
          const { run, send, suspend, unread } = makeJob(Fanout.call(tool, { file: "a" }))
          assert.deepInclude(yield* suspend, { wakeAt: 24 * 3_600_000 })
          yield* TestClock.adjust("12 hours")
          assert.deepInclude(yield* suspend, { wakeAt: 24 * 3_600_000 })
          yield* TestClock.adjust(`${hours - 12} hours`)
          yield* send(Shipped, "P1")
          yield* TestClock.adjust("5 days")
          assert.deepInclude(yield* suspend, { signals: ["cancelled"] })
          yield* send(Cancelled, "end")
          assert.deepStrictEqual([yield* run, yield* unread, lines], [expected, left, ["a"]])
        })
      )

  it.effect("continues the timeout that 0.14.0 has stored", () =>
    Effect.gen(function* () {
      const { lines, tool } = makeTool(() => withinADay(Shipped.await))
      const { log, run, suspend } = makeJob(Fanout.call(tool, { file: "a" }))
      yield* restore(log, readFixtures().find(({ file }) => file === "0.14.0/stored/handlerTimeout.json")!.sessions)
      assert.deepInclude(yield* suspend, { wakeAt: 24 * 3_600_000 })
      yield* TestClock.adjust("1 day")
      assert.deepStrictEqual([yield* run, lines], ["late", []])
    })
  )

  it.effect("times out without any signal, once for each turn of a loop", () =>
    Effect.gen(function* () {
      const { tool } = makeTool(() => Effect.map(Effect.replicateEffect(withinADay(Shipped.await), 3), String))
      const { run, send, suspend } = makeJob(Fanout.call(tool, { file: "a" }))
      yield* Effect.andThen(suspend, TestClock.adjust("1 day"))
      yield* Effect.andThen(suspend, send(Shipped, "P1"))
      yield* Effect.andThen(suspend, TestClock.adjust("1 day"))
      assert.strictEqual(yield* run, "late,P1,late")
    })
  )
})

describe("a crash", () => {
  it.effect("at any tick loses no signal, and repeats none", () =>
    Effect.gen(function* () {
      for (let hasCrashed = true, tickCount = 1; hasCrashed; tickCount++) {
        const log = Log.memory()
        // from this tick on, the process reaches its log no more
        let ticksLeft = tickCount
        const lost = new Log.LogError({ reason: new Log.Unavailable({ cause: "killed" }) })
        const unlessDead = <A>(effect: Effect.Effect<A, Log.LogError>) =>
          Effect.suspend(() => (ticksLeft > 0 ? effect : Effect.fail(lost)))
        const open = (session: string) =>
          Effect.map(log.open(session), (opened): Log.Opened => ({
            ...opened,
            append: (tick) => (ticksLeft-- > 0 ? opened.append(tick) : undefined),
            flush: unlessDead(opened.flush),
            drop: (mail, isUsed) => unlessDead(opened.drop(mail, isUsed))
          }))
        const { tool } = { tool: Plan.effect(Shipped.await, Contract.readOnly) }
        const code = Effect.all([
          Effect.race(Cancelled.await, Shipped.await),
          Fanout.run(tool),
          Cancelled.await,
          Shipped.await
        ])
        const { run, send, unread } = makeJob(code, log)
        for (const value of ["1", "2", "4"]) yield* send(Shipped, value)
        yield* send(Cancelled, "3")
        hasCrashed = Exit.isFailure(yield* Effect.exit(makeJob(code, { ...log, open }).run))
        assert.deepStrictEqual([yield* run, yield* unread], [["1", "2", "3", "4"], []], `after ${tickCount} ticks`)
      }
    })
  )
})

describe("a bug beside a wait", () => {
  it.live("lets the mended job wait again", () =>
    Effect.gen(function* () {
      const withBranch = (branch: Effect.Effect<void>) =>
        Effect.tap(Effect.all([Shipped.await, branch], { concurrency: 2 }), () => Cancelled.await)
      const { log, run, send, suspend } = makeJob(withBranch(Effect.void))
      assert.include(defectOf(yield* Effect.exit(makeJob(withBranch(Effect.die("a bug")), log).run)), "a bug")
      yield* send(Shipped, "P1")
      assert.deepInclude(yield* suspend, { signals: ["cancelled"] })
      yield* send(Cancelled, "end")
      assert.deepStrictEqual(yield* run, ["P1", undefined])
    })
  )
})

describe("a sender", () => {
  it.effect("can repeat a signal that a newer schema rejects", () =>
    Effect.gen(function* () {
      const { log, run, send } = makeJob(Shipped.await)
      const Stricter = Signal.make("shipped", Schema.String.check(Schema.isMinLength(3)))
      for (const value of ["P1", "P2"]) yield* send(Shipped, value)
      yield* run
      assert.deepStrictEqual([yield* send(Stricter, "P1"), yield* send(Stricter, "P2")], [false, false])
      const error = yield* Effect.flip(Stricter.send(log, id, "P3", { id: "P3" }))
      assert.strictEqual(error.reason._tag, "MalformedSignal")
    })
  )

  it.effect("learns where its value is wrong, and stores nothing", () =>
    Effect.gen(function* () {
      const Paid = Signal.make("paid", Schema.Struct({ items: Schema.Array(Schema.Int) }))
      const { log, unread } = makeJob(Effect.void)
      const error = yield* Effect.flip(Paid.send(log, id, { items: [1, 2.5] }, { id: "1" }))
      assert.match(error.message, /signal "paid" does not reach job order: .* \/items\/1: Expected an integer/)
      assert.deepStrictEqual(yield* unread, [])
      assert.include(defectOf(yield* Effect.exit(Paid.send(log, id, { items: [] }, undefined as never))), "{ id }")
      assert.throws(() => Signal.make("toolscope/child", Schema.String), "does not begin with")
    })
  )

  it.effect("learns that the job has ended, and can always repeat", () =>
    Effect.gen(function* () {
      const { run, send, unread } = makeJob(Shipped.await)
      yield* Effect.forEach(["read", "missed"], (value) => send(Shipped, value))
      yield* run
      assert.deepNestedInclude(yield* Effect.flip(send(Shipped, "late")), {
        "reason._tag": "JobEnded",
        "reason.as": "succeeded"
      })
      const repeated = yield* Effect.forEach(["read", "missed", "late"], (value) => send(Shipped, value))
      assert.deepStrictEqual(
        [repeated, yield* unread],
        [
          [false, false, false],
          ["missed", "late"]
        ]
      )
    })
  )

  it.effect("learns of a stop before the job has run again", () =>
    Effect.gen(function* () {
      const { log, send, suspend } = makeJob(Shipped.await)
      yield* suspend
      yield* Session.stop(log, id)
      assert.nestedPropertyVal(yield* Effect.flip(send(Shipped, "late")), "reason.as", "stopped")
      assert.propertyVal(yield* suspend, "_tag", "Stopped")
    })
  )

  it.effect("is refused beyond the limits, unless it repeats itself", () =>
    Effect.gen(function* () {
      const { log, send, suspend } = makeJob(Effect.andThen(Cancelled.await, Cancelled.await))
      const large = Shipped.send(log, id, "ü".repeat(33_000), { id: "large" })
      assert.nestedPropertyVal(yield* Effect.flip(large), "reason._tag", "TooLarge")
      yield* send(Cancelled, "taken")
      yield* suspend
      for (let count = 0; count < 1_000; count++) yield* send(Shipped, `${count}`)
      assert.nestedPropertyVal(yield* Effect.flip(send(Shipped, "more")), "reason._tag", "TooMany")
      assert.deepStrictEqual([yield* send(Shipped, "7"), yield* send(Cancelled, "taken")], [false, false])
    })
  )
})

describe("a signal that the job cannot read", () => {
  const Strict = Signal.make("shipped", Schema.String.check(Schema.isPattern(/^P/)))
  const quietly = Effect.provide(Logger.layer([]))

  it.effect("reaches a person once, and is read after the schema is mended", () =>
    Effect.gen(function* () {
      const { log, send, suspend, unread } = makeJob(Strict.await)
      yield* send(Shipped, "parcel")
      yield* Effect.replicateEffect(suspend, 2)
      yield* TestClock.adjust("1 minute")
      const { items } = yield* Inbox.list(log)
      assert.deepStrictEqual([items.length, yield* unread, yield* Session.due(log)], [1, ["parcel"], []])
      assert.deepInclude(items[0], {
        owner: "person",
        why: 'its job cannot read the signal "shipped" with the id "parcel"'
      })
      assert.strictEqual(yield* makeJob(Shipped.await, log).run, "parcel")
      assert.deepStrictEqual((yield* Inbox.list(log)).items, [])
    }).pipe(quietly)
  )

  it.effect("stays listed after the job has taken the next one", () =>
    Effect.gen(function* () {
      const { log, run, send, unread } = makeJob(Strict.await)
      yield* Effect.forEach(["first", "second", "P3"], (value) => send(Shipped, value))
      assert.deepStrictEqual([yield* run, yield* unread], ["P3", ["first", "second"]])
      assert.lengthOf((yield* Inbox.list(log)).items, 2)
    }).pipe(quietly)
  )
})
