/** A job outlives the outage of a read and a crash in a long wait, and a session belongs to its owner. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Clock, type Duration, Effect, Exit, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"
import { hangs, ok, untilQuiet } from "../support.ts"

type Run = Effect.Effect<unknown, unknown>

const inTime = Effect.fnUntraced(function* <A, E, R>(effect: Effect.Effect<A, E, R>, step: Duration.Input = 100) {
  const fiber = yield* Effect.forkChild(effect)
  while ((yield* Effect.map(untilQuiet, () => fiber.pollUnsafe())) === undefined) yield* TestClock.adjust(step)
  return yield* Fiber.join(fiber)
})

describe("the outage of a read", () => {
  const unavailable = Effect.fail({ status: 503 })

  /** The read fails in the first run of the job. Returns what two runs have done. */
  const order = Effect.fnUntraced(function* (
    fault: Run,
    read: (tool: Tool.Tool<string, {}, unknown, unknown, never>) => Run = Fanout.call,
    isResumable = true
  ) {
    const did: Array<string> = []
    let isDown = true
    const write = (name: string) =>
      Fanout.run(
        Plan.effect(
          Effect.sync(() => did.push(name)),
          Contract.irreversible
        )
      )
    const Read = Tool.make("read", {
      contract: Contract.readOnly,
      failure: Schema.Unknown,
      timeout: 500,
      handler: () => (did.push("read"), isDown ? fault : Effect.void)
    })
    const steps = Effect.all([write("pay"), read(Read), write("ship")])
    const job = Effect.exit(
      isResumable ? Session.resumable(steps, "order") : Session.run(steps, { id: "order", owner: "ada" })
    )
    yield* inTime(job)
    isDown = false
    yield* inTime(job)
    return did.join(" ")
  }, Effect.provide(Log.layerMemory))

  const expects = (name: string, did: string, run: Run) =>
    it.effect(name, () => Effect.map(run, (got) => assert.strictEqual(got, did)))

  const faults: Record<string, Run> = {
    "a 503": unavailable,
    "a 429": Effect.fail({ statusCode: 429 }),
    "a refused connection": Effect.fail({ code: "ECONNREFUSED" }),
    "a thrown reset": Effect.die(Object.assign(new Error("read"), { code: "ECONNRESET" })),
    "a timeout": Effect.never,
    "a timeout that the handler ignores": Effect.uninterruptible(Effect.never)
  }
  for (const [name, fault] of Object.entries(faults)) {
    const again = "pay read read ship"
    expects(`ends with the next run after ${name}`, again, order(fault))
    expects(
      `ends after ${name} beside other reads`,
      again,
      order(fault, (Read) => Fanout.run(Plan.all([ok(1), Plan.call(Read), ok(2, 600)])))
    )
    expects(
      `ends after ${name} in a composite tool`,
      again,
      order(fault, (Read) =>
        Fanout.call(
          Tool.composite("look", { tools: [Read], failure: Schema.Unknown, handler: () => Fanout.call(Read) })
        )
      )
    )
  }
  expects(
    "ends after the call's own retries",
    "pay read read read ship",
    order(unavailable, (Read) => Fanout.call(Read, {}, { retry: 1 }))
  )
  expects(
    "ends although the job has renamed the error",
    "pay read read ship",
    order(unavailable, (Read) => Effect.mapError(Fanout.call(Read), () => "no address"))
  )
  expects("is not a 404", "pay read", order(Effect.fail({ status: 404 })))
  expects("ends under Session.run too", "pay read read ship", order(unavailable, Fanout.call, false))
  expects(
    "stays stored if the job has gone on",
    "pay read ship",
    order(unavailable, (Read) => Effect.ignore(Fanout.call(Read)))
  )
  expects(
    "stays stored if its plan has handled it",
    "pay read",
    order(unavailable, (Read) => Effect.flip(Fanout.run(Plan.settled(Plan.call(Read)))))
  )
  expects(
    "stays stored after a fallback",
    "pay read",
    order(unavailable, (Read) => Effect.catch(Fanout.call(Read), () => Effect.flip(Fanout.run(ok(1)))))
  )
})

describe("a long wait", () => {
  const day = "24 hours"
  const waits: Record<string, Run> = {
    sleep: Effect.sleep(day),
    pause: Fanout.run(Plan.effect(Session.pause(day), Contract.readOnly)),
    deadline: Effect.ignore(Fanout.run(Plan.deadline(hangs(), day), { timeout: Infinity }))
  }
  for (const [name, wait] of Object.entries(waits))
    it.effect(`keeps its age through a crash: ${name}`, () =>
      Effect.gen(function* () {
        const [before, after] = [Log.memory(), Log.memory()]
        yield* Effect.forkChild(Session.run(wait, { id: "s", log: before }))
        yield* inTime(Effect.sleep("23 hours"), "30 minutes")
        ;(yield* before.read("s")).forEach((yield* after.open("s")).append)
        yield* inTime(Session.run(wait, { id: "s", log: after }), "30 minutes")
        assert.oneOf((yield* Clock.currentTimeMillis) / 3_600_000, [24, 24.5])
      })
    )

  const countAgeTicks = Effect.fnUntraced(function* (wait: Run) {
    const log = Log.memory()
    yield* inTime(Session.run(wait, { id: "s", log }), "1 hour")
    return (yield* log.read("s")).filter((tick) => JSON.stringify(tick).endsWith('"parts":[]}')).length
  })

  it.effect("shares its ticks with parallel waits, and a short one or a resting sleep has none", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* countAgeTicks(Effect.sleep("1 minute")), 0)
      assert.strictEqual(yield* countAgeTicks(Effect.replicateEffect(Effect.sleep(day), 5, { concurrency: 5 })), 0)
      const deadline = Effect.ignore(Fanout.run(Plan.deadline(hangs(), day), { timeout: Infinity }))
      assert.strictEqual(yield* countAgeTicks(Effect.replicateEffect(deadline, 5, { concurrency: 5 })), 49)
    })
  )
})

it.effect("Session.run gives a result only to its owner, and to the application", () =>
  Effect.gen(function* () {
    const receipt = Fanout.run(ok("receipt"))
    const runAs = (owner: string) => Session.run(receipt, { id: "s", owner })
    for (const run of [
      runAs("ada"),
      runAs("ada"),
      Session.resumable(receipt, "s", { owner: "ada" }),
      Session.run(receipt, { id: "s" })
    ])
      assert.strictEqual(yield* run, "receipt")
    for (const run of [runAs("bob"), Session.resumable(receipt, "s")])
      assert.include((yield* Effect.flip(run)).message, "it began with another owner")
    assert.isTrue(Exit.hasDies(yield* Effect.exit(runAs(""))))
  }).pipe(Effect.provide(Log.layerMemory))
)

it.effect("Session.run continues a session of 0.5, which could not store its owner", () =>
  Effect.gen(function* () {
    const [log, old] = [Log.memory(), Log.memory()]
    let payments = 0
    const pay = Fanout.run(
      Plan.effect(
        Effect.sync(() => ++payments),
        Contract.irreversible
      )
    )
    yield* Session.run(pay, { id: "s", log })
    const { append } = yield* old.open("s")
    for (const { isUnowned: _, ...tick } of (yield* log.read("s")) as ReadonlyArray<Schema.JsonObject>) append(tick)
    assert.strictEqual(yield* Session.run(pay, { id: "s", log: old, owner: "ada" }), 1)
    const refusal = yield* Effect.flip(Session.run(pay, { id: "s", log, owner: "ada" }))
    assert.include(refusal.message, "it began without an owner")
  })
)

it.effect("takes over a running job with ifRunning, as a test of a crash does", () =>
  Effect.gen(function* () {
    let reads = 0
    const Read = Tool.make("read", {
      contract: Contract.readOnly,
      handler: () => (++reads === 1 ? Effect.never : Effect.succeed("found"))
    })
    yield* Effect.forkChild(Session.resumable(Fanout.call(Read), "job"))
    yield* untilQuiet
    assert.strictEqual(yield* Session.resumable(Fanout.call(Read), "job", { ifRunning: "takeOver" }), "found")
  }).pipe(Effect.provide(Log.layerMemory), inTime)
)
