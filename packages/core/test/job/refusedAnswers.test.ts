/**
 * A job that asks a question again says why it refused the stored answer.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { Contract, Fanout, Inbox, Log, Plan, Question, Questions, Session, Tool } from "../../src/index.ts"
import { listRejections, readRecords } from "../../src/internal/shared/inbox.ts"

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
  return { job, log, reply, suspension }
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

/** The open entry of the only question, and the rejections that the log keeps for it. */
const readRejections = Effect.fnUntraced(function* (log: Log.Log) {
  const entry = (yield* Inbox.list(log)).items[0]!
  return {
    reason: entry.question!.reason,
    rejections: listRejections(yield* readRecords(log, entry.session), entry.id)
  }
})

it.effect("the inbox keeps the reason and the values of the last rejected answer", () =>
  Effect.gen(function* () {
    const { log, reply, suspension } = yield* answerOnce(Age, -5)
    yield* suspension
    yield* reply(1.5)
    yield* suspension
    const { reason, rejections } = yield* readRejections(log)
    assert.include(reason, "integer")
    assert.deepStrictEqual(
      rejections.map(({ values }) => values),
      [-5, 1.5]
    )
  })
)

const Digits = Schema.String.check(Schema.makeFilter((text) => /^\d+$/.test(text) || `${text} is no number`))

it.effect("the inbox keeps no secret from inside a rejected answer", () =>
  Effect.gen(function* () {
    const Login = Schema.Struct({ pin: Schema.NullOr(Schema.RedactedFromValue(Digits)) })
    const { log, suspension } = yield* answerOnce(Login, { pin: "hunter2" })
    const { message } = yield* suspension
    const kept = yield* readRejections(log)
    assert.include(kept.reason, "/pin")
    assert.notInclude(message + JSON.stringify(kept), "hunter2")
  })
)

const makePayment = () => {
  const log = Log.memory()
  const paid: Array<string> = []
  const Pay = Tool.make("pay", {
    contract: Contract.irreversible,
    approval: "always",
    parameters: Schema.Struct({
      invoice: Digits,
      memo: Schema.String,
      card: Schema.RedactedFromValue(Schema.String),
      pin: Schema.optional(Schema.RedactedFromValue(Digits))
    }).check(Schema.makeFilter(({ card, invoice }) => invoice !== "0" || `${Redacted.value(card)} pays no 0`)),
    handler: ({ card, memo }) => Effect.sync(() => void paid.push(Redacted.value(card), memo))
  })
  const params = { invoice: "7", memo: "was <redacted> before", card: Redacted.make("4242") }
  const call = Fanout.call(Pay, params)
  const job = Effect.exit(Session.run(call, { id: "pay", log }))
  const answerOf = (edit: object) => ({ approved: true, params: { ...params, card: "<redacted>", ...edit } })
  const approve = (edit: object) =>
    Effect.flatMap(Session.questions(log, "pay"), ([question]) =>
      Session.answer(log, "pay", question!.id, answerOf(edit), { by: "Ada" })
    )
  return { answerOf, approve, call, job, log, paid }
}

it.effect("the inbox keeps a rejected edit, without the secrets that were planned or typed", () =>
  Effect.gen(function* () {
    const { approve, job, log, paid } = makePayment()
    yield* job
    for (const edit of [{ invoice: "h-7" }, { pin: "hunter2" }, { invoice: "0" }])
      yield* Effect.andThen(approve(edit), job)
    const { rejections } = yield* readRejections(log)
    assert.deepInclude(rejections[0], {
      by: "Ada",
      values: { invoice: "h-7", memo: "was <redacted> before", card: "<redacted>" },
      issues: [{ pointer: "/params/invoice", message: "h-7 is no number" }]
    })
    assert.lengthOf(rejections, 3)
    assert.notMatch(JSON.stringify(rejections), /hunter2|4242/)
    yield* Effect.andThen(approve({ invoice: "8" }), job)
    assert.deepStrictEqual(paid, ["4242", "was <redacted> before"])
  })
)

it.effect.each(["\n<redacted>", "<redacted>1", "1<redacted>", "<redacted", "<redacted><redacted>", "<red55acted>"])(
  "an edit of the mask to %j is refused, through the log and in the process",
  (card) =>
    Effect.gen(function* () {
      const { answerOf, approve, call, job, paid } = makePayment()
      yield* job
      const messages = [(yield* Effect.flip(approve({ card }))).message]
      const person = Questions.answering(({ id }, { answer, deny }) =>
        Effect.catch(answer(id, answerOf({ card })), ({ message }) => (messages.push(message), deny(id)))
      )
      yield* Effect.exit(Effect.provide(call, person))
      assert.deepStrictEqual([paid, messages.length], [[], 2])
      for (const message of messages) assert.include(message, "/params/card: this value contains the mask")
    })
)

/** Approves a call with each edit in turn, and runs its job after each. */
const approveEdits = Effect.fnUntraced(function* (
  parameters: Schema.Codec<any, any>,
  planned: unknown,
  ...edits: ReadonlyArray<Schema.Json>
) {
  const log = Log.memory()
  const sent: Array<unknown> = []
  const handler = (params: unknown) => Effect.sync(() => void sent.push(params))
  const Send = Tool.make("send", { contract: Contract.irreversible, approval: "always", parameters, handler })
  const job = Effect.exit(Session.run(Fanout.call(Send, planned), { id: "send", log }))
  yield* job
  const { id } = (yield* Session.questions(log, "send"))[0]!
  const approve = (params: Schema.Json) =>
    Effect.andThen(Session.answer(log, "send", id, { approved: true, params }), job)
  yield* Effect.forEach(edits, approve)
  return { approve, log, sent }
})

it.effect("a call without secrets takes an edit that quotes a mask", () =>
  Effect.gen(function* () {
    const edit = { body: "Dear Ada, your card <redacted> has expired. <redacted>See file</redacted>" }
    const Mail = Schema.Struct({ body: Schema.String })
    const { sent } = yield* approveEdits(Mail, { body: "Your card <redacted> has expired" }, edit)
    assert.deepStrictEqual(sent, [edit])
  })
)

const Secret = Schema.RedactedFromValue(Digits)
const Header = Schema.Union([
  Schema.Struct({ kind: Schema.Literal("plain"), value: Schema.String }),
  Schema.Struct({ kind: Schema.Literal("secret"), value: Secret })
])
const plain = { kind: "plain", value: "x" }

it.effect.each([
  { schema: Header, planned: plain, typed: { kind: "secret", value: "987654" } },
  { schema: Header, planned: plain, typed: { kind: "secret", value: "987654x" } },
  { schema: Schema.Array(Header), planned: [plain], typed: [{ kind: "secret", value: "987654" }, plain] },
  { schema: Schema.Union([Schema.Literal("none"), Secret]), planned: "none", typed: "987654" },
  { schema: Schema.Union([Schema.Literal("none"), Secret]), planned: "none", typed: "987654x" }
])("a rejected edit keeps no secret that was typed over a public value: $typed", ({ planned, schema, typed }) =>
  Effect.gen(function* () {
    const parameters = Schema.Struct({ invoice: Digits, auth: schema })
    const { log } = yield* approveEdits(parameters, { invoice: "7", auth: planned }, { invoice: "h-7", auth: typed })
    const kept = JSON.stringify(yield* readRejections(log))
    assert.include(kept, '"invoice":"h-7"')
    assert.notInclude(kept, "987654")
  })
)

it.effect.each([{ card: Redacted.make("4242") }, {}])(
  "the rejected values cannot be approved until their secret is typed again: %j",
  (planned) =>
    Effect.gen(function* () {
      const parameters = Schema.Struct({ invoice: Digits, card: Schema.optionalKey(Secret) })
      const edit = { invoice: "h-7", card: "5555" }
      const { approve, log, sent } = yield* approveEdits(parameters, { invoice: "7", ...planned }, edit)
      const { values } = (yield* readRejections(log)).rejections[0]!
      const { message } = yield* Effect.flip(approve({ ...(values as object), invoice: "8" }))
      assert.match(message, /\/params\/card: .*type it again/)
      assert.isEmpty(sent)
    })
)
