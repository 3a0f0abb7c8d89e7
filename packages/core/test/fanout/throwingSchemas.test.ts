/**
 * A schema runs functions of the user. If one of them throws, the user must learn about it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"

const Buggy = Schema.String.check(
  Schema.makeFilter(() => {
    throw new Error("a bug")
  })
)

const WithoutJson = Schema.Struct({ [Symbol("key")]: Schema.optionalKey(Schema.String) })
const soldOut = { _tag: "SoldOut", message: "no rooms" }

describe.each([
  ["alone", <A, E>(program: Effect.Effect<A, E>) => program],
  ["in a stored session", <A, E>(program: Effect.Effect<A, E>) => Session.run(program, { id: "s", log: Log.memory() })]
])("a fan-out %s", (_, run) => {
  const failureOf = (tool: Tool.Tool<string, any, unknown, unknown, never>) =>
    Effect.gen(function* () {
      const warnings: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
      const error = yield* Effect.provide(Effect.flip(run(Fanout.run(Plan.call(tool, {})))), logger)
      return { error: error._tag === "FanoutError" ? error.reason.calls[0]!.error : error, warnings }
    })
  const book = (failure: Schema.Codec<any>) =>
    Tool.make("book", { failure, contract: Contract.readOnly, handler: () => Effect.fail(soldOut) })

  it.effect.each([
    ["throws", Schema.TaggedStruct("SoldOut", { message: Buggy }), /failure schema.*cannot be applied: a bug/],
    ["has no JSON form", WithoutJson, /failure schema.*cannot be applied/]
  ] as const)("keeps the typed error and warns if the failure schema %s", ([, failure, warning]) =>
    Effect.gen(function* () {
      const { error, warnings } = yield* failureOf(book(failure))
      assert.strictEqual(error, soldOut)
      assert.lengthOf(warnings, 1)
      assert.match(warnings[0]!, warning)
    })
  )

  it.effect("hides an error, and says why, if it cannot search a suspended schema for secrets", () =>
    Effect.gen(function* () {
      const missing = Schema.suspend((): Schema.String => {
        throw new Error("a bug")
      })
      const failure = Schema.Union([Schema.TaggedStruct("SoldOut", { message: Schema.String }), missing])
      const started = Fanout.start(Plan.call(book(failure)))
      const report = yield* run(Effect.scoped(Effect.flatMap(started, ({ report }) => report)))
      const { details } = Report.toJson(report).calls[0]!.error!
      assert.strictEqual(details, "<redacted, because the schema cannot be applied: Error: a bug>")
    })
  )

  it.effect("accepts a generic schema that makes a new schema for each level", () =>
    Effect.gen(function* () {
      const Tree = (leaf: Schema.Codec<unknown>): Schema.Codec<unknown> =>
        Schema.Struct({ leaf, children: Schema.Array(Schema.suspend(() => Tree(leaf))) })
      const tree = { leaf: 1, children: [{ leaf: 2, children: [] }] }
      const handler = () => Effect.succeed(tree)
      const tool = Tool.make("tree", { success: Tree(Schema.Number), contract: Contract.readOnly, handler })
      const report = yield* run(Effect.scoped(Effect.flatMap(Fanout.start(Plan.call(tool)), ({ report }) => report)))
      assert.deepStrictEqual(Report.toJson(report).value, tree)
    })
  )

  it.effect("does not warn if the failure schema only refuses the error", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* failureOf(book(Schema.Number)), { error: soldOut, warnings: [] })
    })
  )

  it.effect("says how to return a class instance that its schema cannot encode", () =>
    Effect.gen(function* () {
      class Connection {
        readonly port = 5432
      }
      const success = Schema.Struct({ connection: Schema.instanceOf(Connection) })
      const handler = () => Effect.succeed({ connection: new Connection() })
      const { error } = yield* failureOf(Tool.make("connect", { success, contract: Contract.readOnly, handler }))
      assert.match((error as Error).message, /\/connection: Expected JSON value: .* such as Schema\.Class$/)
    })
  )

  it.effect("reports a parameters schema that has no JSON form", () =>
    Effect.gen(function* () {
      const handler = () => Effect.succeed({})
      const { error } = yield* failureOf(
        Tool.make("book", { parameters: WithoutJson, contract: Contract.readOnly, handler })
      )
      assert.include((error as Error).message, "the schema cannot be applied")
    })
  )
})

describe.each([
  ["a schema", WithoutJson],
  ["a suspended schema", Schema.suspend(() => WithoutJson)],
  [
    "a suspended field after a secret",
    Schema.Struct({ token: Schema.Redacted(Schema.String), rest: Schema.suspend(() => WithoutJson) })
  ]
] as ReadonlyArray<[string, Schema.Codec<any>]>)("%s without a JSON form", (_, success) => {
  const marked = Contract.make({ effect: "additive", commit: "marked" })
  const uses: Record<string, (act: Effect.Effect<object>) => Effect.Effect<unknown, unknown>> = {
    "a question is asked": () => Fanout.run(Plan.effect(Question.ask({ prompt: "?", schema: success }), marked)),
    "a tool acts": (act) =>
      Fanout.run(Plan.call(Tool.make("book", { success, contract: Contract.irreversible, handler: () => act }))),
    "a step runs": (act) => Session.step("ask", act, { success }),
    "a commit acts": (act) => Fanout.run(Plan.effect(Commit.run(act, { success }), marked)),
    "a part runs": (act) => Effect.scoped(Effect.flatMap(Session.make(), (session) => session.once(act, { success })))
  }
  for (const [what, use] of Object.entries(uses))
    it.effect(`is reported before ${what}`, () =>
      Effect.gen(function* () {
        let acts = 0
        const program = use(Effect.sync(() => ({ acts: ++acts })))
        const exit = yield* Effect.exit(Session.run(program, { id: "s", log: Log.memory() }))
        assert.include(String(exit), "property names must be strings")
        assert.strictEqual(acts, 0)
      })
    )
})

describe("a schema that throws on a stored answer", () => {
  it.effect.each([
    ["warns, and keeps the question open", Buggy, ": the schema cannot be applied: a bug"],
    ["omits its error, which may quote a secret answer", Buggy.annotate({ writeOnly: true }), ""]
  ] as const)("%s", ([, schema, why]) =>
    Effect.gen(function* () {
      const log = Log.memory()
      const warnings: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
      const handler = () => Effect.asVoid(Question.ask({ prompt: "Your name?", schema }))
      const plan = Plan.call(Tool.make("greet", { contract: Contract.readOnly, handler }))
      const run = Effect.provide(Effect.flip(Session.run(Fanout.run(plan), { id: "s", log })), logger)
      yield* run
      yield* Session.answer(log, "s", "s.1/?0", "Ada")
      yield* run
      assert.strictEqual((yield* Session.questions(log, "s"))[0]!.state, "open")
      assert.deepStrictEqual(warnings, [`toolscope: / (greet) has a bug in the schema of question s.1/?0${why}`])
    })
  )
})
