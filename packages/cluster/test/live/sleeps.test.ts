/** A runner suspends a job that sleeps or waits for a signal, and wakes it. The jobs follow Effect's `TestClock`. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Question, Session, Signal, Tool } from "@toolscope/core"
import { makeRounds } from "@toolscope/core/internal/shared/inbox"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { Program, Runner } from "../../src/index.ts"
import { serviceNameOfProgram } from "../../src/internal/definition.ts"
import { awaitStatus, makeAlerts, onRunner, until } from "./checkout.ts"

const Remind = Program.make("Remind", { input: Schema.Int, success: Schema.String })
const Paid = Signal.make("paid", Schema.String)
const runnersLog = Effect.map(Effect.service(Runner.Runner), ({ log }) => log)
const inRealTime = TestClock.withLive

/** Counts the runs of a job that have begun and ended in this process. */
const makeJob = (code: Effect.Effect<string, unknown, Runner.Runner>) => {
  const runs = { begun: 0, ended: 0 }
  const { alerts, onPerson } = makeAlerts()
  const counted = Effect.suspend(
    () => (
      runs.begun++,
      Effect.ensuring(
        code,
        Effect.sync(() => runs.ended++)
      )
    )
  )
  const live = Remind.layer(() => Effect.orDie(counted), { inbox: { onPerson } })
  /** A job is suspended once it has slept for a second. */
  const awaitSuspension = Effect.repeat(Effect.andThen(inRealTime(Effect.sleep(50)), TestClock.adjust("1 second")), {
    until: () => runs.ended > 0 && runs.ended === runs.begun
  })
  return { alerts, awaitSuspension, live, runs }
}

describe.concurrent("a long sleep", () => {
  it.effect("suspends its job, while its caller keeps waiting", () => {
    const { awaitSuspension, live, runs } = makeJob(Effect.as(Effect.sleep("30 days"), "mailed"))
    return Effect.gen(function* () {
      const caller = yield* Effect.forkChild(Remind.run("job", 1))
      yield* awaitSuspension
      yield* TestClock.adjust("29 days")
      yield* inRealTime(Effect.sleep(200))
      assert.deepStrictEqual([runs, (yield* Remind.status("job"))?._tag], [{ begun: 1, ended: 1 }, "Running"])
      yield* TestClock.adjust("1 day")
      assert.deepStrictEqual([yield* Fiber.join(caller), runs.begun], ["mailed", 2])
    }).pipe(onRunner(live))
  })

  const Ask = Tool.make("ask", {
    contract: Contract.readOnly,
    handler: () => Effect.asVoid(Question.ask({ prompt: "Which?", schema: Schema.String, expires: "1 day" }))
  })
  const timers = {
    sleep: Effect.sleep("1 day"),
    timeout: Effect.timeoutOption(Paid.await, "1 day"),
    question: Effect.ignore(Fanout.call(Ask))
  }

  it.effect.each(Object.entries(timers))(
    "%s: a job that a runner with a fast clock has woken early is woken again",
    ([, timer]) => {
      const { alerts, awaitSuspension, live, runs } = makeJob(Effect.as(timer, "over"))
      return Effect.gen(function* () {
        const log = yield* runnersLog
        yield* Effect.andThen(Remind.start("job", 1), awaitSuspension)
        yield* TestClock.adjust("23 hours")
        // the worker of that runner finds the time due, and the owner, whose clock is right, does not
        const wakeUps: Array<string> = []
        const clock = yield* Clock.Clock
        const ahead = () => clock.currentTimeMillisUnsafe() + 3_600_000
        const fastClock = Object.assign(Object.create(clock) as Clock.Clock, {
          currentTimeMillisUnsafe: ahead,
          currentTimeMillis: Effect.sync(ahead)
        })
        yield* makeRounds({
          log,
          serviceName: serviceNameOfProgram("Remind"),
          tools: Effect.succeed([]),
          onNotification: (entry) => Effect.sync(() => wakeUps.push(entry.kind))
        }).pipe(
          Effect.flatMap(({ awaitIdle, runRound }) =>
            Effect.replicateEffect(Effect.andThen(runRound("quick"), awaitIdle), 2)
          ),
          Effect.scoped,
          Effect.provideService(Clock.Clock, fastClock)
        )
        assert.include(wakeUps, "stalled")
        yield* Effect.all([Remind.start("job", 1), inRealTime(until(() => runs.begun >= 2)), awaitSuspension])
        yield* TestClock.adjust("2 hours")
        yield* inRealTime(awaitStatus(Remind, "job", "Succeeded"))
        assert.deepStrictEqual(alerts, [])
      }).pipe(onRunner(live))
    }
  )

  it.effect("ends by a timeout around it", () => {
    const sleep = Effect.delay(
      Effect.sync(() => "slept"),
      "30 days"
    )
    const { awaitSuspension, live } = makeJob(
      Effect.timeoutOrElse(sleep, { duration: "7 days", orElse: () => Effect.succeed("late") })
    )
    return Effect.gen(function* () {
      yield* Effect.andThen(Remind.start("job", 1), awaitSuspension)
      yield* TestClock.adjust("31 days")
      assert.strictEqual(yield* Remind.runToEnd("job", 1), "late")
    }).pipe(onRunner(live))
  })

  it.effect("suspends a job whose handler pauses", () => {
    const Wait = Tool.composite("wait", { tools: [], handler: () => Effect.asVoid(Session.pause("3 days")) })
    const { awaitSuspension, live } = makeJob(Effect.as(Fanout.call(Wait), "waited"))
    return Effect.gen(function* () {
      yield* Effect.andThen(Remind.start("job", 1), awaitSuspension)
      yield* TestClock.adjust("3 days")
      assert.strictEqual(yield* Remind.runToEnd("job", 1), "waited")
    }).pipe(onRunner(live))
  })

  it.effect("in an atomic scope alerts nobody, and a stop undoes that scope", () => {
    const rooms = { count: 0 }
    const Book = Tool.make("book", {
      contract: Contract.request(),
      handler: () => Effect.asVoid(Effect.sync(() => rooms.count++)),
      compensate: () => Effect.sync(() => rooms.count--)
    })
    const { alerts, awaitSuspension, live } = makeJob(
      Fanout.atomic(Effect.andThen(Fanout.call(Book), Effect.as(Effect.sleep("3 days"), "")))
    )
    return Effect.gen(function* () {
      yield* Effect.andThen(Remind.start("job", 1), awaitSuspension)
      yield* Effect.replicateEffect(Effect.andThen(TestClock.adjust("1 hour"), inRealTime(Effect.sleep(100))), 8)
      assert.deepStrictEqual([rooms.count, alerts, (yield* Inbox.list(yield* runnersLog)).items], [1, [], []])
      assert.isTrue(yield* Remind.stop("job"))
      assert.nestedPropertyVal(yield* Effect.flip(Remind.runToEnd("job", 1)), "reason._tag", "Stopped")
      assert.strictEqual(rooms.count, 0)
    }).pipe(onRunner(live))
  })

  it.live("does not suspend a job whose timeout encloses a promise", () => {
    const promise = Effect.promise(() => new Promise<string>((resolve) => setTimeout(resolve, 1_500, "done")))
    const { live, runs } = makeJob(Effect.timeout(promise, "5 minutes"))
    return Effect.map(Remind.run("job", 1), (result) => assert.deepStrictEqual([result, runs.begun], ["done", 1])).pipe(
      onRunner(live)
    )
  })
})

describe.concurrent("a signal", () => {
  it.live("wakes the job that names it in its status", () => {
    const { alerts, live } = makeJob(Paid.await)
    return Effect.gen(function* () {
      assert.deepInclude((yield* Effect.flip(Remind.run("job", 1))).reason, { _tag: "Suspended", signals: ["paid"] })
      assert.deepStrictEqual(yield* Remind.status("job"), { _tag: "AwaitsSignal", signals: ["paid"], input: 1 })
      // a copy of the log stands for another process, which cannot notify this runner
      yield* Paid.send({ ...(yield* runnersLog) }, "job", "receipt", { id: "1" })
      assert.notPropertyVal(yield* Remind.status("job"), "_tag", "AwaitsSignal")
      assert.propertyVal(yield* awaitStatus(Remind, "job", "Succeeded"), "value", "receipt")
      assert.deepStrictEqual(alerts, [])
    }).pipe(onRunner(live))
  })

  it.live("that the job cannot read alerts a person, who hands it back after a deploy", () => {
    const deployed = { signal: Signal.make("paid", Schema.String.check(Schema.isPattern(/^r/))) }
    const { alerts, live } = makeJob(Effect.suspend(() => deployed.signal.await))
    return Effect.gen(function* () {
      const log = yield* runnersLog
      yield* Effect.andThen(Paid.send(log, "job", "Receipt", { id: "1" }), Remind.start("job", 1))
      yield* until(() => alerts.length > 0)
      assert.include(Object(yield* Remind.status("job")).why, 'cannot read the signal "paid" with the id "1"')
      deployed.signal = Paid
      yield* Inbox.retry(log, alerts[0]!.id)
      assert.propertyVal(yield* awaitStatus(Remind, "job", "Succeeded"), "value", "Receipt")
      assert.deepStrictEqual([alerts.length, (yield* Inbox.list(log)).items], [1, []])
    }).pipe(onRunner(Layer.provide(live, Logger.layer([]))))
  })
})
