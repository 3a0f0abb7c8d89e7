/**
 * A reply counts if it was given before its question expired, whenever the program reads it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Question, Questions, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../support.ts"
import { read, runOnce } from "./replays.ts"

const asking = Effect.map(
  Question.askResult({ prompt: "Which room?", schema: Schema.String, expires: 500 }),
  Result.getOrElse(({ message }) => message)
)
const expired = "denied: nobody answered in time"

const answer = (log: Log.Log, value: Schema.Json) =>
  Effect.flatMap(Session.questions(log, "s"), ([question]) => Session.answer(log, "s", question!.id, value))

const handlers = {
  "asks at once": asking,
  "sleeps before it asks": Effect.delay(asking, 50),
  "asks in a child run": Fanout.run(read(asking))
}

for (const [name, handler] of Object.entries<Effect.Effect<string, unknown>>(handlers))
  describe(`a suspended handler that ${name}`, () => {
    const program = Fanout.run(read(handler))
    const suspended = Effect.gen(function* () {
      const log = Log.memory()
      const first = yield* Effect.forkChild(Effect.flip(Session.run(program, { id: "s", log })))
      yield* TestClock.adjust(50)
      yield* Fiber.join(first)
      return log
    })

    for (const [title, value, end] of [
      ["gets an answer that came in time, although the program continues too late", "204", "204"],
      ["still expires if the answer that came in time is malformed", 204, expired]
    ] as const)
      it.effect(title, () =>
        Effect.gen(function* () {
          const log = yield* suspended
          yield* answer(log, value)
          yield* TestClock.adjust("1 hour")
          assert.strictEqual(yield* runOnce(program, log), end)
        })
      )

    it.effect("refuses an answer that comes too late", () =>
      Effect.gen(function* () {
        const log = yield* suspended
        yield* TestClock.adjust("1 hour")
        assert.include((yield* Effect.flip(answer(log, "204"))).message, "it expired")
        assert.strictEqual(yield* runOnce(program, log), expired)
      })
    )

    it.effect("gets no late answer from a callback", () =>
      Effect.gen(function* () {
        const log = yield* suspended
        yield* TestClock.adjust("1 hour")
        const answering = Questions.answering(({ id }, { answer }) => Effect.ignore(answer(id, "204")))
        assert.strictEqual(yield* runOnce(Effect.provide(program, answering), log), expired)
      })
    )
  })

it.effect("a waiting handler gets an answer that another process gave just before the question expired", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const patient = Questions.answering(() => Effect.never)
    const fiber = yield* Effect.forkChild(
      Session.run(Effect.provide(Fanout.run(read(asking)), patient), { id: "s", log })
    )
    yield* untilQuiet
    yield* TestClock.adjust(400)
    // a copy of the log cannot notify the running program
    yield* answer({ ...log }, "204")
    yield* TestClock.adjust(1_000)
    assert.strictEqual(yield* Fiber.join(fiber), "204")
  })
)

it.effect("a question expires although the mailbox does not answer", () =>
  Effect.gen(function* () {
    const memory = Log.memory()
    let reads = 0
    const open: Log.Log["open"] = (id) =>
      Effect.map(memory.open(id), (opened) => ({
        ...opened,
        mail: Effect.suspend(() => (reads++ === 0 ? opened.mail : Effect.never))
      }))
    const program = Effect.provide(
      Fanout.run(read(asking)),
      Questions.answering(() => Effect.never)
    )
    assert.strictEqual(yield* runOnce(program, { ...memory, open }), expired)
  })
)
