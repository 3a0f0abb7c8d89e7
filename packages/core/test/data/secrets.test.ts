/**
 * Values that a schema declares as `Redacted` stay secret wherever a run is written down.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Question, Report, Session, Telemetry, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Tracer from "effect/Tracer"
import { inspect } from "node:util"

const Password = Schema.RedactedFromValue(Schema.String, { label: "password" })

class Locked extends Schema.TaggedError<Locked>()("Locked", { user: Schema.String, unlock: Password }) {}

const secret = (what: string) => `s3cret-${what}`

const Parameters = Schema.Struct({
  user: Schema.String,
  password: Password,
  more: Schema.Array(Schema.Redacted(Schema.String)),
  byName: Schema.Record(Schema.String, Schema.OptionFromNullOr(Schema.RedactedFromValue(Schema.Number))),
  json: Schema.fromJsonString(Schema.Struct({ inner: Password }))
})

/** A tool that records what its handler receives, in clear text. */
const login = (seen: Array<string>) =>
  Tool.make("login", {
    parameters: Parameters,
    success: Schema.Struct({ name: Schema.String, token: Schema.RedactedFromValue(Schema.String) }),
    failure: Locked,
    contract: Contract.readOnly,
    handler: ({ more, password, user }) =>
      Effect.gen(function* () {
        const code = yield* Question.ask({ prompt: "Your code?", schema: Schema.RedactedFromValue(Schema.String) })
        seen.push([password, ...more, code].map((one) => Redacted.value(one)).join(" "))
        if (user === "eve")
          return yield* new Locked({ user, unlock: Redacted.make(secret("unlock"), { label: "password" }) })
        return { name: `hello ${user}`, token: Redacted.make(secret("token")) }
      })
  })

const parametersOf = (user: string) =>
  Schema.decodeSync(Schema.toCodecJson(Parameters))({
    user,
    password: secret("password"),
    more: [secret("more")],
    byName: { pin: 73910 },
    json: JSON.stringify({ inner: secret("inner") })
  })

const spy = () => {
  const spans: Array<Tracer.NativeSpan> = []
  const tracer = Tracer.make({
    span: (options) => {
      const span = new Tracer.NativeSpan(options)
      spans.push(span)
      return span
    }
  })
  /** Everything that an exporter could send. */
  const texts = () =>
    spans.map(({ attributes, events, name, status }) => inspect([name, [...attributes], events, status], { depth: 12 }))
  return { tracer, texts }
}

describe("secrets", () => {
  it.effect("stay hidden if the predicate of another member of their union throws", () =>
    Effect.gen(function* () {
      const Url = Schema.String.check(Schema.makeFilter((text) => new URL(text).protocol === "https:"))
      const log = Log.memory()
      const error = Redacted.make("s3cret", { label: "password" })
      const failure = Schema.Union([Password, Url])
      const Fails = Tool.make("fails", { failure, contract: Contract.readOnly, handler: () => Effect.fail(error) })
      const failed = yield* Effect.flip(Session.run(Fanout.run(Plan.call(Fails)), { id: "s", log }))
      assert.strictEqual(failed._tag, "FanoutError")
      assert.notInclude(JSON.stringify(yield* Session.runs(log, "s")), "s3cret")
    })
  )

  /** Suspends a session on a question, answers it, and continues the session. */
  const answered = Effect.fnUntraced(function* (schema: Schema.ConstraintCodec<unknown>, answer: Schema.Json) {
    const log = Log.memory()
    const ask = Effect.asVoid(Question.ask({ prompt: "Your code?", schema }))
    const run = Session.run(Fanout.run(Plan.effect(ask, Contract.readOnly)), { id: "s", log })
    yield* Effect.flip(run)
    const [question] = yield* Session.questions(log, "s")
    yield* Session.answer(log, "s", question!.id, answer)
    yield* run
    return { question: question!, report: (yield* Session.runs(log, "s"))[0]!.report }
  })

  const writeOnly = { writeOnly: true }
  const Trimmed = Schema.Trim.annotate(writeOnly)
  const answers = {
    "a transformation": Trimmed,
    "a transformation with a later check": Trimmed.check(Schema.isMinLength(3)),
    "one of several combined checks": Schema.Trim.check(Schema.isMinLength(3, writeOnly).and(Schema.isMaxLength(9))),
    "a nullable transformation": Schema.NullOr(Trimmed),
    "a suspended transformation": Schema.suspend(() => Trimmed),
    "the middle of two transformations": Trimmed.pipe(Schema.decodeTo(Schema.NumberFromString)),
    "a value that JSON lacks": Schema.BigInt.annotate(writeOnly)
  }
  for (const [what, schema] of Object.entries(answers))
    it.effect(`include an answer if writeOnly marks ${what}`, () =>
      Effect.gen(function* () {
        const { question, report } = yield* answered(schema, "73910")
        assert.deepInclude(question.schema, writeOnly)
        assert.strictEqual(report.questions[0]!.answer, "<redacted>")
      })
    )

  class Account extends Schema.Class<Account>("Account")({ password: Trimmed }) {}
  const forms = {
    "a field": Schema.Struct({ password: Schema.String.annotate(writeOnly) }),
    "a key": Schema.Struct({ password: Schema.String.annotateKey(writeOnly) }),
    "a transformed field of a class": Account,
    "the values of a record": Schema.Record(Schema.String, Trimmed),
    "the keys of a record": Schema.Record(Trimmed, Schema.String)
  }
  for (const [what, schema] of Object.entries(forms))
    it.effect(`include a whole answer if writeOnly marks ${what}`, () =>
      Effect.gen(function* () {
        const { question, report } = yield* answered(schema, { password: "73910" })
        assert.deepInclude(question.schema, writeOnly)
        assert.strictEqual(report.questions[0]!.answer, "<redacted>")
      })
    )

  it.effect("do not include an answer just because it has a field named writeOnly", () =>
    Effect.gen(function* () {
      const { report } = yield* answered(Schema.Struct({ writeOnly: Schema.Boolean }), writeOnly)
      assert.deepStrictEqual(report.questions[0]!.answer, writeOnly)
    })
  )

  it.effect("reach their handlers, also in a later process, and no report, journal, question or span", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const journal = Journal.memory()
      const seen: Array<string> = []
      const { texts, tracer } = spy()
      const Login = login(seen)
      const plan = Plan.settled(
        Plan.all({ ada: Plan.call(Login, parametersOf("ada")), eve: Plan.call(Login, parametersOf("eve")) })
      )
      const run = Session.run(Fanout.run(plan, { approval: "always" }), { id: "s", log }).pipe(
        Effect.provideService(Journal.Current, journal),
        Effect.provideService(Telemetry.RecordContent, true),
        Effect.withTracer(tracer)
      )
      const suspended = yield* Effect.flip(run)
      assert(suspended._tag === "Suspended")
      for (const { id } of suspended.questions) yield* Session.answer(log, "s", id, true)
      const asking = yield* Effect.flip(run)
      assert(asking._tag === "Suspended")
      for (const { id } of asking.questions) yield* Session.answer(log, "s", id, secret("code"))
      const value = yield* run
      assert.strictEqual(seen.length, 2)
      assert.deepStrictEqual(new Set(seen), new Set([`${secret("password")} ${secret("more")} ${secret("code")}`]))
      const { ada, eve } = value
      assert(ada._tag === "Succeeded" && eve._tag === "Failed")
      assert.strictEqual(Redacted.value(ada.value.token), secret("token"))

      const written = {
        journal: journal.events,
        questions: yield* Session.questions(log, "s"),
        runs: yield* Session.runs(log, "s"),
        journalOfLog: yield* Session.journal(log, "s"),
        spans: texts()
      }
      for (const [name, data] of Object.entries(written)) {
        const text = JSON.stringify(data)
        assert.notMatch(text, /s3cret|73910/, name)
        assert.include(text, "<redacted", name)
      }
      assert.include(JSON.stringify(written.journalOfLog), '"password":"<redacted:password>"')
      // a finished program returns its result again
      const again = yield* run
      assert(again.ada._tag === "Succeeded" && again.eve._tag === "Failed")
      assert.strictEqual(Redacted.value(again.ada.value.token), secret("token"))
      assert.instanceOf(again.eve.error, Locked)
    })
  )

  const Secret = Schema.RedactedFromValue(Schema.String)
  class Login extends Schema.Class<Login>("Login")({ user: Schema.String, password: Secret }) {}
  interface Nested {
    readonly token: Redacted.Redacted
    readonly more: ReadonlyArray<Nested>
  }
  const Nested: Schema.Codec<Nested, any> = Schema.Struct({
    token: Secret,
    more: Schema.Array(Schema.suspend((): Schema.Codec<Nested, any> => Nested))
  })
  const hidden = "<redacted>"
  /** How each schema encodes a secret, and what people see instead. */
  const shapes: { readonly [what: string]: readonly [schema: Schema.Codec<any, any>, json: unknown, seen: unknown] } = {
    "a class": [Login, { user: "ada", password: "s3cret" }, { user: "ada", password: hidden }],
    "a recursive schema": [
      Nested,
      { token: "s3cret", more: [{ token: "s3cret", more: [] }] },
      { token: hidden, more: [{ token: hidden, more: [] }] }
    ],
    "a union, where only this member is secret": [
      Schema.Struct({ a: Schema.NullOr(Secret), b: Schema.NullOr(Secret) }),
      { a: null, b: "s3cret" },
      { a: null, b: hidden }
    ],
    "a tuple with a rest": [
      Schema.TupleWithRest(Schema.Tuple([Schema.String]), [Secret, Schema.Int]),
      ["a", "s3cret", "s3cret", 1],
      ["a", hidden, hidden, 1]
    ],
    "an option, all of it": [Schema.Option(Secret), { _tag: "Some", value: "s3cret" }, hidden],
    "a map, all of it": [Schema.ReadonlyMap(Schema.String, Secret), [["a", "s3cret"]], hidden],
    "a recursive schema that is encoded as text": [
      Schema.fromJsonString(Nested),
      '{"token":"s3cret","more":[]}',
      hidden
    ],
    "other names": [
      Schema.Struct({ password: Secret }).pipe(Schema.encodeKeys({ password: "pw" })),
      { pw: "s3cret" },
      undefined
    ]
  }
  for (const [what, [schema, json, seen]] of Object.entries(shapes))
    it.effect(`are found in ${what}`, () =>
      Effect.gen(function* () {
        const journal = Journal.memory()
        const value = yield* Schema.decodeUnknownEffect(Schema.toCodecJson(schema))(json)
        const Echo = Tool.make("echo", {
          parameters: Schema.Struct({ given: schema }),
          success: schema,
          contract: Contract.readOnly,
          handler: ({ given }) => Effect.succeed(given)
        })
        const run = Fanout.run(Plan.call(Echo, { given: value }))
        assert.deepStrictEqual(yield* Effect.provideService(run, Journal.Current, journal), value)
        assert.notInclude(JSON.stringify(journal.events), "s3cret")
        const last = journal.events.at(-1)
        assert(last?.type === "fanout.closed")
        if (seen !== undefined) assert.deepStrictEqual(last.report.value, seen)
      })
    )
})

it.effect("a report leaves the request out of the error of an HTTP client", () =>
  Effect.gen(function* () {
    const config = { auth: { password: "hunter2" }, headers: { Authorization: "Bearer hunter2", Accept: "text/csv" } }
    const failing = Plan.effect(Effect.die(Object.assign(new Error("401"), { config })), Contract.readOnly)
    const shown = JSON.stringify(
      Report.toJson((yield* Effect.flip(Effect.catchTag(Fanout.run(failing), "PlanError", Effect.die))).report)
    )
    assert.deepStrictEqual([shown.includes("hunter2"), shown.includes("text/csv")], [false, false])
  })
)

it.effect("a replay gets the headers of a response, and of a request that the schema declares", () =>
  Effect.gen(function* () {
    const headers = { "next-token": "7" }
    const failure = Schema.Struct({ method: Schema.String, headers: Schema.Record(Schema.String, Schema.String) })
    const errors = [{ method: "GET", headers }, { response: { headers } }]
    for (const error of errors) {
      const handler = () => Effect.fail(error as never)
      const Fails = Tool.make("fails", { failure, contract: Contract.readOnly, handler })
      const run = Session.run(Effect.flip(Fanout.call(Fails)), { id: "s", log: Log.memory() })
      assert.deepStrictEqual<unknown>([yield* run, yield* run], [error, error])
    }
  })
)
