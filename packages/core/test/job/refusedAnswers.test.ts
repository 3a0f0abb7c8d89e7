/**
 * A job that asks a question again says why it refused the stored answer.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Contract, Fanout, Log, Plan, Question, Questions, Session } from "../../src/index.ts"

const Age = Schema.Int.check(Schema.isGreaterThan(0))

/** Suspends a job at its question, and stores `answer`. */
const answerOnce = Effect.fnUntraced(function* (schema: Schema.Codec<unknown, any>, answer: Schema.Json) {
  const log = Log.memory()
  const asking = Plan.effect(Question.ask({ prompt: "How old are you?", schema }), Contract.readOnly)
  const job = Session.run(Fanout.run(asking), { id: "form", log })
  const suspension = Effect.map(Effect.flip(job), (error) => (error._tag === "Suspended" ? error : assert.fail()))
  const question = (yield* suspension).questions[0]!
  assert.notProperty(question, "reason")
  const reply = (answer: Schema.Json) => Session.answer(log, "form", question.id, answer)
  yield* reply(answer)
  return { job, reply, suspension }
})

it.effect("the suspension and its question say why, and a valid answer continues the job", () =>
  Effect.gen(function* () {
    const { job, reply, suspension } = yield* answerOnce(Age, -5)
    const { message, questions } = yield* suspension
    assert.match(questions[0]!.reason!, /malformed answer.*greater than 0/)
    assert.include(message, "greater than 0")
    yield* reply(41)
    assert.strictEqual(yield* job, 41)
  })
)

it.effect("a callback for questions gets the reason", () =>
  Effect.gen(function* () {
    const { job } = yield* answerOnce(Age, -5)
    const reasons: Array<string | undefined> = []
    const person = Questions.answering(({ id, reason }, { answer }) => (reasons.push(reason), answer(id, 41)))
    assert.strictEqual(yield* Effect.provide(job, person), 41)
    assert.match(reasons.join(), /greater than 0/)
  })
)

it.effect("the reason does not quote a secret", () =>
  Effect.gen(function* () {
    const Pin = Schema.String.check(Schema.makeFilter((pin) => `${pin} is too short`)).annotate({ writeOnly: true })
    const { suspension } = yield* answerOnce(Pin, "0815")
    const { message, questions } = yield* suspension
    assert.include(questions[0]!.reason, "malformed answer")
    assert.notInclude(message + JSON.stringify(questions), "0815")
  })
)
