/**
 * The contract decides how a call ends whose process has died. The first process hangs at the moment of the crash, and another one takes over
 * its log.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, type Report, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { unsalted } from "../replays.ts"
import { withoutLateRequests } from "../../lateRequests.ts"

/** The effects that the outside world has seen, from all processes. */
class World {
  process = 0
  readonly ledger: Array<string> = []

  readonly write = (line: string): Effect.Effect<void> => Effect.sync(() => void this.ledger.push(unsalted(line)))

  /** The first process dies at this point. */
  readonly crash: Effect.Effect<void> = Effect.suspend(() => (this.process === 1 ? Effect.never : Effect.void))

  /** Starts the next process, and lets it work for a second. */
  readonly start = (plan: Plan.Plan<unknown, unknown>, log: Log.Log, options: Fanout.Options = {}) =>
    Effect.gen({ self: this }, function* () {
      this.process++
      const reports: Array<Report.Report> = []
      const program = Effect.flatMap(Fanout.start(plan, options), ({ report }) =>
        Effect.map(report, (one) => void reports.push(one))
      )
      yield* Effect.forkDetach(Session.run(Effect.scoped(program), { id: "s", log, ifRunning: "takeOver" }), {
        startImmediately: true
      })
      yield* TestClock.adjust("1 second")
      return reports[0]
    })

  /** Runs a call in two processes. Returns its outcome, the reason of its error, the states of its effects, and the ledger. */
  readonly recover = (handler: Effect.Effect<unknown>, contract: Contract.Contract) =>
    Effect.gen({ self: this }, function* () {
      const log = Log.memory()
      const plan = Plan.settled(Plan.effect(handler, contract))
      assert.isUndefined(yield* this.start(plan, log))
      const call = (yield* this.start(plan, log))!.calls[0]!
      const error =
        "error" in call.outcome ? (call.outcome.error as { readonly reason?: { readonly _tag: string } }) : {}
      const result: ReadonlyArray<unknown> = [
        call.outcome._tag,
        error.reason?._tag,
        call.effects.map(({ state }) => state),
        this.ledger
      ]
      return result
    })
}

class Hotel extends Context.Service<Hotel, string>()("Hotel") {}

const undo = (world: World) => (done: Contract.Done) => world.write(`undo ${done.key}`)

describe("after a crash", () => {
  it.effect("a call that had settled does not run again", () =>
    Effect.gen(function* () {
      const world = new World()
      const log = Log.memory()
      const plan = Plan.settled(
        Plan.all({
          settled: Plan.effect(world.write("mail"), Contract.irreversible),
          running: Plan.effect(world.crash, Contract.readOnly)
        })
      )
      yield* world.start(plan, log)
      const report = yield* world.start(plan, log)
      assert.deepStrictEqual(
        report!.calls.map(({ outcome }) => outcome._tag),
        ["Succeeded", "Succeeded"]
      )
      assert.deepStrictEqual(world.ledger, ["mail"])
    })
  )

  it.effect("a call that had not passed its gate runs again", () =>
    Effect.gen(function* () {
      const world = new World()
      const book = Effect.andThen(Effect.andThen(world.write("look"), world.crash), Commit.run(world.write("book")))
      assert.deepStrictEqual(yield* world.recover(book, Contract.make({ effect: "mutating", commit: "marked" })), [
        ...["Succeeded", undefined, ["committed"]],
        ["look", "look", "book"]
      ])
    })
  )

  it.effect("an effect that had been stored does not happen again, and its handler continues with its value", () =>
    Effect.gen(function* () {
      const world = new World()
      const book = Effect.andThen(Commit.run(world.write("book")), world.crash)
      assert.deepStrictEqual(yield* world.recover(book, Contract.make({ effect: "mutating", commit: "marked" })), [
        ...["Succeeded", undefined, ["committed"]],
        ["book"]
      ])
    })
  )

  it.effect("an effect in doubt is undone as its handler says at the commit, and does not happen again", () =>
    Effect.gen(function* () {
      const world = new World()
      const act = (name: string, crash: Effect.Effect<void>) =>
        Commit.run(Effect.andThen(world.write(name), crash), { compensate: () => world.write(`undo ${name}`) })
      const handler = Effect.andThen(act("flight", Effect.void), act("room", world.crash))
      const contract = Contract.make({ effect: "mutating", commit: "marked", compensate: "atCommit" })
      assert.deepStrictEqual(yield* world.recover(handler, contract), [
        ...["Failed", "NotRepeated", ["compensated", "compensated"]],
        ["flight", "room", "undo room", "undo flight"]
      ])
    }).pipe(withoutLateRequests)
  )

  it.effect("an effect in doubt that has no undo stays, and so do the earlier effects of its call", () =>
    Effect.gen(function* () {
      const world = new World()
      const room = Fanout.run(Plan.effect(world.write("room"), Contract.compensable({ compensate: undo(world) })))
      const handler = Effect.andThen(Effect.orDie(room), Commit.run(Effect.andThen(world.write("pay"), world.crash)))
      assert.deepStrictEqual(yield* world.recover(handler, Contract.make({ effect: "additive", commit: "marked" })), [
        ...["Unknown", "NotRepeated", ["unknown", "committed"]],
        ["room", "pay"]
      ])
    })
  )

  it.effect("an effect in doubt is not undone if an earlier effect of its call cannot be", () =>
    Effect.gen(function* () {
      const world = new World()
      const room = Commit.run(Effect.andThen(world.write("room"), world.crash), { compensate: undo(world) })
      const handler = Effect.andThen(Commit.run(world.write("pay")), room)
      assert.deepStrictEqual(yield* world.recover(handler, Contract.make({ effect: "additive", commit: "marked" })), [
        ...["Unknown", "NotRepeated", ["committed", "unknown"]],
        ["pay", "room"]
      ])
    })
  )

  for (const commit of ["marked", "atStart"] as const) {
    /** Acts, and dies before the result can be stored. */
    const pay = (world: World) => {
      const act = (key: string) => Effect.andThen(world.write(`pay ${key}`), world.crash)
      return commit === "marked" ? Commit.run(act) : act("s.1/#0")
    }
    const acts = { effect: "additive", commit } as const

    describe(`an effect in doubt of a tool with commit "${commit}"`, () => {
      it.effect("is repeated under its key if the contract is keyed", () =>
        Effect.gen(function* () {
          const world = new World()
          assert.deepStrictEqual(yield* world.recover(pay(world), Contract.make({ ...acts, repeat: "keyed" })), [
            ...["Succeeded", undefined, ["committed"]],
            ["pay s.1/#0", "pay s.1/#0"]
          ])
        })
      )

      it.effect("is repeated if its probe says that it did not happen, and not if it did", () =>
        Effect.gen(function* () {
          const cases: ReadonlyArray<readonly [boolean, ...ReadonlyArray<unknown>]> = [
            [
              false,
              "Succeeded",
              undefined,
              ["committed"],
              ["pay s.1/#0", "probe s.1/#0", "probe s.1/#0", "pay s.1/#0"]
            ],
            [true, "Unknown", "ProcessEnded", ["committed"], ["pay s.1/#0", "probe s.1/#0"]]
          ]
          for (const [happened, ...expected] of cases) {
            const world = new World()
            const probe = ({ key }: Contract.Done) => Effect.as(world.write(`probe ${key}`), happened)
            assert.deepStrictEqual(
              yield* world.recover(pay(world), Contract.make({ ...acts, probe, landsWithin: 200 })),
              expected
            )
          }
        })
      )

      it.effect("is undone if its call is stopped before it can be repeated", () =>
        Effect.gen(function* () {
          const world = new World()
          const log = Log.memory()
          const contract = Contract.make({ ...acts, repeat: "keyed", compensate: undo(world) })
          // the second call starts only after the crash, and then before the first one is repeated
          const fails = Plan.effect(Effect.fail("no"), Contract.readOnly)
          const plan = Plan.settled(Plan.atomic(Plan.all({ pays: Plan.effect(pay(world), contract), fails })))
          yield* world.start(plan, log, { concurrency: 1 })
          const [paid] = (yield* world.start(plan, log, { concurrency: 1 }))!.calls
          assert.deepStrictEqual(
            [paid!.outcome._tag, paid!.effects.map(({ state }) => state)],
            ["Cancelled", ["compensated"]]
          )
          assert.isTrue(world.ledger.at(-1)!.startsWith("undo"))
        }).pipe(withoutLateRequests)
      )

      it.effect("is undone if its contract says how: the call has failed, and nothing remains", () =>
        Effect.gen(function* () {
          const world = new World()
          const contract = Contract.make({ ...acts, compensate: undo(world) })
          assert.deepStrictEqual(yield* world.recover(pay(world), contract), [
            ...["Failed", "ProcessEnded", ["compensated"]],
            ["pay s.1/#0", "undo s.1/#0"]
          ])
        }).pipe(withoutLateRequests)
      )

      it.effect("is undone by a third process if the second dies during the undo", () =>
        Effect.gen(function* () {
          const world = new World()
          const log = Log.memory()
          const compensate = ({ key }: Contract.Done) =>
            Effect.andThen(
              world.write(`undo ${key}`),
              Effect.suspend(() => (world.process === 2 ? Effect.never : Effect.void))
            )
          const plan = Plan.settled(Plan.effect(pay(world), Contract.make({ ...acts, compensate })))
          yield* world.start(plan, log)
          assert.isUndefined(yield* world.start(plan, log))
          const [call] = (yield* world.start(plan, log))!.calls
          assert.deepStrictEqual([call!.outcome._tag, call!.effects[0]!.state], ["Failed", "compensated"])
          assert.deepStrictEqual(world.ledger, ["pay s.1/#0", "undo s.1/#0", "undo s.1/#0"])
        }).pipe(withoutLateRequests)
      )

      it.effect("is unknown otherwise, and neither repeated nor undone", () =>
        Effect.gen(function* () {
          const world = new World()
          const error = commit === "marked" ? "NotRepeated" : "ProcessEnded"
          assert.deepStrictEqual(yield* world.recover(pay(world), Contract.make(acts)), [
            ...["Unknown", error, ["unknown"]],
            ["pay s.1/#0"]
          ])
        })
      )
    })
  }

  it.effect("an undo that was under way is finished, beginning with the effect that it had reached", () =>
    Effect.gen(function* () {
      const world = new World()
      const log = Log.memory()
      const compensate = ({ key }: Contract.Done) =>
        Effect.andThen(world.write(`undo ${key}`), key.includes("first") ? world.crash : Effect.void)
      const contract = Contract.make({ effect: "additive", compensate })
      const plan = Plan.settled(
        Plan.atomic(
          Plan.all({
            first: Plan.effect(Effect.void, contract),
            second: Plan.effect(Effect.sleep(1), contract),
            fails: Plan.effect(Effect.delay(Effect.fail("no"), 2), Contract.readOnly)
          })
        )
      )
      yield* world.start(plan, log)
      const { calls } = (yield* world.start(plan, log))!
      assert.deepStrictEqual(
        calls.flatMap(({ effects }) => effects.map(({ state }) => state)),
        ["compensated", "compensated"]
      )
      assert.deepStrictEqual(world.ledger, ["undo s.1/second#0", "undo s.1/first#0", "undo s.1/first#0"])
    })
  )

  it.effect("an undo finds the services that its handler had at the commit", () =>
    Effect.gen(function* () {
      const world = new World()
      const log = Log.memory()
      const undo = Effect.flatMap(Hotel, (name) => world.write(`undo at the ${name}`))
      const handler = Commit.run(() => world.write("book"), { compensate: () => undo }).pipe(
        Effect.andThen(world.crash),
        Effect.andThen(Effect.fail("no")),
        Effect.provideService(Hotel, "Grand")
      )
      const marked = Contract.make({ effect: "mutating", commit: "marked", compensate: "atCommit" })
      const plan = Plan.settled(Plan.atomic(Plan.effect(handler, marked)))
      yield* world.start(plan, log)
      const { calls } = (yield* world.start(plan, log))!
      assert.strictEqual(calls[0]!.effects[0]!.state, "compensated")
      assert.deepStrictEqual(world.ledger, ["book", "undo at the Grand"])
    })
  )

  for (const [contract, attempts, title] of [
    [Contract.irreversible, 1, "that must not run again has cost its maximum"],
    [Contract.readOnly, 2, "that runs again pays once"]
  ] as const)
    it.effect(`a call ${title}`, () =>
      Effect.gen(function* () {
        const world = new World()
        const log = Log.memory()
        const handler = () => world.crash
        const plan = Plan.settled(Plan.call(Tool.make("pay", { contract, cost: { usd: 5 }, handler })))
        const options = { budget: { calls: 9, attempts: 9, costs: { usd: 9 } } }
        yield* world.start(plan, log, options)
        // the third process knows what the second one has charged
        for (let process = 2; process <= 3; process++) {
          const { budget, calls } = (yield* world.start(plan, log, options))!
          assert.strictEqual(calls[0]!.attempts, attempts)
          assert.deepStrictEqual(budget, {
            calls: { limit: 9, used: 1, reserved: 0 },
            attempts: { limit: 9, used: 1, reserved: 0 },
            usd: { limit: 9, used: 5, reserved: 0 }
          })
        }
      })
    )

  it.effect("an optional call does not use the budget of an essential one that has not started", () =>
    Effect.gen(function* () {
      const world = new World()
      const log = Log.memory()
      const reads = Plan.effect(world.crash, Contract.readOnly)
      const optional = Plan.all({ x: reads, y: reads, z: reads })
      const essential = Plan.effect(Effect.succeed("done"), Contract.readOnly)
      const plan = Plan.all({ optional: Plan.advisory(optional), essential })
      const options = { budget: { attempts: 2 }, concurrency: 1 }
      yield* world.start(plan, log, options)
      const { budget, status } = (yield* world.start(plan, log, options))!
      assert.strictEqual(status, "succeeded")
      assert.deepStrictEqual(budget, { attempts: { limit: 2, used: 2, reserved: 0 } })
    })
  )

  it.effect("an answer has not left the mailbox before the log had it", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const dropped: Array<string | undefined> = []
      /** A log that stores nothing until it is flushed, as some databases do. */
      const lazily = (opened: Log.Opened): Log.Opened => {
        const waiting: Array<Schema.Json> = []
        const store = Effect.sync(() => {
          for (const tick of waiting.splice(0)) opened.append(tick)
        })
        const asked = Effect.map(Session.questions(memory, "s"), ([question]) => void dropped.push(question?.state))
        return {
          ...opened,
          append: (tick) => void waiting.push(tick),
          flush: Effect.andThen(store, opened.flush),
          drop: (...mail) => Effect.andThen(asked, opened.drop(...mail))
        }
      }
      const log: Log.Log = { ...memory, open: (id) => Effect.map(memory.open(id), lazily) }
      const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
      const run = Session.run(Fanout.run(Plan.effect(ask, Contract.readOnly)), { id: "s", log })
      assert.strictEqual((yield* Effect.flip(run))._tag, "Suspended")
      yield* Session.answer(log, "s", "s.1/?0", 204)
      assert.strictEqual(yield* run, 204)
      assert.deepStrictEqual(dropped, ["answered"])
    })
  )

  it.effect("an answer is used once, even if the process died before it could remove it from the mailbox", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const keeps = (opened: Log.Opened): Log.Opened => ({ ...opened, drop: () => Effect.void })
      const log: Log.Log = { ...memory, open: (id) => Effect.map(memory.open(id), keeps) }
      const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
      const trip = Fanout.run(Plan.effect(Effect.all([ask, ask]), Contract.readOnly))
      const openQuestions = Effect.map(Effect.flip(Session.run(trip, { id: "s", log })), (error) =>
        error._tag === "Suspended" ? error.questions.map(({ id }) => id) : []
      )
      assert.deepStrictEqual(yield* openQuestions, ["s.1/?0"])
      yield* Session.answer(log, "s", "s.1/?0", 204)
      assert.deepStrictEqual(yield* openQuestions, ["s.1/?1"])
      assert.deepStrictEqual(yield* openQuestions, ["s.1/?1"])
      yield* Session.answer(log, "s", "s.1/?1", 101)
      assert.deepStrictEqual(yield* Session.run(trip, { id: "s", log }), [204, 101])
    })
  )
})
