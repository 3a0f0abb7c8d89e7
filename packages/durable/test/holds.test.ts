import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { SqliteLog } from "../src/index.ts"

it.effect("a held program starts no further call, in its running process or in the next, until it is released", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const { hold, release } = storeOf(log).holds!
    let payments = 0
    const pay = Fanout.run(
      Plan.effect(
        Effect.sync(() => ++payments),
        Contract.irreversible
      )
    )
    const run = (between: Effect.Effect<void> = Effect.void) =>
      Session.run(Effect.all([pay, between, pay]), { id: "s", log })
    assert.include((yield* Effect.flip(run(Effect.orDie(hold("s"))))).message, "can store nothing more")
    assert.include((yield* Effect.flip(run())).message, "is held after a restore")
    assert.strictEqual(payments, 1)
    yield* release("s")
    yield* run()
    assert.strictEqual(payments, 2)
  })
)

it.effect("the inbox repeats no undo of a held session", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    let undos = 0
    const compensate = () => (++undos === 1 ? Effect.fail("403") : Effect.void)
    const Book = Tool.make("book", {
      contract: Contract.make({ effect: "additive", compensate }),
      handler: () => Effect.void
    })
    const trip = Fanout.atomic(Effect.andThen(Fanout.run(Plan.call(Book)), Effect.fail("no car")))
    yield* Session.run(Effect.ignore(trip), { id: "s", log })
    yield* storeOf(log).holds!.hold("s")
    yield* Effect.forkChild(Inbox.work(log, [Book]))
    for (let i = 0; i < 20; i++) yield* TestClock.adjust(500)
    assert.strictEqual(undos, 1)
    yield* storeOf(log).holds!.release("s")
    while ((yield* Inbox.list(log)).items.length > 0) yield* TestClock.adjust(500)
    assert.strictEqual(undos, 2)
  })
)

it.effect("a process that has sent to a session begins at 1 again after its deletion", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    for (const text of ["a", "b"]) yield* Session.send(log, "s", text)
    yield* log.remove("s")
    assert.strictEqual(yield* Session.send(log, "s", "c"), 1)
  })
)
