/**
 * A call that was left behind is undone later. Until then, its undo is a part of the old plan.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"

const undoable = Contract.compensable({ compensate: "atCommit" })
const answers = Plan.effect(Effect.succeed(1), Contract.readOnly)
const fails = Plan.effect(Effect.delay(Effect.fail("bad"), 10), Contract.readOnly)
const deaf = Effect.uninterruptible(Effect.sleep(400))

const books = (log: Array<string>) =>
  Commit.run(
    Effect.sync(() => log.push("booked")),
    { compensate: () => Effect.sync(() => log.push("undone")) }
  )

/** Runs a plan that fails while a part of it is left behind, and then replans. */
const replanned = (part: Plan.Plan<unknown, unknown>, log: Array<string>) =>
  Effect.gen(function* () {
    const session = yield* Session.make({ id: "s" })
    const lost = session.fanout(Plan.atomic(Plan.all({ part, fails })), { drain: 20 })
    yield* Effect.forkChild(Effect.exit(lost), { startImmediately: true })
    yield* TestClock.adjust(50)
    const error = yield* Effect.flip(session.replan(answers))
    assert.strictEqual(error._tag === "SessionError" ? error.reason._tag : error._tag, "NotDrained")
    assert.deepStrictEqual(log, ["booked"])
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual(log, ["booked", "undone"])
    assert.strictEqual(session.quarantine.count(), 0)
    assert.strictEqual(yield* session.replan(answers), 1)
  })

describe("no new plan starts while an undo is still due", () => {
  it.effect("for an attempt that was left behind after its commit", () =>
    Effect.suspend(() => {
      const log: Array<string> = []
      return replanned(Plan.effect(Effect.andThen(books(log), deaf), undoable), log)
    })
  )

  it.effect("for an attempt that the new plan has stopped, and that is left behind by then", () =>
    Effect.gen(function* () {
      const log: Array<string> = []
      const session = yield* Session.make({ id: "s" })
      const old = Plan.atomic(Plan.effect(Effect.andThen(books(log), deaf), undoable))
      yield* Effect.forkChild(Effect.exit(session.fanout(old, { drain: 20 })), { startImmediately: true })
      yield* TestClock.adjust(10)
      const next = yield* Effect.forkChild(Effect.flip(session.replan(answers)), { startImmediately: true })
      yield* TestClock.adjust("1 second")
      const error = yield* Fiber.join(next)
      assert.strictEqual(error._tag === "SessionError" ? error.reason._tag : error._tag, "NotDrained")
      assert.deepStrictEqual(log, ["booked", "undone"])
    })
  )

  it.effect("for a call whose handler has left a reader behind", () =>
    Effect.suspend(() => {
      const log: Array<string> = []
      const inner = Plan.quorum(1, [Plan.effect(books(log), undoable), Plan.effect(deaf, Contract.readOnly)])
      const part = Effect.orDie(Fanout.run(inner, { drain: 0 }))
      return replanned(Plan.effect(part, Contract.readOnly), log)
    })
  )
})

describe("a change that a nested run undoes late", () => {
  const book = Effect.andThen(Commit.run(Effect.void, { compensate: () => Effect.sleep(10) }), deaf)
  const discarded = Plan.atomic(Plan.all([Plan.effect(book, undoable), fails]))
  // outlasts the call that is left behind
  const slow = Plan.effect(Effect.sleep(1_000), Contract.readOnly)
  const plans: Record<string, Plan.Plan<unknown, unknown>> = {
    child: Plan.settled(discarded),
    grandchild: Plan.effect(Effect.ignore(Fanout.run(discarded, { drain: 20 })), undoable)
  }

  for (const [depth, plan] of Object.entries(plans))
    for (const isHandedOver of [false, true])
      it.effect(
        `is not reported as committed unless its caller is marked as left behind (${depth}, handed over: ${isHandedOver})`,
        () =>
          Effect.gen(function* () {
            const log = Log.memory()
            const program = Fanout.run(Plan.effect(Fanout.run(Plan.all([plan, slow]), { drain: 20 }), undoable))
            const run = Session.run(program, { id: "s", log, onInterrupt: "handOver", drain: 0 })
            yield* Effect.forkChild(isHandedOver ? Effect.andThen(Effect.exit(Effect.timeout(run, 500)), run) : run)
            yield* TestClock.adjust("1 minute")
            const { calls, drained } = (yield* Session.runs(log, "s"))[0]!.report
            const isCommitted = calls[0]!.effects.some(({ state }) => state === "committed")
            assert.isTrue(drained)
            assert.isTrue(calls[0]!.leftBehind || !isCommitted)
          })
      )

  const inChild = Plan.effect(Effect.andThen(Fanout.run(Plan.effect(books([]), undoable)), deaf), undoable)
  for (const [where, part] of Object.entries({ "an undo scope": discarded, "no scope": Plan.all([inChild, fails]) }))
    it.effect(`does not delay the undo of its caller, if the call that was left behind in ${where} has ended`, () =>
      Effect.gen(function* () {
        const log: Array<string> = []
        const child = Fanout.run(Plan.all([Plan.settled(part), slow]), { drain: 20 })
        const caller = Plan.effect(Effect.andThen(books(log), child), undoable)
        const trip = Plan.atomic(
          Plan.all([caller, Plan.effect(Effect.delay(Effect.fail("bad"), 2_000), Contract.readOnly)])
        )
        const program = Fanout.run(Plan.all([Plan.settled(trip), Plan.effect(Effect.never, Contract.readOnly)]))
        // a slow log keeps the late undo from beginning before the child run has reported
        const memory = Log.memory()
        const open: Log.Log["open"] = (id) =>
          Effect.map(memory.open(id), (opened) => ({ ...opened, flush: Effect.delay(opened.flush, 1) }))
        yield* Effect.forkChild(Session.run(program, { id: "s", log: { ...memory, open } }))
        yield* TestClock.adjust(3_000)
        const seen = [...log]
        yield* TestClock.adjust("1 hour")
        assert.deepStrictEqual(seen, ["booked", "undone"])
      })
    )
})
