/**
 * Steps of a program that run only once. Each `Session.run` stands for a separate process.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import * as Fiber from "effect/Fiber"
import { inSession } from "../replays.ts"

describe("a part of a program that has ended", () => {
  it.effect("does not run again, so its plans may change; the program goes on behind it, with what it has spent", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ran: Array<string> = []
      const act = (name: string) =>
        Plan.all({
          [name]: Plan.effect(
            Effect.andThen(
              Attempt.spend({ euros: 1 }),
              Effect.sync(() => void ran.push(name))
            ),
            Contract.irreversible
          )
        })
      const ask = Plan.effect(Question.ask({ prompt: "Go on?", schema: Schema.Boolean }), Contract.readOnly)
      const program = (version: string) =>
        Effect.gen(function* () {
          const session = yield* Session.make({ budget: { costs: { euros: 100 } } })
          const part = (name: string) =>
            session.once(
              Effect.gen(function* () {
                const heard = yield* session.receive
                yield* session.fanout(act(`${name} ${version}`))
                yield* session.fanout(act(`${name} ${version} again`))
                return `${name} ${version} ${heard.map(({ content }) => content as string).join()}`
              }),
              { success: Schema.String }
            )
          const parts = [yield* part("a"), yield* part("b")]
          yield* session.fanout(ask)
          yield* session.fanout(act("end"))
          return { parts, late: yield* session.receive, spent: session.usage()["euros"]?.used }
        }).pipe(Effect.scoped)
      yield* Session.send(log, "s", "hello")
      const suspended = yield* Effect.flip(Session.run(program("1"), { id: "s", log }))
      assert(suspended._tag === "Suspended", String(suspended))
      yield* Session.answer(log, "s", suspended.questions[0]!.id, true)
      const expected = { parts: ["a 1 hello", "b 1 "], late: [], spent: 5 }
      assert.deepStrictEqual(yield* Session.run(program("2"), { id: "s", log }), expected)
      assert.deepStrictEqual(ran, ["a 1", "a 1 again", "b 1", "b 1 again", "end"])
    })
  )

  it.effect("keeps its place among what parallel branches do", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      let steps = 0
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        const work = Plan.effect(Effect.sleep(10), Contract.readOnly)
        const part = Effect.as(Effect.all([1, 2, 3].map(() => session.fanout(work))), "done")
        const branch = Effect.forEach([1, 2, 3, 4], () =>
          Session.step(
            "count",
            Effect.delay(
              Effect.sync(() => ++steps),
              7
            ),
            { success: Schema.Int }
          )
        )
        const once = session.once(part, { success: Schema.String })
        const both = yield* Effect.all([once, branch], { concurrency: 2 })
        return [...both, yield* session.once(part, { success: Schema.String })]
      }).pipe(Effect.scoped)
      const results: Array<unknown> = []
      for (const _ of [1, 2]) {
        const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log }))
        yield* TestClock.adjust("1 minute")
        results.push(yield* Fiber.join(fiber))
      }
      assert.deepStrictEqual(results[0], ["done", [1, 2, 3, 4], "done"])
      assert.deepStrictEqual(results[1], results[0])
      assert.strictEqual(steps, 4)
    })
  )
})

it.effect("a part dies if its schema refuses its result, and runs again in the corrected program", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const run = (value: number) =>
      Session.run(
        inSession((session) => session.once(Effect.succeed(value), { success: Schema.Int })),
        { id: "s", log }
      )
    assert.nestedPropertyVal(yield* Effect.catchDefect(run(0.5), Effect.succeed), "reason._tag", "MalformedResult")
    assert.strictEqual(yield* run(1), 1)
  })
)

it.effect("a session without a log just runs its parts, and has no messages", () =>
  Effect.gen(function* () {
    const session = yield* Session.Current
    const part = session.once(Effect.succeed(1), { success: Schema.Int })
    assert.deepStrictEqual(yield* Effect.all([part, session.receive, session.waiting]), [1, [], []])
  }).pipe(Effect.provide(Session.layer()))
)
