/**
 * A replay takes almost no time. A program that measures time must still take the same path as before.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Cache from "effect/Cache"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { isThorough } from "../../../../../scripts/vitest/effort.ts"
import { dyingLog, runProcess } from "../process.ts"

/** Runs a call that takes 10 ms, and returns its name. */
type Call = (name: string) => Effect.Effect<string, unknown>

const for250 = Schedule.upTo(Schedule.spaced(100), { duration: 250 })
const retried = (call: Call, name: string) =>
  Effect.catch(Effect.retry(Effect.flip(call(name)), for250), () => call(`instead of ${name}`))

const programs: Record<string, (call: Call) => Effect.Effect<unknown, unknown>> = {
  "repeats a call for some time": (call) => Effect.repeat(call("mail"), for250),
  "retries a call for some time, and then makes another": (call) => retried(call, "book"),
  "does that in two branches": (call) =>
    Effect.all([retried(call, "book"), Effect.delay(retried(call, "pay"), 35)], { concurrency: 2 }),
  "reads the clock in a loop of calls": (call) =>
    Effect.gen(function* () {
      const end = 35 + (yield* Clock.currentTimeMillis)
      while ((yield* Clock.currentTimeMillis) < end) yield* call("poll")
      yield* call("give up")
    }),
  "caches a result for some time": (call) =>
    Effect.flatMap(Effect.cachedWithTTL(call("token"), 150), (token) =>
      Effect.forEach([1, 2, 3, 4], (n) => Effect.andThen(token, Effect.delay(call(`use ${n}`), 90)))
    ),
  "uses a cached result last in one branch, while another branch waits": (call) =>
    Effect.flatMap(Effect.cachedWithTTL(call("token"), 150), (token) =>
      Effect.all([Effect.all([token, call("use"), token]), Effect.sleep(300)], { concurrency: 2 })
    ),
  "caches a result in one branch, and needs it after a longer one": (call) =>
    Effect.flatMap(Effect.cachedWithTTL(call("token"), 150), (token) =>
      Effect.all([Effect.all([token, Effect.sleep(300)], { concurrency: 2 }), token, call("use")])
    ),
  "looks up a key again after its entry in a `Cache` has expired": (call) =>
    Effect.flatMap(Cache.make({ capacity: 1, timeToLive: 150, lookup: call }), (cache) =>
      Effect.forEach([1, 2, 3], (n) => Effect.andThen(Cache.get(cache, "token"), Effect.delay(call(`use ${n}`), 90)))
    ),
  "throttles a stream that only sometimes exceeds the rate": (call) =>
    Stream.make(1, 2, 4).pipe(
      Stream.flatMap((n) => Stream.make(n, n)),
      Stream.rechunk(1),
      Stream.throttle({ cost: () => 1, units: 1, duration: 25 }),
      Stream.runForEach((n) => Effect.replicateEffect(call(`mail ${n}`), n))
    )
}

describe.each(Object.entries(programs))("a program that %s", (_, programOf) => {
  const run = (log: Log.Log, made: Array<string> = []) => {
    const call: Call = (name) => {
      const act = Effect.sync(() => (made.push(name), name))
      return Fanout.run(Plan.effect(Effect.delay(act, 10), Contract.readOnly))
    }
    return Session.run(programOf(call), { id: "s", log, onInterrupt: "handOver", drain: 20 })
  }
  /** Continues the session after a long time without a process. Returns the results of all its fan-outs. */
  const finish = async (log: Log.Log, made?: Array<string>) => {
    // the clock must not move before the replay has caught up, which takes many turns
    const { exit } = await runProcess(Effect.delay(run(log, made), 5_000), undefined, 100)
    assert.deepStrictEqual(Exit.asVoid(exit!), Exit.void)
    return Effect.runSync(Session.runs(log, "s")).map(({ report }) => report.value)
  }

  it("makes no calls when it runs again after finishing", async () => {
    const [log, made] = [Log.memory(), [] as Array<string>]
    const expected = await finish(log)
    assert.deepStrictEqual(await finish(log, made), expected)
    assert.deepStrictEqual(made, [])
  })

  it("makes the same calls after a crash at any tick", async () => {
    const expected = await finish(Log.memory())
    for (let ticks = 1, hasCrashed = true; hasCrashed; ticks += isThorough ? 1 : 5) {
      const memory = Log.memory()
      const { isAlive, log } = dyingLog(memory, ticks)
      await runProcess(run(log), isAlive)
      hasCrashed = !isAlive()
      assert.sameMembers(await finish(memory), expected, `after ${ticks} ticks`)
    }
  })

  it("makes the same calls after a handover at any time", async () => {
    const expected = await finish(Log.memory())
    for (let millis = 5; millis < 450; millis += isThorough ? 27 : 108) {
      const log = Log.memory()
      await runProcess(Effect.timeoutOption(run(log), millis))
      assert.sameMembers(await finish(log), expected, `after ${millis} ms`)
    }
  })
})

it("a program reads the real time once its replay has caught up, and a handler always does", async () => {
  const log = Log.memory()
  const waits = (millis: number) =>
    Fanout.run(Plan.effect(Effect.delay(Clock.currentTimeMillis, millis), Contract.readOnly))
  const read: Array<number> = []
  const program = Effect.gen(function* () {
    const clock = yield* Clock.clockWith(Effect.succeed)
    const inHandler = Effect.sync(() => read.push(clock.currentTimeMillisUnsafe()))
    const slow = Fanout.run(Plan.effect(Effect.andThen(inHandler, Effect.sleep(100)), Contract.readOnly))
    yield* Effect.all([slow, Effect.andThen(waits(30), waits(10))], { concurrency: 2 })
    return yield* Clock.currentTimeMillis
  })
  const run = Session.run(program, { id: "s", log, onInterrupt: "handOver", drain: 0 })
  await runProcess(Effect.timeoutOption(run, 50))
  const { exit } = await runProcess(Effect.delay(run, 5_000))
  assert.deepStrictEqual([exit, read], [Exit.succeed(5_100), [0, 5_000]])
})

it("a replay advances the clock by a nested program's duration only after that program ends", async () => {
  const log = Log.memory()
  const call = Fanout.run(Plan.effect(Effect.sleep(10), Contract.readOnly))
  const nested = (id: string) => Session.run(Effect.sleep(300), { id, log })
  const parts: Array<Effect.Effect<unknown, unknown>> = [nested("a"), call, nested("b"), call]
  const program = Effect.gen(function* () {
    const start = yield* Clock.currentTimeMillis
    return yield* Effect.forEach(parts, (part) =>
      Effect.andThen(
        part,
        Effect.map(Clock.currentTimeMillis, (now) => now - start)
      )
    )
  })
  const run = Session.run(program, { id: "s", log })
  for (const name of ["the first run", "the replay"])
    assert.deepStrictEqual((await runProcess(run, undefined, 100)).exit, Exit.succeed([300, 310, 610, 620]), name)
})

it("a part that the replay skips does not advance the clock of a parallel branch", async () => {
  const log = Log.memory()
  const program = Effect.gen(function* () {
    const session = yield* Session.make()
    const start = yield* Clock.currentTimeMillis
    const since = Effect.map(Clock.currentTimeMillis, (now) => now - start)
    const part = session.once(Effect.repeat(Effect.sleep(100), { times: 2 }), { success: Schema.Void })
    return yield* Effect.all([Effect.andThen(part, since), Effect.delay(since, 10)], { concurrency: 2 })
  })
  const run = Session.run(Effect.scoped(program), { id: "s", log })
  for (const name of ["the first run", "the replay"])
    assert.deepStrictEqual((await runProcess(run, undefined, 100)).exit, Exit.succeed([300, 10]), name)
})

it("every replay sees the same time after a result that came during a handover", async () => {
  const log = Log.memory()
  const call = (millis: number) => Fanout.run(Plan.effect(Effect.sleep(millis), Contract.readOnly))
  const program = Effect.flatMap(Effect.cachedWithTTL(call(10), 250), (token) =>
    Effect.andThen(token, Effect.all([Effect.all([call(100), token, Effect.sleep(10)]), call(400)], { concurrency: 2 }))
  )
  const run = Session.run(program, { id: "s", log, onInterrupt: "handOver" })
  await runProcess(Effect.timeoutOption(run, 50))
  const { exit } = await runProcess(run, undefined, 100)
  assert.deepStrictEqual([exit?._tag, (await runProcess(run, undefined, 100)).exit], ["Success", exit])
})

it("a loop that sleeps until a deadline pauses only once on replay, despite a small clock difference", async () => {
  const log = Log.memory()
  const program = (late: { millis: number }) =>
    Effect.gen(function* () {
      // `Stream.timeout` and `RcMap` have such a loop
      const deadline = 100 + (yield* Clock.currentTimeMillis)
      late.millis = 2
      let pauses = 0
      for (let left; (left = deadline - (yield* Clock.currentTimeMillis)) > 0; pauses++) yield* Effect.sleep(left)
      yield* Fanout.run(Plan.effect(Effect.void, Contract.readOnly))
      return pauses
    })
  const run = Effect.clockWith((clock) => {
    const late = { millis: 0 }
    const computing: Clock.Clock = Object.assign(Object.create(clock) as Clock.Clock, {
      currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe() + late.millis,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + BigInt(late.millis * 1e6)
    })
    return Effect.provideService(Session.run(program(late), { id: "s", log }), Clock.Clock, computing)
  })
  for (const name of ["the first run", "the replay"])
    assert.deepStrictEqual((await runProcess(run, undefined, 100)).exit, Exit.succeed(1), name)
})

it("a program's clock keeps running after the system clock is set back", async () => {
  const run = Effect.clockWith((clock) => {
    let correction = 0
    const corrected: Clock.Clock = Object.assign(Object.create(clock) as Clock.Clock, {
      currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe() + correction
    })
    const program = Effect.andThen(Effect.sleep(100), () => {
      correction = -60_000
      const timedOut = Effect.timed(Stream.runDrain(Stream.timeout(Stream.never, 1_000)))
      return Effect.map(timedOut, ([duration]) => Duration.toMillis(duration))
    })
    return Effect.provideService(Session.run(program, { id: "s", log: Log.memory() }), Clock.Clock, corrected)
  })
  assert.deepStrictEqual((await runProcess(run, undefined, 100)).exit, Exit.succeed(1_000))
})

it("a sleep that the log does not store leaves the replay's clock alone", async () => {
  const log = Log.memory()
  const program = Effect.gen(function* () {
    const clock = yield* Clock.clockWith(Effect.succeed)
    const start = yield* Clock.currentTimeMillis
    // an agent sleeps like this while it lists its tools
    yield* Effect.setContext(clock.sleep(Duration.millis(5)), Context.empty())
    yield* Effect.sleep(100)
    const elapsed = (yield* Clock.currentTimeMillis) - start
    yield* Effect.replicateEffect(Effect.sleep(500), 2)
    return elapsed
  })
  const run = Session.run(program, { id: "s", log })
  for (const name of ["the first run", "the replay"]) {
    const { exit } = await runProcess(run, undefined, 100)
    assert.closeTo(Effect.runSync(exit!), 105, 5, name)
  }
})
