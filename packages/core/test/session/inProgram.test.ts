/**
 * A session in a stored program behaves the same with and without suspensions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Questions, Session } from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { act, ask, finish, read, runOnce, step } from "./replays.ts"

for (const where of ["program", "handler"])
  it.effect(`the wallClock of a session in a ${where} counts the time before a suspension`, () =>
    Effect.gen(function* () {
      const agent = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
        for (const round of ["1", "2", "3"]) {
          yield* session.fanout(read(Effect.sleep("8 seconds")))
          yield* session.fanout(ask(round))
        }
        return "worked for 24 seconds"
      }).pipe(
        Effect.scoped,
        Effect.orElseSucceed(() => "out of time")
      )
      assert.strictEqual(yield* finish(where === "program" ? agent : Fanout.run(read(agent))), "out of time")
    })
  )

it.effect("the wallClock of a session counts the steps before a suspension", () =>
  Effect.gen(function* () {
    const agent = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
      for (const round of ["1", "2", "3"]) {
        yield* Session.step("model", Effect.sleep("8 seconds"), { success: Schema.Void })
        yield* session.fanout(ask(round))
      }
      return "worked for 24 seconds"
    }).pipe(
      Effect.scoped,
      Effect.orElseSucceed(() => "out of time")
    )
    assert.strictEqual(yield* finish(agent), "out of time")
  })
)

for (const [name, inner] of Object.entries({
  step: Session.step("model", Effect.void, { success: Schema.Void }),
  sleep: Effect.sleep(1)
}))
  it.effect(`a part may contain a ${name}`, () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        yield* session.once(inner, { success: Schema.Void })
        return yield* session.fanout(ask("go"))
      }).pipe(Effect.scoped)
      assert.strictEqual(yield* finish(program), "go")
    })
  )

it.effect.each(["handler", "step"])("a %s may not use the session of its program", (kind) =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      const refusal = Effect.orDie(Effect.map(Effect.flip(session.fanout(act(done, "mail"))), ({ message }) => message))
      const message = yield* kind === "step"
        ? Session.step("agent", refusal, { success: Schema.String })
        : Fanout.run(read(refusal))
      yield* session.fanout(act(done, "pay"))
      yield* session.fanout(ask("go"))
      return message
    }).pipe(Effect.scoped)
    assert.include(yield* finish(program), "call Fanout.run inside the handler")
    assert.deepStrictEqual(done, ["pay"])
  })
)

it.effect("the runs after a part keep their places, whatever the part has run", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { calls: 2 } })
      const own = Fanout.run(act(done, "own"), { runId: "job", budget: { calls: 1 } })
      yield* session.once(Effect.all([step(1), own, session.fanout(act(done, "mail"))], { discard: true }), {
        success: Schema.Void
      })
      yield* Fanout.run(act(done, "pay"), { runId: "job" })
      yield* Fanout.run(ask("go"))
      return session.usage()["calls"]!.used
    }).pipe(Effect.scoped)
    assert.strictEqual(yield* finish(program), 1)
    assert.deepStrictEqual(done, ["own", "mail", "pay"])
  })
)

describe("a step in a handler", () => {
  it.effect("needs no approval, but the calls inside it do", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const inner = Plan.effect(Effect.void, Contract.readOnly, { name: "inner" })
      const agent = Session.step("think", Effect.orDie(Fanout.run(inner)), { success: Schema.Void })
      const run = Fanout.run(Plan.effect(agent, Contract.readOnly, { name: "agent" }), { approval: "always" })
      yield* runOnce(
        Effect.provide(
          run,
          Questions.answering(({ id }, { answer }) => answer(id, true))
        ),
        log
      )
      assert.deepStrictEqual(
        (yield* Session.questions(log, "s")).map(({ tool }) => tool),
        ["agent", "inner"]
      )
    })
  )

  it.effect("is no call for the budget, but the calls inside it are", () =>
    Effect.gen(function* () {
      const agent = Session.step("think", Effect.orDie(Fanout.run(read(Effect.void))), { success: Schema.Void })
      const handle = Fanout.start(read(agent), { budget: { calls: 2, attempts: 2 } })
      const report = Effect.scoped(Effect.flatMap(handle, ({ report }) => report))
      const summary = Effect.map(report, ({ budget, status }) => [
        status,
        budget["calls"]!.used,
        budget["attempts"]!.used
      ])
      assert.deepStrictEqual(yield* finish(summary), ["succeeded", 2, 2])
    })
  )
})

describe("with parallel branches, an answering function", () => {
  const askAfter = (millis: number) =>
    Fanout.run(read(Effect.delay(Question.ask({ prompt: "go", schema: Schema.String }), millis)))
  const answering = (text: string, millis = 0) =>
    Effect.provide(Questions.answering(({ id }, { answer }) => Effect.delay(answer(id, text), millis)))

  it.effect.each([
    ["is asked after another fan-out has ended", 2_000, 0, step(600)],
    ["is asked after a pause has ended", 2_000, 0, Effect.sleep(600)],
    ["is not interrupted when another fan-out ends", 1, 2_000, step(600)]
  ] as const)("%s", ([, before, thinking, other]) =>
    Effect.gen(function* () {
      const program = Effect.zipWith(askAfter(before), other, (answer) => answer, { concurrent: true })
      assert.strictEqual(yield* runOnce(answering("yes", thinking)(program), Log.memory()), "yes")
    })
  )

  it.effect("gets only the questions of its own branch", () =>
    Effect.gen(function* () {
      const program = Effect.forEach(["ann", "bob"], (name) => answering(name)(askAfter(1)), { concurrency: 2 })
      assert.deepStrictEqual(yield* runOnce(program, Log.memory()), ["ann", "bob"])
    })
  )
})

describe("code that a replay skips takes no place in the program", () => {
  const work = Effect.orDie(Effect.all([Effect.sleep(1), step(1), Fanout.run(read(Effect.void))]))
  const last = Fanout.run(ask("go"))

  it.effect("an answering function", () =>
    Effect.gen(function* () {
      const slowly = Questions.answering(({ id }, { answer }) => Effect.andThen(work, answer(id, "yes")))
      assert.strictEqual(yield* finish(Effect.andThen(Effect.provide(Fanout.run(ask("first")), slowly), last)), "go")
    })
  )

  it.effect("an undo", () =>
    Effect.gen(function* () {
      const book = Plan.effect(Effect.void, Contract.compensable({ compensate: () => work }))
      const plan = Plan.atomic(Plan.all([book, read(Effect.delay(Effect.fail("sold out"), 1))]))
      assert.strictEqual(yield* finish(Effect.andThen(Effect.flip(Fanout.run(plan)), last)), "go")
    })
  )

  it.effect("a handler that sleeps with the clock of the program", () =>
    Effect.gen(function* () {
      const sleeps = Effect.clockWith((clock) => Fanout.run(read(clock.sleep(Duration.millis(1)))))
      assert.strictEqual(yield* finish(Effect.andThen(sleeps, last)), "go")
    })
  )
})

it.effect("a part may open a session, and may have a plan refused", () =>
  Effect.gen(function* () {
    const part = Effect.all([Session.make(), Effect.flip(Fanout.run(Plan.quorum(3, []))), step(1)], { discard: true })
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      yield* session.once(part, { success: Schema.Void })
      return yield* session.fanout(ask("go"))
    }).pipe(Effect.scoped)
    assert.strictEqual(yield* finish(program), "go")
  })
)
