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
import { act, read, runOnce } from "./replays.ts"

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
    const run = yield* Effect.forkChild(Session.run(program, { id: "s", log, ...options }))
    yield* TestClock.adjust(millis)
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
})

it.effect("a stop during a suspension waits for its undos", () =>
  Effect.gen(function* () {
    const { book, interrupt, log } = worldOf()
    const asks = Effect.andThen(
      Effect.addFinalizer(() => Effect.sleep(400)),
      Question.ask({ prompt: "Sure?", schema: Schema.Boolean })
    )
    const plan = Plan.atomic(Plan.all([Plan.call(book("flight", 0)), read(Effect.scoped(asks))]))
    assert.deepStrictEqual(yield* interrupt(Fanout.run(plan), 50), ["flight", "undo flight"])
    assert.strictEqual(yield* Session.status(log, "s"), "interrupted")
  })
)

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

  it.effect("leaves the session as it was if the replay takes longer than drain", () =>
    Effect.map(stoppedAfter(60_000), (end) => assert.deepStrictEqual(end, [["lock", "flight"], "open"]))
  )
})
