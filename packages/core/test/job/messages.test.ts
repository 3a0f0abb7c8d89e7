/**
 * Messages to stored programs. Each `Session.run` stands for a separate process.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { wrapLog } from "./process.ts"
import { ask, finish, inSession, runOnce } from "./replays.ts"

const contents = (messages: ReadonlyArray<Session.Message>) => messages.map(({ content }) => content)

/** Reads messages, works, and reads messages again. */
const worker = (work: Effect.Effect<unknown>, fanout: Session.FanoutOptions = {}) =>
  Effect.gen(function* () {
    const session = yield* Session.make()
    const before = contents(yield* session.receive)
    const plan = Plan.settled(Plan.effect(work, Contract.readOnly))
    const result = yield* Effect.exit(session.fanout(plan, fanout))
    const after = contents(yield* session.receive)
    return { before, after, stoppedBy: session.reports()[0]?.calls[0]?.stoppedBy, isSuccess: result._tag === "Success" }
  }).pipe(Effect.scoped)

describe("messages to a program", () => {
  it.effect("wait until the program takes them, and arrive once, in order, in every run", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      assert.strictEqual(yield* Session.send(log, "s", "a"), 1)
      assert.strictEqual(yield* Session.send(log, "s", { text: "b" }), 2)
      const run = Session.run(worker(Effect.orDie(Session.send(log, "s", "c"))), { id: "s", log })
      const first = yield* run
      assert.deepStrictEqual([first.before, first.after], [["a", { text: "b" }], ["c"]])
      assert.deepStrictEqual(yield* run, first)
      assert.strictEqual(yield* Session.send(log, "s", "d"), 4)
      const { after, before } = yield* run
      assert.deepStrictEqual(
        [before, after],
        [
          ["a", { text: "b" }],
          ["c", "d"]
        ]
      )
    })
  )

  it.effect("do not move to an earlier place when the program runs again", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Question.ask({ prompt: "How many?", schema: Schema.Number })
      const run = Session.run(worker(ask), { id: "s", log })
      const suspended = yield* Effect.flip(run)
      assert(suspended._tag === "Suspended")
      yield* Session.send(log, "s", "late")
      yield* Session.answer(log, "s", suspended.questions[0]!.id, 3)
      const { after, before } = yield* run
      assert.deepStrictEqual([before, after], [[], ["late"]])
    })
  )

  it.effect("cost their sender and their reader the same, however many came before", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const used: Array<string> = []
      const log: Log.Log = {
        ...memory,
        read: (id) =>
          Effect.andThen(
            Effect.sync(() => void used.push("read")),
            memory.read(id)
          ),
        open: (id) =>
          Effect.map(memory.open(id), (opened) => ({
            ...opened,
            drop: (mail, isUsed) =>
              Effect.andThen(
                Effect.sync(() => void used.push(`drop ${mail.question}`)),
                opened.drop(mail, isUsed)
              )
          }))
      }
      const all = Effect.scoped(Effect.flatMap(Session.make(), ({ receive }) => receive))
      for (let i = 1; i <= 4; i++) {
        yield* Session.send(log, "s", i)
        assert.deepStrictEqual(
          contents(yield* Session.run(all, { id: "s", log })),
          Array.from({ length: i }, (_, n) => n + 1)
        )
      }
      assert.deepStrictEqual(used, ["read", "drop message 1", "drop message 2", "drop message 3", "drop message 4"])
    })
  )

  it.effect("of many senders at one moment have numbers of their own", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const numbers = yield* Effect.all(
        Array.from({ length: 20 }, (_, i) => Session.send(log, "s", i)),
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual(
        [...numbers].sort((a, b) => a - b),
        Array.from({ length: 20 }, (_, i) => i + 1)
      )
    })
  )

  it.effect("may be taken by a handler. If it runs again, it gets them again; once it has ended, nobody does", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const marked = Contract.make({ effect: "additive", commit: "marked" })
      const asks = Question.ask({ prompt: "Go on?", schema: Schema.Boolean })
      const inside = Effect.scoped(
        Effect.gen(function* () {
          const session = yield* Effect.orDie(Session.make())
          const before = yield* session.receive
          yield* Effect.orDie(session.fanout(Plan.effect(asks, Contract.readOnly)))
          return contents([...before, ...(yield* session.receive)])
        })
      )
      const program = Effect.gen(function* () {
        const first = yield* Fanout.run(Plan.effect(inside, marked, { timeout: "Infinity" }))
        const { before } = yield* worker(Effect.void)
        return [first, before]
      })
      const run = Session.run(program, { id: "s", log })
      yield* Session.send(log, "s", "a")
      const suspended = yield* Effect.flip(run)
      assert(suspended._tag === "Suspended")
      yield* Session.send(log, "s", "b")
      yield* Session.answer(log, "s", suspended.questions[0]!.id, true)
      assert.deepStrictEqual(yield* run, [["a", "b"], []])
      yield* Session.send(log, "s", "c")
      assert.deepStrictEqual(yield* run, [["a", "b"], []])
    })
  )
})

describe("a message that stops a fan-out", () => {
  const stopFor = (message: Schema.Json) => (message === "stop" ? "somebody said stop" : undefined)

  it.effect("stops it while it runs, also if another process has sent it", () =>
    Effect.gen(function* () {
      for (const isHere of [true, false]) {
        const log = Log.memory()
        const run = Session.run(worker(Effect.never, { stopFor }), { id: "s", log })
        const fiber = yield* Effect.forkChild(run, { startImmediately: true })
        yield* Session.send({ ...log }, "s", "go on")
        yield* TestClock.adjust("5 seconds")
        yield* Session.send(isHere ? log : { ...log }, "s", "stop")
        yield* TestClock.adjust(isHere ? 0 : "1 second")
        const { after, stoppedBy } = yield* Fiber.join(fiber)
        assert.deepStrictEqual(stoppedBy, { source: "user", reason: "somebody said stop" })
        assert.deepStrictEqual(after, ["go on", "stop"])
      }
    })
  )

  it.effect("comes before an approval that was given after it", () =>
    Effect.gen(function* () {
      let paid = 0
      const log = Log.memory()
      const pay = Commit.run(Effect.sync(() => ++paid))
      const asked = Effect.andThen(Question.ask({ prompt: "Pay?", schema: Schema.Boolean }), pay)
      const marked = Contract.make({ effect: "additive", commit: "marked" })
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        yield* Effect.exit(
          session.fanout(Plan.all({ ask: Plan.effect(asked, marked), call: Plan.effect(pay, marked) }), {
            stopFor,
            approval: "always"
          })
        )
        return session.reports()[0]!.calls.map(({ outcome }) => outcome._tag)
      }).pipe(Effect.scoped)
      const run = Session.run(program, { id: "s", log })
      const suspended = yield* Effect.flip(run)
      assert(suspended._tag === "Suspended")
      yield* Session.send(log, "s", "stop")
      for (const { id } of suspended.questions) yield* Session.answer(log, "s", id, true)
      assert.deepStrictEqual(yield* run, ["Skipped", "Skipped"])
      assert.strictEqual(paid, 0)
    })
  )
})

describe("a session that runs in this process already", () => {
  it.effect("is left alone by a second run that waits for it", () =>
    Effect.gen(function* () {
      let runs = 0
      const log = Log.memory()
      const slow = Plan.effect(
        Effect.delay(
          Effect.sync(() => ++runs),
          "10 seconds"
        ),
        Contract.irreversible
      )
      const run = Session.run(Fanout.run(slow), { id: "s", log })
      const fibers = yield* Effect.forEach([1, 2, 3], () => Effect.forkChild(run, { startImmediately: true }))
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(yield* Fiber.joinAll(fibers), [1, 1, 1])
    })
  )
})

describe("a log that fails", () => {
  const down = Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "offline" }) }))
  /** The operation works until `breaks` has run. */
  const breaking = (operation: "mail" | "flush" | "drop") => {
    let isBroken = false
    const unless = <A, E>(effect: Effect.Effect<A, E>) =>
      Effect.suspend((): Effect.Effect<A, E | Log.LogError> => (isBroken ? down : effect))
    const memory = Log.memory()
    const log = wrapLog(memory, (opened) =>
      operation === "drop"
        ? { drop: (...args) => unless(opened.drop(...args)) }
        : { [operation]: unless(opened[operation] as Effect.Effect<unknown, Log.LogError>) }
    )
    return { breaks: Effect.sync(() => (isBroken = true)), log, memory }
  }

  it.effect.each(["mail", "flush", "drop"] as const)("in %s ends the program, and loses no message", (operation) =>
    Effect.gen(function* () {
      const { breaks, log, memory } = breaking(operation)
      const received: Array<unknown> = []
      const program = inSession((session) =>
        Effect.map(Effect.andThen(breaks, session.receive), (messages) => received.push(contents(messages)))
      ).pipe(Effect.uninterruptible)
      yield* Session.send(log, "s", "a")
      assert.deepStrictEqual([yield* runOnce(program, log), received], ["LogError", []])
      yield* runOnce(program, memory)
      assert.deepStrictEqual(received, [["a"]])
    })
  )

  it.effect("during a check for replies still lets the program suspend", () =>
    Effect.gen(function* () {
      const { breaks, log, memory } = breaking("mail")
      const program = Effect.andThen(breaks, Fanout.run(ask("go")))
      assert.strictEqual(yield* runOnce(program, log), "Suspended")
      assert.strictEqual(yield* finish(program, memory), "go")
    })
  )
})

it.effect("a handler that asks for messages during a handover leaves them to the next owner", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const received: Array<unknown> = []
    const inbox = inSession((session) => Effect.map(session.receive, (messages) => received.push(contents(messages))))
    const program = Fanout.run(Plan.effect(Effect.delay(inbox, 100), Contract.readOnly))
    yield* Session.send(log, "s", "a")
    yield* Effect.forkChild(Effect.timeout(Session.run(program, { id: "s", log, onInterrupt: "handOver" }), 10))
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual(received, [])
    yield* runOnce(program, log)
    assert.deepStrictEqual(received, [["a"]])
  })
)
