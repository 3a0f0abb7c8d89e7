/**
 * After a restart, an answer waits until its handler asks again. Neither may wait forever if the question closes first.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Questions } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { read, runOnce } from "../job/replays.ts"

const room = { prompt: "Which room?", schema: Schema.Number }

it.effect("the callback is asked again if the handler fails before its question, and is retried", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let attempts = 0
    const handler = Effect.suspend(() => (++attempts === 2 ? Effect.fail("flaky") : Question.ask(room)))
    const program = Fanout.run(Plan.effect(handler, Contract.readOnly, { retry: 3 }))
    assert.strictEqual(yield* runOnce(program, log), "Suspended")
    const answering = Questions.answering(({ id }, { answer }) => Effect.ignore(answer(id, 204)))
    assert.strictEqual(yield* runOnce(Effect.provide(program, answering), log), 204)
  })
)

it.effect("an answer is refused if a denial arrives while it waits for the handler", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const plan = read(Effect.delay(Question.askResult(room), 1_000))
    assert.strictEqual(yield* runOnce(Fanout.run(plan), log), "Suspended")
    const program = Effect.gen(function* () {
      const handle = yield* Fanout.start(plan)
      const { id } = handle.questions()[0]!
      const answered = yield* Effect.forkChild(Effect.flip(handle.answer(id, 204)), { startImmediately: true })
      yield* handle.deny(id)
      return (yield* Fiber.join(answered)).reason._tag
    })
    assert.strictEqual(yield* runOnce(Effect.scoped(program), log), "AlreadyAnswered")
  })
)
