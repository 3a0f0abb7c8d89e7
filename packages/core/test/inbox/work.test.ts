import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { closed, hotel, open, pass, play, soldOut, summary } from "./support.ts"

const work = (log: Log.Log, tools: ReadonlyArray<Tool.Any>, options: Inbox.Options = {}) =>
  Effect.forkChild(Inbox.work(log, tools as ReadonlyArray<never>, options))

const whyOf = (log: Log.Log) => Effect.map(open(log), (items) => items.map(({ why }) => why).join())
const closings = (log: Log.Log) =>
  Effect.map(closed(log), (items) => items.map(({ closed }) => `${closed!.as} ${closed!.through}`))

describe("the runtime repeats a failed undo", () => {
  it.effect("with growing pauses, across restarts, and with the value of the call", () =>
    Effect.gen(function* () {
      const [log, { tool, trip, world }] = [Log.memory(), hotel(4)]
      yield* play(log, trip)
      const first = yield* work(log, [tool])
      yield* pass(5)
      yield* Fiber.interrupt(first)
      yield* work(log, [tool])
      yield* pass(20)
      assert.deepStrictEqual([world.rooms.size, yield* closings(log)], [0, ["undone undo"]])
      const times = (yield* closed(log))[0]!.tries!.map(({ at }) => Math.floor(at / 1_000))
      assert.deepStrictEqual(times, [1, 3, 7, 15])
      assert.deepStrictEqual(world.undos.at(-1), Option.some(new Date(7)))
    })
  )

  it.effect("in one of several workers, for ten minutes, and then tells a person once", () =>
    Effect.gen(function* () {
      const [log, { tool, trip, world }] = [Log.memory(), hotel(Infinity)]
      const paged: Array<string> = []
      yield* play(log, trip)
      for (let i = 0; i < 3; i++)
        yield* work(log, [tool], { onPerson: ({ why }) => Effect.sync(() => paged.push(why!)) })
      yield* pass(595, 5)
      assert.deepStrictEqual([paged, yield* summary(log)], [[], ["undo hotel runtime"]])
      yield* pass(20)
      const [entry] = yield* open(log)
      assert.deepStrictEqual(paged, [`the runtime has given up after ${world.undos.length - 1} tries`])
      assert.lengthOf(entry!.tries!, world.undos.length - 1)
      const gauge = (name: string) =>
        Effect.map(
          Metric.snapshot,
          (all) =>
            all.find(({ attributes, id }) => id === name && attributes?.["kind"] === "undo")!.state as { value: number }
        )
      assert.strictEqual((yield* gauge("toolscope.inbox.entries")).value, 1)
      assert.isAbove((yield* gauge("toolscope.inbox.age")).value, 600)

      world.failures = 0
      assert.strictEqual((yield* Inbox.retry(log, entry!.id)).owner, "runtime")
      yield* pass(1)
      assert.deepStrictEqual([world.rooms.size, yield* summary(log)], [0, []])
    })
  )

  it.effect("that a process began and never finished", () =>
    Effect.gen(function* () {
      const [log, first, second] = [Log.memory(), hotel(0, { millis: 3_000 }), hotel(0)]
      yield* Effect.forkChild(Session.run(first.trip, { id: "s", log }))
      yield* pass(1)
      yield* log.open("s")
      yield* work(log, [second.tool])
      yield* pass(4)
      assert.isEmpty(second.world.undos)
      yield* pass(5)
      assert.deepStrictEqual([second.world.undos.length, yield* closings(log)], [1, ["undone undo"]])
    })
  )

  it.effect("not after a person has kept the change, and not with undoFor 0", () =>
    Effect.gen(function* () {
      const [log, { tool, trip, world }] = [Log.memory(), hotel(2)]
      yield* play(log, trip, { id: "a" })
      yield* Inbox.close(log, (yield* open(log))[0]!.id, "kept")
      yield* play(log, trip, { id: "b" })
      yield* work(log, [tool], { undoFor: 0 })
      yield* pass(10)
      assert.deepStrictEqual([world.undos.length, yield* whyOf(log)], [2, "the option undoFor is 0"])
    })
  )

  it.effect("and a person who wants to keep the change learns that it is gone", () =>
    Effect.gen(function* () {
      const [log, { tool, trip }] = [Log.memory(), hotel(1, { millis: 3_000 })]
      yield* play(log, trip)
      yield* work(log, [tool])
      yield* pass(2)
      const keeping = yield* Effect.forkChild(Effect.flip(Inbox.close(log, (yield* open(log))[0]!.id, "kept")))
      yield* pass(4)
      assert.include((yield* Fiber.join(keeping)).message, "already closed as undone, by the runtime")
    })
  )
})

describe("a late undo removes no new change", () => {
  for (const name of ["hotel", "motel"])
    it.effect(`it passes to a person once the session calls ${name} on that resource`, () =>
      Effect.gen(function* () {
        const [log, first, other] = [
          Log.memory(),
          hotel(1, { resource: "rooms" }),
          hotel(0, { name, resource: "rooms" })
        ]
        yield* play(log, Effect.andThen(first.trip, Fanout.call(other.tool, { room: 1 })))
        yield* work(log, [first.tool])
        yield* pass(10)
        assert.lengthOf(first.world.undos, 1)
        assert.include(yield* whyOf(log), "has begun another write")
        assert.strictEqual((yield* Effect.flip(Inbox.retry(log, (yield* open(log))[0]!.id))).reason._tag, "BadRequest")
      })
    )

  it.effect("but the other writes of its own plan, and of other tools, do not count", () =>
    Effect.gen(function* () {
      const [log, { tool, world }, other] = [Log.memory(), hotel(2), hotel(0, { name: "motel" })]
      const rooms = [1, 2, 3].map((room) => Plan.call(tool, { room }))
      const trip = Effect.ignore(Fanout.run(Plan.atomic(Plan.all([...rooms, soldOut]))))
      yield* play(log, Effect.andThen(trip, Fanout.call(other.tool, { room: 1 })))
      yield* work(log, [tool])
      yield* pass(3)
      assert.deepStrictEqual([world.rooms.size, yield* summary(log)], [0, []])
    })
  )

  it.effect("a write waits for the undo in flight, also in the next process", () =>
    Effect.gen(function* () {
      const [log, { tool, trip, world }] = [Log.memory(), hotel(1, { millis: 4_000 })]
      yield* play(log, trip)
      yield* work(log, [tool])
      yield* pass(2)
      assert.lengthOf(world.undos, 2)
      yield* play({ ...log }, Effect.andThen(trip, Fanout.call(tool, { room: 1 })))
      yield* pass(10)
      assert.deepStrictEqual([[...world.rooms], yield* closings(log)], [[1], ["undone undo"]])
    })
  )
})

describe("the runtime uses only the call's own tool, contract and services", () => {
  class Tenant extends Context.Service<Tenant, string>()("Tenant") {}
  const { plan, tool, trip, world } = hotel(Infinity)
  const stranger = hotel(0)
  const Plain = Tool.make("plain", { contract: Contract.readOnly, handler: () => Effect.ignore(Fanout.run(plan)) })
  const Trip = Tool.composite("trip", { tools: [tool], handler: () => trip })
  const gated = Tool.make("gated", {
    contract: Contract.compensable({ compensate: "atCommit" }),
    handler: () => Commit.run(Effect.void, { compensate: () => Effect.fail("403") })
  })
  const cases: Record<string, readonly [Effect.Effect<unknown, unknown>, ReadonlyArray<Tool.Any>]> = {
    "was not given its tool": [trip, []],
    "contract of its tool has changed": [trip, [hotel(0, { resource: "rooms" }).tool]],
    "no longer accepts its parameters": [
      trip,
      [Object.create(tool, { parameters: { value: Schema.Struct({ suite: Schema.String }) } })]
    ],
    "services that its program or a handler had provided": [Effect.provideService(trip, Tenant, "b"), [tool]],
    "did not list its tool": [Fanout.call(Plain, {}), [stranger.tool]],
    "only its handler knew": [Fanout.run(Plan.atomic(Plan.all([Plan.call(gated), soldOut]))), [gated]]
  }
  for (const [why, [program, tools]] of Object.entries(cases))
    it.effect(`a person decides: ${why}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* play(log, program)
        const before = world.undos.length
        yield* work(log, tools)
        yield* pass(3)
        assert.include(yield* whyOf(log), why)
        assert.deepStrictEqual([world.undos.length, stranger.world.undos], [before, []])
      })
    )

  it.effect("it takes the tool from the list of the tool around it", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* play(log, Fanout.call(Trip, {}))
      const before = world.undos.length
      yield* work(log, [stranger.tool, Trip])
      yield* pass(2)
      assert.deepStrictEqual([world.undos.length, stranger.world.undos], [before + 1, []])
    })
  )

  it.effect("a person decides about the ticks of an earlier release", () =>
    Effect.gen(function* () {
      const [log, old] = [Log.memory(), Log.memory()]
      yield* play(log, trip)
      const { append } = yield* old.open("s")
      for (const tick of yield* log.read("s"))
        append(JSON.parse(JSON.stringify(tick, (key, value) => (key === "reach" ? undefined : value))))
      assert.strictEqual(yield* whyOf(old), "it is older than Toolscope 0.3")
    })
  )

  it.effect("and about an entry on which no process works", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* play(log, trip)
      yield* pass(70, 70)
      assert.strictEqual(yield* whyOf(log), "no process with its tools is working on it")
    })
  )
})

describe("a change in doubt", () => {
  const paying = (handler: Effect.Effect<unknown, unknown>, probe?: () => Effect.Effect<boolean, unknown>, more = {}) =>
    Tool.make("pay", {
      contract: Contract.make({ effect: "destructive", ...(probe && { probe }), ...more }),
      timeout: "50 millis",
      handler: () => handler as Effect.Effect<unknown>
    })

  for (const hasHappened of [true, false])
    it.effect(`is probed again until the probe says ${hasHappened}`, () =>
      Effect.gen(function* () {
        let probes = 0
        const [log, Pay] = [
          Log.memory(),
          paying(Effect.never, () => (++probes < 4 ? Effect.fail("down") : Effect.succeed(hasHappened)))
        ]
        yield* play(log, Fanout.call(Pay, {}))
        yield* work(log, [Pay])
        yield* pass(10)
        assert.deepStrictEqual(yield* closings(log), [hasHappened ? "happened probe" : "notHappened probe"])
      })
    )

  it.effect("passes to a person after a day, whose callback is repeated until it works", () =>
    Effect.gen(function* () {
      const [log, Pay] = [Log.memory(), paying(Effect.never, () => Effect.fail("down"))]
      let pages = 0
      yield* play(log, Fanout.call(Pay, {}))
      // a worker for a moment in each hour, because a day has too many seconds
      for (let hour = 0; hour <= 25; hour++) {
        assert.isAtMost(pages, hour <= 24 ? 0 : 2)
        const worker = yield* work(log, [Pay], {
          onPerson: () => (++pages === 1 ? Effect.fail("no pager") : Effect.void)
        })
        yield* pass(6)
        yield* Fiber.interrupt(worker)
        yield* pass(3_600, 3_600)
      }
      assert.deepStrictEqual([pages, yield* summary(log)], [2, ["doubt pay person"]])
    })
  )

  const deaf = Effect.uninterruptible(Effect.sleep("40 seconds"))
  const late = {
    "that commits at start": [deaf, {}, "happened"],
    "at the gate": [Commit.run(deaf), { commit: "marked" }, "happened"],
    "that says nothing happened": [
      Effect.uninterruptible(Effect.andThen(deaf, Effect.fail("no"))),
      { failure: "nothing" },
      "notHappened"
    ]
  } as const
  for (const [name, [handler, more, as]] of Object.entries(late))
    it.effect(`is not probed while its call may act, and is closed by a late answer ${name}`, () =>
      Effect.gen(function* () {
        const [log, Pay] = [
          Log.memory(),
          paying(handler, () => Effect.succeed(false), { interruption: "never", ...more })
        ]
        yield* play(log, Fanout.call(Pay, {}))
        // the late answer can no longer reach the ticks
        yield* log.open("s")
        yield* work(log, [Pay])
        yield* pass(30)
        assert.deepStrictEqual(yield* summary(log), ["doubt pay runtime"])
        yield* pass(15)
        assert.deepStrictEqual(yield* closings(log), [`${as} lateAnswer`])
      })
    )

  it.effect("is probed once the process that left its call behind shows no sign of life", () =>
    Effect.gen(function* () {
      const [log, Pay] = [Log.memory(), paying(Effect.uninterruptible(Effect.never), () => Effect.succeed(true))]
      yield* play(log, Fanout.call(Pay, {}))
      yield* work({ ...log }, [Pay])
      yield* pass(10)
      assert.deepStrictEqual(yield* summary(log), ["doubt pay runtime"])
      yield* pass(10)
      assert.deepStrictEqual(yield* closings(log), ["happened probe"])
    })
  )

  it.effect("that was left behind in a failed scope is undone once its process is gone", () =>
    Effect.gen(function* () {
      let undos = 0
      const Pay = paying(Effect.uninterruptible(Effect.never), undefined, {
        compensate: () => Effect.sync(() => undos++)
      })
      const log = Log.memory()
      yield* play(log, Fanout.run(Plan.atomic(Plan.all([Plan.call(Pay), soldOut]))))
      assert.deepStrictEqual(yield* summary(log), ["undo pay runtime"])
      yield* work({ ...log }, [Pay])
      yield* pass(20)
      assert.deepStrictEqual([undos, yield* closings(log)], [1, ["undone undo"]])
    })
  )
})
