/**
 * A session in a stored program behaves the same with and without suspensions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session, Tool } from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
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

it.effect("a part that follows nested parts returns its own result", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      const part = (effect: Effect.Effect<string, unknown>) => session.once(effect, { success: Schema.String })
      yield* part(part(session.fanout(act(done, "mail"))))
      const paid = yield* part(session.fanout(act(done, "pay")))
      yield* session.fanout(ask("go"))
      return paid
    }).pipe(Effect.scoped)
    assert.deepStrictEqual({ end: yield* finish(program), done }, { end: "pay", done: ["mail", "pay"] })
  })
)

it.effect("the wallClock of a session counts the time before its first fan-out", () =>
  Effect.gen(function* () {
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
      yield* step(20_000)
      yield* Fanout.run(ask("go"))
      return yield* Effect.orElseSucceed(session.fanout(read(Effect.succeed("ran"))), () => "out of time")
    }).pipe(Effect.scoped)
    assert.strictEqual(yield* finish(program), "out of time")
  })
)

describe("a session refuses to be used where a replay could not repeat that", () => {
  const success = Schema.Void
  const pay = (done: Array<string>, session: Session.Session) => Effect.asVoid(session.fanout(act(done, "pay")))
  const both = (...branches: Array<Effect.Effect<unknown, unknown>>) => Effect.all(branches, { concurrency: 2 })
  type Misuse = (session: Session.Session, done: Array<string>) => Effect.Effect<unknown, unknown, Scope.Scope>
  const misuses: Record<string, Misuse> = {
    "beside a part": (session, done) => both(session.once(step(10), { success }), pay(done, session)),
    "for two parts at once": (session) => both(session.once(step(10), { success }), session.once(step(1), { success })),
    "in a part of another session": (session, done) =>
      Effect.flatMap(Session.make(), (other) => other.once(pay(done, session), { success })),
    "to receive messages in a step": (session) => Session.step("read", Effect.asVoid(session.receive), { success }),
    "in an answering function": (session, done) =>
      Effect.provide(
        Fanout.run(Plan.settled(ask("go"))),
        Questions.answering(() => pay(done, session))
      )
  }
  it.effect.each(Object.keys(misuses))("%s", (name) =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const misuse = Effect.scoped(Effect.flatMap(Session.make(), (session) => misuses[name]!(session, done)))
      assert.include(yield* finish(Effect.map(Effect.exit(misuse), String)), "cannot be used here")
      assert.isEmpty(done)
    })
  )
})

describe("a handler keeps its places, although its replay skips", () => {
  const marked = Contract.compensable({ compensate: "atCommit" })
  const doomed = (plan: Plan.Plan<unknown, unknown>) =>
    Effect.flip(Fanout.run(Plan.atomic(Plan.all([plan, read(Effect.delay(Effect.fail("sold out"), 1))]))))
  const compensate = () => Effect.void
  const skipped: Record<string, (work: Effect.Effect<unknown>) => Effect.Effect<unknown, unknown>> = {
    "the undo of a contract": (work) =>
      doomed(Plan.effect(Effect.void, Contract.compensable({ compensate: () => work }))),
    "the undo of a commit": (work) => doomed(Plan.effect(Commit.run(Effect.void, { compensate: () => work }), marked)),
    "a commit": (work) => Commit.run(work, { compensate }),
    "a probe": (work) =>
      Effect.ignore(Commit.run(Effect.fail("lost"), { compensate, probe: () => Effect.as(work, true) }))
  }
  it.effect.each(Object.keys(skipped))("%s that runs a plan", (name) =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const handler = Effect.gen(function* () {
        yield* skipped[name]!(Effect.orDie(Fanout.run(act(done, "mail"))))
        yield* Question.ask({ prompt: "go", schema: Schema.String })
        return yield* Fanout.run(act(done, "pay"))
      })
      const log = Log.memory()
      assert.deepStrictEqual(
        [yield* finish(Fanout.run(Plan.effect(handler, marked)), log), done],
        ["pay", ["mail", "pay"]]
      )
      assert.isNotEmpty(yield* Session.journal(log, "s"))
    })
  )
})

it.effect("a promise tool keeps its places, although its replay skips a commit that runs a plan", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const tool = Tool.fromPromise("agent", {
      contract: Contract.make({ effect: "additive", commit: "marked" }),
      execute: async (_, { ask, commit, services }) => {
        const run = (name: string, its = services) => Effect.runPromiseWith(its)(Fanout.run(act(done, name)))
        await commit((_key, its) => Promise.resolve().then(() => run("mail", its)))
        await ask({ prompt: "go", schema: Schema.String })
        return run("pay")
      }
    })
    assert.deepStrictEqual([yield* finish(Fanout.run(Plan.call(tool))), done], ["pay", ["mail", "pay"]])
  })
)

describe("a replay skips a part", () => {
  const success = Schema.Void
  const slow = read(Effect.sleep(1_200))
  const programs: Record<string, (session: Session.Session) => Effect.Effect<unknown, unknown, Scope.Scope>> = {
    "beside a part of another session": (session) =>
      Effect.flatMap(Session.make(), (other) =>
        Effect.forEach([session, other], (each) => each.once(each.fanout(slow), { success }), { concurrency: 2 })
      ),
    "that waits for the value of an earlier handle": (session) =>
      Effect.flatMap(Fanout.start(slow), ({ value }) => session.once(value, { success })),
    "that ends before one of its runs": (session) =>
      Effect.andThen(session.once(Effect.andThen(Fanout.start(slow), step(1)), { success }), step(3_000))
  }
  it.effect.each(Object.keys(programs))("%s", (name) =>
    Effect.gen(function* () {
      const program = Effect.andThen(Effect.flatMap(Session.make(), programs[name]!), Fanout.run(ask("go")))
      assert.strictEqual(yield* finish(Effect.scoped(program)), "go")
    })
  )
})
