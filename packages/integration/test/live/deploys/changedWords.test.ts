/** A job of a `Program` waits for a person while a deploy changes its words or its tools. */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Plan, Question, Tool } from "@toolscope/core"
import { Effect, Option, Redacted, Schema } from "effect"
import { afterAll } from "vitest"
import { startPostgres } from "../../../../durable/test/postgres.ts"
import { begin, end, makeReleases, nextQuestion, sayYes } from "./releases.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const keepStored = { onReworded: "keepStored" } as const

it.live.each(["SQLite", "PostgreSQL"])(
  "a reworded mail alerts with both texts, and may go out as approved, on %s",
  (database) =>
    Effect.gen(function* () {
      const { ledger, nextAlert, openEntries, release, write } = yield* makeReleases(
        database === "SQLite" ? undefined : postgres.newDatabase()
      )
      const mail = (text: string) => Fanout.call(write("mail", { approval: "always" }), { text })
      yield* release(mail("Dear Ada"))(begin)
      const { error } = yield* release(mail("Hello Ada"))(Effect.andThen(sayYes, nextAlert))
      assert.include(error, 'its parameter "text" was "Dear Ada", and is now "Hello Ada"')
      assert.include(error, 'onReworded: "keepStored"')
      assert.isEmpty(ledger)
      const entries = yield* release(mail("Hello Ada"), keepStored)(Effect.andThen(end, openEntries))
      assert.deepStrictEqual([ledger, entries], [["mail Dear Ada"], []])
    })
)

it.live.each([
  {
    change: "an address",
    after: [
      { to: "bob", text: "Dear customer" },
      { to: "eve", text: "Good day" }
    ],
    says: 'its parameter "to" has changed'
  },
  {
    change: "the order of texts",
    after: [
      { to: "ada", text: "Hi there" },
      { to: "eve", text: "Dear customer" }
    ],
    says: "now comes at another"
  }
])("stored words do not cover a change of $change", ({ after, says }) =>
  Effect.gen(function* () {
    const { ledger, nextAlert, release, write } = yield* makeReleases()
    const mail = ([first, second]: typeof after) =>
      Effect.andThen(Fanout.call(write("mail"), first!), Fanout.call(write("post", { approval: "always" }), second!))
    yield* release(
      mail([
        { to: "ada", text: "Dear customer" },
        { to: "eve", text: "Good day" }
      ])
    )(begin)
    assert.include((yield* release(mail(after), keepStored)(Effect.andThen(sayYes, nextAlert))).error, says)
    assert.deepStrictEqual(ledger, ["mail ada Dear customer"])
  })
)

it.live("quotes no text of a call that has a secret", () =>
  Effect.gen(function* () {
    const { nextAlert, release } = yield* makeReleases()
    const Login = Tool.make("login", {
      parameters: Schema.Struct({ phrase: Schema.RedactedFromValue(Schema.String) }),
      contract: Contract.request(),
      approval: "always",
      handler: () => Effect.void
    })
    const login = (phrase: string) => Fanout.call(Login, { phrase: Redacted.make(phrase) })
    yield* release(login("open sesame"))(begin)
    const { error } = yield* release(login("close sesame"))(Effect.andThen(sayYes, nextAlert))
    assert.include(error, "login")
    assert.notInclude(error, "sesame")
  })
)

const Ask = Tool.make("ask", {
  parameters: Schema.Struct({ prompt: Schema.String }),
  success: Schema.Boolean,
  contract: Contract.readOnly,
  handler: ({ prompt }) => Question.ask({ prompt, schema: Schema.Boolean })
})

it.live("asks a reworded question again, and keeps its answer from the words of a roll-back", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, release, write } = yield* makeReleases()
    const ask = (prompt: string) =>
      Effect.andThen(Fanout.call(Ask, { prompt }), Fanout.call(write("act", { approval: "always" }), {}))
    yield* release(ask("Delete acme?"))(begin)
    yield* release(ask("Keep acme?"))(
      Effect.gen(function* () {
        yield* sayYes
        assert.include(
          (yield* nextQuestion((prompt) => prompt === "Keep acme?")).warning,
          '"Delete acme?" does not count'
        )
        yield* sayYes
        yield* nextQuestion((prompt) => prompt !== "Keep acme?")
      })
    )
    assert.include(
      (yield* release(ask("Delete acme?"))(Effect.andThen(sayYes, nextAlert))).error,
      "asked again in other words"
    )
    assert.isEmpty(ledger)
    yield* release(ask("Keep acme?"))(end)
    assert.deepStrictEqual(ledger, ["act"])
  })
)

it.live("skips an optional call that a deploy has added to a stored plan", () =>
  Effect.gen(function* () {
    const { ledger, release, write } = yield* makeReleases()
    const pay = Plan.call(write("pay", { approval: "always" }), {})
    const Tips = Tool.make("tips", {
      contract: Contract.readOnly,
      handler: () => Effect.sync(() => void ledger.push("tips"))
    })
    yield* release(Effect.asVoid(Fanout.run(Plan.all({ pay }))))(begin)
    const withTips = Fanout.run(Plan.all({ tips: Plan.advisory(Plan.call(Tips)), pay }))
    const isSkipped = yield* release(Effect.map(withTips, ({ tips }) => Option.isNone(tips)))(
      Effect.andThen(sayYes, end)
    )
    assert.deepStrictEqual([isSkipped, ledger], [true, ["pay"]])
  })
)

it.live("an agent continues with its stored prompt only if the layer says so", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, release, write } = yield* makeReleases()
    const model = ScriptedModel.make([[{ call: "revoke", params: { who: "ada" } }], "done"])
    const Clerk = Agent.make("clerk", { languageModel: model.layer, tools: [write("revoke", { approval: "always" })] })
    yield* release(Clerk.run("Off-board Ada"))(begin)
    const { error } = yield* release(Clerk.run("Remove Ada"))(Effect.andThen(sayYes, nextAlert))
    assert.include(error, 'was "Off-board Ada", and is now "Remove Ada"')
    assert.strictEqual(yield* release(Clerk.run("Remove Ada"), keepStored)(end), "done")
    assert.deepStrictEqual(ledger, ["revoke ada"])
    assert.notInclude(JSON.stringify(model.prompts()), "Remove Ada")
  })
)

const searchCall = { call: "search", params: {} }
const fileCall = { call: "file", params: { title: "bug" } }

it.live.each([
  { turn: "an ended turn", turns: [[searchCall], [fileCall]] },
  { turn: "the turn that waits", turns: [[searchCall, fileCall]] }
])("keeps the result of a renamed tool in $turn", ({ turns }) =>
  Effect.gen(function* () {
    const { ledger, release, write } = yield* makeReleases()
    const model = ScriptedModel.make([...turns, "done"])
    const triage = (name: string) => {
      const handler = () => Effect.sync(() => `${ledger.push(name)} issue found`)
      const search = Tool.make(name, { success: Schema.String, contract: Contract.readOnly, handler })
      return Agent.make("triage", {
        languageModel: model.layer,
        tools: [search, write("file", { approval: "always" })]
      }).run("Triage")
    }
    yield* release(triage("search"))(begin)
    assert.strictEqual(yield* release(triage("find"))(Effect.andThen(sayYes, end)), "done")
    assert.deepStrictEqual(ledger, ["search", "file bug"])
    assert.include(JSON.stringify(model.prompts().at(-1)), "1 issue found")
  })
)
