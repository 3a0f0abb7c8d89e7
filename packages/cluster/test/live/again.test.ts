/** `Program.again` begins a new round under the same id, and loses nothing of the past ones. */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Inbox, Session, Signal, Tool } from "@toolscope/core"
import { Encryption } from "@toolscope/durable"
import { Deferred, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { approve, awaitStatus, makeAlerts, poll, until } from "./checkout.ts"
import { runnerAt, startDatabases } from "./databases.ts"

const { databases } = await startDatabases()
const encryption = Encryption.make([Buffer.alloc(32, 7)])

const Go = Signal.make("go", Schema.Int)
const Loop = Program.make("Loop", { input: Schema.Int, success: Schema.Int })

const theLog = Effect.map(Effect.service(Runner.Runner), ({ log }) => log)
const send = (job: string, value: number) =>
  Effect.flatMap(theLog, (log) => Go.send(log, job, value, { id: `event ${value}` }))

/** The oldest first, for up to ten rounds. */
const listPastRounds = Effect.flatMap(theLog, (log) =>
  Effect.map(log.sessions, (sessions) =>
    sessions
      .map(({ id }) => id)
      .filter((id) => id.includes("#toolscope-round-"))
      .sort()
  )
)

const awaitRounds = (count: number) => poll(listPastRounds, ({ length }) => length === count)

const listEntries = Effect.flatMap(theLog, (log) => Effect.map(Inbox.list(log), ({ items }) => items))

/** Each round takes a signal and writes it. A negative one ends the job with its count of rounds. */
const makeLoop = () => {
  const writes: Array<string> = []
  const keys = new Set<string>()
  const Write = Tool.make("write", {
    parameters: Schema.Struct({ text: Schema.String }),
    contract: Contract.request(),
    handler: ({ text }) =>
      Effect.map(Attempt.current, ({ idempotencyKey }) => {
        writes.push(text)
        keys.add(idempotencyKey)
      })
  })
  const code = Effect.fnUntraced(function* (count: number) {
    const event = yield* Go.await
    if (event < 0) return count
    yield* Effect.orDie(Fanout.call(Write, { text: `${count}:${event}` }))
    return Program.again(count + 1)
  })
  return { code, keys, writes }
}

describe.each(databases)("on an encrypted %s", (_, newLog) => {
  const onRunner = (programs: Layer.Layer<never, never, Runner.Runner>, location = newLog()) =>
    Effect.provide(Layer.provideMerge(programs, runnerAt(location, { encryption })), { local: true })

  it.live("takes each signal once and in order, across rounds and a restart", () =>
    Effect.gen(function* () {
      const { code, keys, writes } = makeLoop()
      const location = newLog()
      yield* Effect.gen(function* () {
        for (const event of [10, 11]) yield* send("job", event)
        yield* Loop.start("job", 0)
        yield* awaitRounds(2)
        assert.deepInclude(yield* awaitStatus(Loop, "job", "AwaitsSignal"), { input: 0 })
      }).pipe(onRunner(Loop.layer(code), location))
      yield* Effect.gen(function* () {
        assert.isFalse(yield* send("job", 10))
        for (const event of [12, -1]) yield* send("job", event)
        assert.strictEqual(yield* Loop.runToEnd("job", 0), 3)
        assert.deepStrictEqual(
          (yield* Loop.list()).items.map(({ id }) => id),
          ["job"]
        )
      }).pipe(onRunner(Loop.layer(code), location))
      assert.deepStrictEqual(writes, ["0:10", "1:11", "2:12"])
      assert.strictEqual(keys.size, 3)
    })
  )

  it.live("has the same events for a reader who follows, comes late or reconnects", () => {
    const { code } = makeLoop()
    const readCalls = (after?: number) =>
      Loop.events("job", { after }).pipe(
        Stream.filter(({ type }) => type === "attempt.started"),
        Stream.map(({ cursor }) => cursor),
        Stream.runCollect
      )
    return Effect.gen(function* () {
      const following = yield* Effect.forkChild(readCalls())
      yield* Loop.start("job", 0)
      for (const event of [1, 2, 3, 4, 5, -1]) yield* send("job", event)
      const cursors = yield* Fiber.join(following)
      assert.isAtLeast(cursors.length, 11)
      assert.deepStrictEqual(
        cursors,
        [...new Set(cursors)].sort((a, b) => a - b)
      )
      assert.deepStrictEqual(yield* readCalls(), cursors)
      for (const [i, cursor] of cursors.entries())
        assert.deepStrictEqual(yield* readCalls(cursor), cursors.slice(i + 1))

      const log = yield* theLog
      yield* log.remove((yield* listPastRounds)[2]!)
      const remaining = yield* readCalls()
      assert.isBelow(remaining.length, cursors.length)
      assert.deepStrictEqual([remaining[0], remaining.at(-1)], [cursors[0], cursors.at(-1)])
      yield* log.remove("job")
      assert.isEmpty(yield* log.sessions)
    }).pipe(onRunner(Loop.layer(code)))
  })

  it.live("keeps its key and its parent, and can be stopped in a later round", () => {
    const { code, writes } = makeLoop()
    const Keyed = Program.make("Keyed", { input: Schema.Int, success: Schema.Int, key: () => "one" })
    const Parent = Program.make("Parent", { input: Schema.Int, success: Schema.Int })
    const live = Layer.merge(
      Keyed.layer(code),
      Parent.layer((count) => Effect.orDie(Keyed.run("first", count)))
    )
    return Effect.gen(function* () {
      yield* Parent.start("parent", 0)
      yield* awaitStatus(Parent, "parent", "AwaitsChildren")
      yield* Effect.andThen(send("second", 9), Keyed.start("second", 0))
      for (const event of [1, 2]) yield* send("first", event)
      yield* awaitRounds(2)
      yield* awaitStatus(Keyed, "second", "Queued")
      yield* send("first", -1)
      assert.strictEqual(yield* Parent.runToEnd("parent", 0), 2)
      yield* awaitRounds(3)
      assert.isTrue(yield* Keyed.stop("second"))
      yield* awaitStatus(Keyed, "second", "Failed")
      assert.deepStrictEqual(writes, ["0:1", "1:2", "0:9"])
    }).pipe(onRunner(live))
  })

  it.live("runs the finalizer of a stop that comes at the very end of a round", () => {
    const lastStep = Promise.withResolvers<void>()
    let cancellations = 0
    const step = (name: string, act: () => void) => Session.step(name, Effect.sync(act), { success: Schema.Void })
    const code = (count: number) =>
      Go.await.pipe(
        Effect.andThen(step("last", lastStep.resolve)),
        Effect.as(Program.again(count + 1)),
        Effect.onInterrupt(() => step("cancel", () => cancellations++))
      )
    return Effect.gen(function* () {
      const log = yield* theLog
      yield* Effect.andThen(Effect.flip(Loop.run("job", 0)), send("job", 1))
      yield* Effect.promise(() => lastStep.promise)
      assert.isTrue(yield* Session.stop(log, "job"))
      yield* awaitStatus(Loop, "job", "Failed")
      assert.strictEqual(cancellations, 1)
    }).pipe(onRunner(Loop.layer(code)))
  })

  it.live("gives later rounds the receipt of a write, and refuses it once that round is deleted", () => {
    const bank = { charges: 0 }
    const results: Array<string> = []
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ order: Schema.Int }),
      success: Schema.String,
      contract: Contract.once(["order"]),
      handler: () => Effect.sync(() => `receipt ${++bank.charges}`)
    })
    const live = Loop.layer(
      Effect.fnUntraced(function* (count) {
        yield* Go.await
        results.push(yield* Effect.orElseSucceed(Fanout.call(Pay, { order: 7 }), () => "refused"))
        return Program.again(count + 1)
      })
    )
    return Effect.gen(function* () {
      yield* Loop.start("job", 0)
      for (const event of [1, 2]) yield* send("job", event)
      const [first] = yield* awaitRounds(2)
      yield* (yield* theLog).remove(first!)
      yield* send("job", 3)
      yield* until(() => results.length === 3)
      assert.deepStrictEqual([results, bank.charges], [["receipt 1", "receipt 1", "refused"], 1])
    }).pipe(onRunner(live))
  })

  it.live("asks again in each round", () => {
    const paid: Array<number> = []
    const Pay = Tool.make("pay", {
      contract: Contract.request(),
      approval: "always",
      handler: () => Effect.sync(() => void paid.push(1))
    })
    const live = Loop.layer((count) => Effect.as(Effect.orDie(Fanout.call(Pay)), Program.again(count + 1)))
    return Effect.gen(function* () {
      yield* Loop.start("job", 0)
      yield* awaitStatus(Loop, "job", "AwaitsAnswer")
      yield* Effect.andThen(approve("job"), awaitRounds(1))
      yield* awaitStatus(Loop, "job", "AwaitsAnswer")
      assert.deepStrictEqual([paid.length, (yield* listEntries).length], [1, 1])
    }).pipe(onRunner(live))
  })

  it.live("moves the doubt of a call that it has left behind, which its late answer then closes", () =>
    Effect.gen(function* () {
      const [hasBegun, answer] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
      const Pay = Tool.make("pay", {
        contract: Contract.request(),
        handler: () =>
          Effect.uninterruptible(Effect.andThen(Deferred.succeed(hasBegun, undefined), Deferred.await(answer)))
      })
      const live = Loop.layer(
        Effect.fnUntraced(function* (count) {
          if (count > 0) return yield* Go.await
          // the end of the round interrupts this fiber
          yield* Effect.forkChild(Fanout.call(Pay, {}, { drain: 10 }))
          yield* Deferred.await(hasBegun)
          return Program.again(1)
        }),
        { inbox: makeAlerts() }
      )
      yield* Effect.gen(function* () {
        yield* Loop.start("job", 0)
        const [pastRound] = yield* awaitRounds(1)
        const [doubt] = yield* poll(listEntries, ({ length }) => length === 1)
        assert.deepInclude(doubt, { kind: "doubt", session: pastRound! })
        const log = yield* theLog
        yield* Deferred.succeed(answer, undefined)
        // the past round learns that the call can no longer act
        const isRelease = ({ question }: { readonly question: string }) => question.startsWith("released ")
        yield* poll(log.mail(`${pastRound!}#toolscope-inbox`), (records) => records.some(isRelease))
        yield* poll(listEntries, ({ length }) => length === 0)
      }).pipe(Effect.ensuring(Deferred.succeed(answer, undefined)), onRunner(live))
    })
  )
})

describe("after a deploy", () => {
  const [[, newFile]] = databases
  const onRunner = (programs: Layer.Layer<never, never, Runner.Runner>, file: string) =>
    Effect.provide(Layer.provideMerge(programs, runnerAt(file)), { local: true })

  it.live("a loop that has begun adopts it behind a patch", () =>
    Effect.gen(function* () {
      const file = newFile()
      const taken = new Set<number>()
      const makeLive = (endsRoundAt: (count: number) => Effect.Effect<boolean>) =>
        Loop.layer(
          Effect.fnUntraced(function* (first) {
            for (let count = first; ; count++) {
              const event = yield* Go.await
              if (event < 0) return count
              taken.add(event)
              if (yield* endsRoundAt(count)) return Program.again(count + 1)
            }
          })
        )
      yield* Effect.all([send("job", 1), Effect.flip(Loop.run("job", 0))]).pipe(
        onRunner(
          makeLive(() => Effect.succeed(false)),
          file
        )
      )
      yield* Effect.gen(function* () {
        for (const event of [2, 3, -1]) yield* send("job", event)
        assert.strictEqual(yield* Loop.runToEnd("job", 0), 3)
        assert.deepStrictEqual([[...taken], (yield* listPastRounds).length], [[1, 2, 3], 2])
      }).pipe(
        onRunner(
          makeLive((count) => Session.patched(`rounds ${count}`)),
          file
        )
      )
    })
  )

  it.live("the unreadable input of a round reaches a person, whose adopt replaces it", () =>
    Effect.gen(function* () {
      const file = newFile()
      yield* Effect.gen(function* () {
        yield* Effect.andThen(send("job", 1), Loop.start("job", 0))
        yield* Effect.andThen(awaitRounds(1), awaitStatus(Loop, "job", "AwaitsSignal"))
      }).pipe(onRunner(Loop.layer(makeLoop().code), file))

      const Even = Program.make("Loop", { input: Schema.Int.check(Schema.isMultipleOf(2)), success: Schema.Int })
      yield* Effect.gen(function* () {
        yield* send("job", -1)
        const status = yield* awaitStatus(Even, "job", "AwaitsOperator")
        assert.include(JSON.stringify(status), "pass a new input to adopt")
        yield* Even.adopt("job", 8)
        assert.deepInclude(yield* awaitStatus(Even, "job", "Succeeded"), { value: 8 })
      }).pipe(onRunner(Even.layer(makeLoop().code, { inbox: makeAlerts() }), file))
    })
  )
})

describe("on SQLite", () => {
  const onRunner = (programs: Layer.Layer<never, never, Runner.Runner>) =>
    Effect.provide(Layer.provideMerge(programs, Runner.sqlite(":memory:")), { local: true })

  it.live("an unreadable signal keeps its one entry through all rounds", () => {
    const { alerts, onPerson } = makeAlerts()
    return Effect.gen(function* () {
      yield* Signal.make("go", Schema.String).send(yield* theLog, "job", "ten", { id: "typo" })
      yield* Loop.start("job", 0)
      yield* until(() => alerts.length === 1)
      for (const event of [1, 2]) yield* send("job", event)
      yield* Effect.andThen(awaitRounds(2), awaitStatus(Loop, "job", "AwaitsOperator"))
      const entries = yield* listEntries
      assert.deepStrictEqual(
        entries.map(({ id, session }) => [id, session]),
        [[alerts[0]!.id, "job"]]
      )
    }).pipe(onRunner(Loop.layer(makeLoop().code, { inbox: { onPerson } })))
  })

  it.live("a write that stays for the payment of a past round is not offered for removal", () => {
    const hotel = { bookings: 0, cancellations: 0 }
    const bank = { isDown: true, charges: 0 }
    const parameters = Schema.Struct({ order: Schema.Int })
    const Book = Tool.make("book", {
      parameters,
      success: Schema.Int,
      contract: Contract.once(["order"]),
      handler: () => Effect.sync(() => ++hotel.bookings),
      compensate: () => Effect.sync(() => hotel.cancellations++)
    })
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ card: Schema.String }),
      failure: Schema.Struct({ status: Schema.Int }),
      contract: Contract.request({ landsWithin: 0 }),
      handler: () => (bank.isDown ? Effect.fail({ status: 504 }) : Effect.asVoid(Effect.sync(() => bank.charges++)))
    })
    const checkOut = (card: string) =>
      Fanout.atomic(Effect.andThen(Fanout.call(Book, { order: 7 }), Fanout.call(Pay, { card }, { final: true })))
    const live = Loop.layer(
      (count) => (count > 0 ? Go.await : Effect.as(Effect.orDie(checkOut("second")), Program.again(1))),
      { inbox: makeAlerts() }
    )
    return Effect.gen(function* () {
      const log = yield* theLog
      // a plain job leaves its booking with a payment in doubt, and the loop then pays for that booking
      yield* Effect.ignore(Session.run(checkOut("first"), { id: "request", log }))
      bank.isDown = false
      yield* Effect.andThen(Loop.start("job", 0), awaitRounds(1))
      const [doubt] = yield* listEntries
      yield* Inbox.close(log, doubt!.id, "notHappened")
      assert.deepStrictEqual([yield* listEntries, hotel, bank.charges], [[], { bookings: 1, cancellations: 0 }, 1])
    }).pipe(onRunner(live))
  })

  it.live(
    "a loop without it alerts once at 10,000 ticks, continues, and leaves no entry",
    () => {
      const { alerts, onPerson } = makeAlerts()
      const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void })
      const live = Loop.layer(
        () => Effect.andThen(Effect.orDie(Effect.replicateEffect(Fanout.call(Read), 5_001)), Go.await),
        { inbox: { onPerson } }
      )
      return Effect.gen(function* () {
        yield* Loop.start("job", 0)
        yield* Effect.repeat(Effect.sleep(200), { until: () => alerts.length > 0 })
        assert.include(alerts[0]!.error, "Program.again")
        assert.lengthOf(yield* listEntries, 1)
        yield* send("job", 5)
        assert.strictEqual(yield* Loop.runToEnd("job", 0), 5)
        assert.deepStrictEqual([yield* listEntries, alerts.length], [[], 1])
      }).pipe(onRunner(live))
    },
    120_000
  )
})
