/**
 * Ordinary Effect code around fan-outs behaves the same alone, in a handler and in a stored program.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Questions, Session } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { TestClock } from "effect/testing"
import { runProcess, virtualTime } from "./process.ts"
import { act, ask, finish, read, runOnce, step } from "./replays.ts"

const unbounded = { concurrency: "unbounded" } as const
const marked = Contract.make({ effect: "additive", commit: "marked" })

const mail = (sent: Array<string>, to: string, millis = 0) => {
  const send = Effect.sync(() => void sent.push(to))
  const handler = millis === 0 ? send : Effect.andThen(send, Effect.sleep(millis))
  return Fanout.run(Plan.effect(Effect.as(handler, to), Contract.irreversible, { name: to }))
}

const twice = (program: Effect.Effect<unknown, unknown>) => Effect.replicateEffect(runOnce(program, Log.memory()), 2)

describe("a bounded concurrency runs each item once", () => {
  it.effect("after a suspension", () =>
    Effect.gen(function* () {
      const sent: Array<string> = []
      yield* finish(Effect.all([mail(sent, "a", 5), Fanout.run(ask("go")), mail(sent, "c")], { concurrency: 2 }))
      assert.deepStrictEqual(sent, ["a", "c"])
    })
  )

  it.effect("in a handler", () =>
    Effect.gen(function* () {
      const sent: Array<string> = []
      const three = Effect.all([mail(sent, "a", 5), Effect.sleep(5), mail(sent, "c")], { concurrency: 2 })
      const { advance, clock } = virtualTime()
      const fiber = yield* Effect.forkChild(
        Effect.provideService(Fanout.run(Plan.effect(three, Contract.irreversible)), Clock.Clock, clock),
        { startImmediately: true }
      )
      // both timers fire before the engine looks, as they do in Node
      advance()
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(sent, ["a", "c"])
    })
  )
})

it("the branches that a semaphore wakes keep their places on replay", async () => {
  const sent: Array<string> = []
  const log = Log.memory()
  const program = Effect.gen(function* () {
    const semaphore = yield* Semaphore.make(2)
    const first = Effect.andThen(semaphore.withPermit(mail(sent, "a", 3)), mail(sent, "c", 5))
    return yield* Effect.all(
      [first, semaphore.withPermit(mail(sent, "b", 3)), semaphore.withPermit(Fanout.run(ask("go")))],
      unbounded
    )
  })
  for (const expected of ["Failure", "Success"]) {
    const { exit } = await runProcess(Session.run(program, { id: "s", log }))
    assert.strictEqual(exit!._tag, expected, String(exit))
    for (const { id, state } of Effect.runSync(Session.questions(log, "s")))
      if (state === "open") Effect.runSync(Session.answer(log, "s", id, "yes"))
  }
  assert.sameMembers(sent, ["a", "b", "c"])
})

describe("a finished program returns the same result again", () => {
  it.effect("if it depends on the order of its last results", () =>
    Effect.gen(function* () {
      const program = Effect.suspend(() => {
        const order: Array<string> = []
        const each = [mail([], "slow", 10), mail([], "fast", 5)].map(Effect.map((to) => order.push(to)))
        return Effect.map(Effect.all(each, unbounded), () => order.join())
      })
      assert.deepStrictEqual(yield* twice(program), ["fast,slow", "fast,slow"])
    })
  )

  it.effect("if it has stopped waiting for a handle", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const handle = yield* Fanout.start(read(Effect.sleep(50)))
        const result = yield* Effect.timeoutOption(handle.result, 5)
        yield* handle.stop()
        return result._tag
      })
      assert.deepStrictEqual(yield* twice(Effect.scoped(program)), ["None", "None"])
    })
  )
})

it.effect("a program may wait for a value again after a timeout", () =>
  Effect.gen(function* () {
    const program = Effect.gen(function* () {
      const handle = yield* Fanout.start(read(Effect.sleep(30)))
      yield* Effect.timeoutOption(handle.value, 5)
      yield* handle.value
      return yield* Fanout.run(ask("go"))
    })
    assert.strictEqual(yield* finish(Effect.scoped(program)), "go")
  })
)

it.effect.each([
  ["sleeps", Effect.delay(5)],
  ["has a timeout", Effect.timeoutOption(5_000)]
] as const)("a finalizer that %s runs to its end at a suspension", ([, around]) =>
  Effect.gen(function* () {
    let open = 0
    const close: Effect.Effect<unknown> = around(
      Effect.andThen(
        Effect.yieldNow,
        Effect.sync(() => open--)
      )
    )
    const program = Effect.acquireUseRelease(
      Effect.sync(() => open++),
      () => Fanout.run(ask("go")),
      () => close
    )
    assert.deepStrictEqual([yield* finish(program), open], ["go", 0])
  })
)

describe("the questions of a handle or a session", () => {
  const approval = "always"
  const approvers: Record<string, (plan: Plan.Plan<unknown>) => Effect.Effect<unknown, unknown>> = {
    handle: (plan) =>
      Effect.gen(function* () {
        const handle = yield* Fanout.start(plan, { approval })
        yield* handle.onQuestion(({ id }) => Effect.delay(handle.answer(id, true), 5))
        return yield* Effect.delay(handle.result, 600)
      }).pipe(Effect.scoped),
    session: (plan) =>
      Effect.gen(function* () {
        const session = yield* Session.make()
        yield* session.onQuestion(({ id }) => Effect.delay(session.answer(id, true), 5))
        yield* Effect.provide(session.fanout(plan, { approval }), Questions.deferred)
        yield* step(600)
      }).pipe(Effect.scoped)
  }

  for (const [owner, approve] of Object.entries(approvers))
    it.effect(`are only those of that ${owner}, and a replay does not miss their callback`, () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const program = Effect.all(
          [approve(act(done, "read")), Fanout.run(act(done, "delete"), { approval }), step(2_000)],
          unbounded
        )
        assert.deepStrictEqual([yield* twice(program), done], [["Suspended", "Suspended"], ["read"]])
      })
    )

  it.effect(
    "are answered in a handler before its fan-out is suspended, and exclude those of the handler's siblings",
    () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const sibling = Plan.effect(Fanout.run(act(done, "delete"), { approval }), marked)
        const program = Fanout.run(Plan.all([sibling, Plan.effect(approvers["handle"]!(act(done, "read")), marked)]))
        assert.deepStrictEqual([yield* runOnce(program, Log.memory()), done], ["Suspended", ["read"]])
        const alone = yield* Effect.forkChild(Effect.flip(program))
        yield* TestClock.adjust(1_000)
        assert.include((yield* Fiber.join(alone)).message, "Suspended")
        assert.deepStrictEqual(done, ["read", "read"])
      })
  )

  it.effect("cannot be answered through another handle", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const [own, other] = [yield* Fanout.start(ask("own")), yield* Fanout.start(ask("other"))]
        const [question] = yield* Stream.runCollect(Stream.take(yield* other.questionStream, 1))
        const { reason } = yield* Effect.flip(own.answer(question!.id, "yes"))
        return [reason._tag, own.questions().map(({ prompt }) => prompt)]
      })
      assert.deepStrictEqual(yield* runOnce(Effect.scoped(program), Log.memory()), ["UnknownQuestion", ["own"]])
    })
  )

  it.effect("end with their fan-out in a program too", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const handle = yield* Fanout.start(ask("go"))
        yield* Stream.runForEach(yield* handle.questionStream, ({ id }) => handle.answer(id, "yes"))
        return yield* handle.result
      })
      assert.strictEqual(yield* runOnce(Effect.scoped(program), Log.memory()), "yes")
    })
  )
})

for (const part of ["value", "result", "report"] as const)
  it.effect(`a program is suspended, although its finalizer waits for the ${part} of a handle`, () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const cleanUp = Effect.flatMap(Fanout.start(act(done, "clean up")), (handle) =>
        Effect.asVoid<unknown, unknown, never>(handle[part])
      )
      const program = Effect.ensuring(Fanout.run(ask("sure?")), Effect.orDie(Effect.scoped(cleanUp)))
      assert.strictEqual(yield* finish(program), "sure?")
      assert.deepStrictEqual(done, ["clean up"])
    })
  )

it.effect("the error for a commit inside a step says to move the commit out of the step", () =>
  Effect.gen(function* () {
    const inStep = Session.step("pay", Commit.run(Effect.void), { success: Schema.Void })
    const program = Effect.map(Effect.flip(Fanout.run(Plan.effect(inStep, marked))), ({ message }) => message)
    for (const message of yield* twice(program)) assert.include(message, "move the commit out of the step")
  })
)

describe("a replay of a `Plan.effect` with schemas", () => {
  it.effect("restores the value and keeps its secrets out of the report", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const success = Schema.Option(Schema.Redacted(Schema.String))
      const plan = Plan.effect(Effect.succeedSome(Redacted.make("hunter2")), Contract.readOnly, { success })
      const run = Session.run(Effect.map(Fanout.run(plan), Option.map(Redacted.value)), { id: "s", log })
      assert.deepStrictEqual([yield* run, yield* run], [Option.some("hunter2"), Option.some("hunter2")])
      assert.notInclude(JSON.stringify(yield* Session.runs(log, "s")), "hunter2")
    })
  )

  it.effect("restores the error", () =>
    Effect.gen(function* () {
      class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", { until: Schema.Date }) {}
      const error = new SoldOut({ until: new Date(7) })
      const plan = Plan.settled(Plan.effect(Effect.fail(error), Contract.readOnly, { failure: SoldOut }))
      const program = Effect.map(
        Fanout.run(plan),
        (outcome) => outcome._tag === "Failed" && outcome.error instanceof SoldOut && outcome.error.until
      )
      assert.deepStrictEqual(yield* twice(program), [error.until, error.until])
    })
  )
})
