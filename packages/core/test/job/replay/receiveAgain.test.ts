/**
 * `session.receive` and a nested `Session.run` wait for something that the program's log does not time. A replay must
 * still continue at the same points, however fast the log is.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { wrapLog } from "../process.ts"
import { act, ask, finish, inSession, read, runOnce, step } from "../replays.ts"

const contents = (session: Session.Session) =>
  Effect.map(session.receive, (messages) => messages.map(({ content }) => content))
const sendAt = (log: Log.Log, millis: number, content: string) =>
  Effect.forkChild(Effect.delay(Session.send(log, "s", content), millis))
const slowMail = (log: Log.Log, millis: number) =>
  wrapLog(log, (opened) => ({ mail: Effect.delay(opened.mail, millis) }))

describe("a replay receives each message in the same call as before", () => {
  const waits = {
    "a step": step(2_000),
    "a pause": Effect.sleep(2_000),
    "a fan-out outside the session": Fanout.run(read(Effect.sleep(2_000)))
  }
  for (const [name, wait] of Object.entries(waits)) {
    const twice = (session: Session.Session) =>
      Effect.all([contents(session), Effect.andThen(wait, contents(session))]).pipe(Effect.tap(step(0)))

    it.effect(`with ${name} between two calls`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* sendAt(log, 1_000, "first")
        assert.deepStrictEqual(yield* runOnce(inSession(twice), log), [[], ["first"]])
        yield* Session.send(log, "s", "too late")
        assert.deepStrictEqual(yield* runOnce(inSession(twice), log), [[], ["first"]])
      })
    )

    it.effect(`with ${name} between two calls in a handler`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const handler = Effect.tap(inSession(twice), Fanout.run(ask("Go on?")))
        yield* sendAt(log, 1_000, "first")
        assert.deepStrictEqual(yield* finish(Fanout.run(read(handler)), log), [[], ["first"]])
      })
    )
  }

  it.effect("inside a part that the replay skips, and after it", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const program = inSession((session) =>
        Effect.all([
          session.once(Effect.andThen(step(2_000), contents(session)), { success: Schema.Array(Schema.Json) }),
          Effect.andThen(step(2_000), contents(session)),
          Fanout.run(ask("Go on?"))
        ])
      )
      yield* Effect.all([sendAt(log, 1_000, "first"), sendAt(log, 3_000, "second")])
      assert.deepStrictEqual(yield* finish(program, log), [["first"], ["second"], "Go on?"])
    })
  )

  it.effect("and receives none in a newly added call", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* runOnce(
        Effect.andThen(
          inSession(() => Effect.void),
          step(0)
        ),
        log
      )
      yield* Session.send(log, "s", "too late")
      for (const time of ["first", "second"])
        assert.deepStrictEqual(yield* runOnce(Effect.tap(inSession(contents), step(0)), log), [], time)
    })
  )
})

describe("parallel branches keep their results", () => {
  /** One branch acts after `wait`, and the other after one second. */
  const racing = (done: Array<string>, wait: Effect.Effect<unknown, unknown>) =>
    Effect.all(
      [
        Effect.andThen(wait, Fanout.run(act(done, "waited"))),
        Effect.andThen(step(1_000), Fanout.run(act(done, "stepped")))
      ],
      { concurrency: 2 }
    )

  for (const [first, second] of [
    [0, 2_000],
    [2_000, 0]
  ] as const) {
    it.effect(`if reading the mailbox takes ${first} ms, and ${second} ms on replay`, () =>
      Effect.gen(function* () {
        const [log, done] = [Log.memory(), [] as Array<string>]
        const program = inSession((session) => racing(done, session.receive))
        for (const millis of [first, second])
          assert.deepStrictEqual(yield* runOnce(program, slowMail(log, millis)), ["waited", "stepped"])
        assert.sameMembers(done, ["waited", "stepped"])
      })
    )

    for (const where of ["the program", "a handler"])
      it.effect(`if a program inside ${where} takes ${first} ms, and ${second} ms on replay`, () =>
        Effect.gen(function* () {
          const [log, inner, done] = [Log.memory(), Log.memory(), [] as Array<string>]
          let runs = 0
          const nested = Effect.suspend(() =>
            Session.run(step(0), { id: "inner", log: slowMail(inner, runs++ === 0 ? first : second) })
          )
          const both = Effect.tap(racing(done, nested), Fanout.run(ask("Go on?")))
          const contract = Contract.make({ effect: "additive", commit: "marked" })
          const program = where === "a handler" ? Fanout.run(Plan.effect(both, contract)) : both
          assert.deepStrictEqual(yield* finish(program, log), ["waited", "stepped"])
          assert.sameMembers(done, ["waited", "stepped"])
        })
      )
  }
})

describe("a program that ends with an empty mailbox reads the next message, although it runs beside", () => {
  const timer = Effect.forkChild(Effect.sleep("1 hour"), { startImmediately: true })
  const wrappers: Record<string, (inbox: Effect.Effect<void, unknown>) => Effect.Effect<unknown, unknown>> = {
    "a timer": (inbox) => Effect.andThen(timer, inbox),
    "two timers": (inbox) => Effect.all([timer, timer, inbox], { discard: true }),
    "a timeout": Effect.timeout("1 hour")
  }
  for (const [name, wrap] of Object.entries(wrappers))
    it.effect(name, () =>
      Effect.gen(function* () {
        const [log, done] = [Log.memory(), [] as Array<string>]
        const inbox = inSession((session) =>
          Effect.gen(function* () {
            for (let messages = yield* contents(session); messages.length > 0; messages = yield* contents(session))
              yield* Effect.andThen(step(5_000), session.fanout(act(done, messages[0] as string)))
          })
        )
        for (const content of ["a", "b", "c"]) {
          yield* Session.send(log, "s", content)
          for (const time of ["first", "second"]) assert.isUndefined(yield* runOnce(wrap(inbox), log), time)
        }
        assert.deepStrictEqual(done, ["a", "b", "c"])
      })
    )
})

it.effect("only one of two branches receives a message", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const slow = wrapLog(slowMail(log, 10), (opened) => ({ flush: Effect.delay(opened.flush, 10) }))
    const program = inSession((session) => Effect.all([contents(session), contents(session)], { concurrency: 2 }))
    yield* Session.send(log, "s", "pay")
    for (const time of ["first", "second"]) assert.deepStrictEqual(yield* runOnce(program, slow), [["pay"], []], time)
  })
)

it.effect("a replay waits as long as a nested program needs", () =>
  Effect.gen(function* () {
    const nested = Effect.suspend(() => Session.run(step(40_000), { id: "inner", log: Log.memory() }))
    const program = Effect.andThen(Effect.all([nested, step(50_000)], { concurrency: 2 }), Fanout.run(ask("Go on?")))
    assert.strictEqual(yield* finish(program), "Go on?")
  })
)

it.effect("a branch that waited for a suspended program takes no place of another branch", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    const branch = (id: string, plan: Plan.Plan<unknown>) =>
      Effect.exit(Effect.andThen(Session.run(Fanout.run(plan), { id, log }), Fanout.run(act(done, id))))
    const both = Effect.all([branch("a", ask("Go on?")), branch("b", read(Effect.sleep(100)))], { concurrency: 2 })
    const program = Effect.flatMap(both, (exits) => Effect.all(exits))
    assert.strictEqual(yield* runOnce(program, log), "Suspended")
    yield* Session.answer(log, "a", "a.1/?0", "yes")
    assert.deepStrictEqual(
      [yield* runOnce(program, log), done],
      [
        ["a", "b"],
        ["b", "a"]
      ]
    )
  })
)
