import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Inbox, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { closed, hotel, open, pass, play, soldOut, summary } from "./support.ts"

const Pay = Tool.make("pay", { contract: Contract.irreversible, timeout: "50 millis", handler: () => Effect.never })

/** The ways in which a plan can end up inside other calls. */
const paths = (tool: Tool.Any, plan: Plan.Plan<unknown, unknown>): Record<string, Effect.Effect<unknown, unknown>> => {
  const inside = Effect.ignore(Fanout.run(plan))
  const Inner = Tool.composite("inner", { tools: [tool], handler: () => inside })
  const Outer = Tool.composite("outer", { tools: [Inner], handler: () => Fanout.call(Inner, {}) })
  const Plain = Tool.make("plain", { contract: Contract.readOnly, handler: () => inside })
  return {
    directly: inside,
    "in a tool made of tools that succeeds": Fanout.call(Inner, {}),
    "two levels down": Fanout.call(Outer, {}),
    "in an ordinary handler": Fanout.call(Plain, {}),
    "in a step": Session.step("step", inside, { success: Schema.Void })
  }
}

describe("a loose end is listed once, under the innermost call", () => {
  for (const name of Object.keys(paths(Pay, soldOut))) {
    it.effect(`a change in doubt, ${name}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* play(log, paths(Pay, Plan.call(Pay))[name]!)
        assert.deepStrictEqual(yield* summary(log), ["doubt pay person"])
        assert.strictEqual((yield* open(log))[0]!.error, "no answer before the timeout")
      })
    )
    it.effect(`a failed undo, ${name}`, () =>
      Effect.gen(function* () {
        const [log, { plan, tool }] = [Log.memory(), hotel(1)]
        yield* play(log, paths(tool, plan)[name]!, { tools: [tool] })
        assert.deepStrictEqual(yield* summary(log), ["undo hotel runtime"])
        assert.deepInclude((yield* open(log))[0], { error: "403", params: { room: 1 }, session: "s" })
      })
    )
  }

  for (const [failures, expected] of [
    [0, []],
    [1, ["undo hotel runtime"]]
  ] as const)
    it.effect(`an undo that an outer plan runs, and that fails ${failures} times`, () =>
      Effect.gen(function* () {
        const [log, { tool }] = [Log.memory(), hotel(failures)]
        const Trip = Tool.composite("trip", { tools: [tool], handler: () => Fanout.call(tool, { room: 1 }) })
        yield* play(log, Fanout.run(Plan.atomic(Plan.all([Plan.call(Trip), soldOut]))))
        assert.deepStrictEqual(yield* summary(log), [...expected])
      })
    )

  for (const [isFine, expected] of [
    [true, []],
    [false, ["doubt put person"]]
  ] as const)
    it.effect(`a keyed change that a retried caller repeats ${isFine ? "with" : "without"} success`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        let requests = 0
        const Put = Tool.make("put", {
          contract: Contract.make({ effect: "additive", repeat: "keyed" }),
          timeout: "50 millis",
          handler: () => Effect.suspend(() => (++requests > 1 && isFine ? Effect.void : Effect.never))
        })
        const Outer = Tool.composite("outer", { tools: [Put], retry: 1, handler: () => Fanout.call(Put, {}) })
        yield* play(log, Fanout.call(Outer, {}))
        assert.deepStrictEqual([requests, yield* summary(log)], [2, expected])
      })
    )

  it.effect("a call inside a handler whose process died", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const Slow = Tool.make("slow", { contract: Contract.irreversible, handler: () => Effect.never })
      const Plain = Tool.make("plain", {
        contract: Contract.irreversible,
        handler: () => Effect.orDie(Fanout.call(Slow, {}))
      })
      yield* Effect.forkChild(Session.run(Fanout.call(Plain, {}), { id: "s", log }))
      yield* pass(1)
      assert.deepStrictEqual(yield* summary(log), [])
      yield* play(log, Fanout.call(Plain, {}))
      assert.sameMembers([...(yield* summary(log))], ["doubt plain person", "doubt slow person"])
    })
  )

  it.effect("but not an undo that is still within its time", () =>
    Effect.gen(function* () {
      const [log, { trip }] = [Log.memory(), hotel(0, { millis: 3_000 })]
      yield* Effect.forkChild(Session.run(trip, { id: "s", log }))
      for (let second = 0; second < 8; second++)
        assert.deepStrictEqual(yield* Effect.andThen(pass(1), summary(log)), [])
    })
  )
})

describe("an error is an answer", () => {
  const Declined = Schema.Struct({ _tag: Schema.Literal("Declined"), status: Schema.optionalKey(Schema.Number) })
  const failure = Schema.Union([Declined, Schema.String])
  const marked = Contract.make({ effect: "destructive", commit: "marked" })
  const failing = (handler: Effect.Effect<unknown, any>, contract = Contract.irreversible, retry = 0) =>
    Tool.make("pay", { failure, contract, retry, timeout: "50 millis", handler: () => handler })
  const rejecting = (error: unknown, isAnswer?: (error: any) => boolean) =>
    Tool.fromPromise("pay", {
      contract: Contract.make({ effect: "destructive", ...(isAnswer && { isAnswer }) }),
      execute: () => Promise.reject(error)
    })
  const declined = Effect.fail({ _tag: "Declined" })
  const keyed = Contract.make({ effect: "additive", repeat: "keyed" })
  const firstHangs = Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.never : declined))
  const lost = new Error("no", { cause: { code: "ECONNRESET" } })
  const cases: Record<string, readonly [Tool.Any, string]> = {
    "if the tool declares it": [failing(declined), "error"],
    "not if it is undeclared": [failing(Effect.fail(7)), "doubt"],
    "not if it is a defect": [failing(Effect.die("Declined")), "doubt"],
    "not if it has a status of 5xx": [failing(Effect.fail({ _tag: "Declined", status: 502 })), "doubt"],
    "not if its text reports HTTP 5xx": [failing(Effect.fail("the bank said HTTP 503")), "doubt"],
    "not if its text reports a timeout": [failing(Effect.fail("request timed out")), "doubt"],
    "if its text only has a number": [failing(Effect.fail("the limit is 500 euros")), "error"],
    "if every attempt got one": [failing(declined, keyed, 1), "error"],
    "not if an earlier attempt got none": [failing(firstHangs, keyed, 1), "doubt"],
    "at the gate, even if the handler succeeds": [failing(Effect.ignore(Commit.run(declined)), marked), "error"],
    "at the gate, if the handler translates it": [
      failing(Effect.mapError(Commit.run(Effect.fail(7)), String), marked),
      "error"
    ],
    "not at the gate, if the handler hides a lost answer": [
      failing(
        Effect.mapError(Commit.run(Effect.fail(lost)), () => "no"),
        marked
      ),
      "doubt"
    ],
    "not if a promise rejects": [rejecting(new RangeError("no")), "doubt"],
    "if isAnswer says so": [rejecting(new RangeError("no"), (error) => error instanceof RangeError), "error"],
    "not if isAnswer accepts a lost answer": [rejecting(lost, () => true), "doubt"],
    "not if isAnswer throws": [rejecting(null, (error) => error.isDeclined), "doubt"]
  }
  for (const [name, [tool, kind]] of Object.entries(cases))
    it.effect(name, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        yield* play(log, Fanout.run(Plan.call(tool as typeof Pay)))
        assert.deepStrictEqual(
          (yield* open(log)).map(({ kind }) => kind),
          [kind]
        )
        assert.strictEqual((yield* Inbox.list(log)).items.length, kind === "error" ? 0 : 1)
        const [{ report }] = (yield* Session.runs(log, "s")) as [Session.StoredRun]
        assert.deepStrictEqual(
          report.calls[0]!.effects.map(({ key: _, ...rest }) => rest),
          [
            name === "if isAnswer says so"
              ? { state: "unknown", refused: true }
              : { state: "unknown", ...(kind === "error" && { unexplained: true }) }
          ]
        )
      })
    )

  it.effect("in the ticks of an earlier release, if the schema accepted it", () =>
    Effect.gen(function* () {
      const [log, old] = [Log.memory(), Log.memory()]
      yield* play(
        log,
        Effect.forEach([declined, Effect.fail(7)], (end) => Effect.ignore(Fanout.call(failing(end), {})))
      )
      const { append } = yield* old.open("s")
      for (const tick of yield* log.read("s"))
        append(JSON.parse(JSON.stringify(tick, (key, value) => (key === "answers" ? undefined : value))))
      assert.sameMembers(
        (yield* open(old)).map(({ kind }) => kind),
        ["error", "doubt"]
      )
    })
  )
})

describe("an entry", () => {
  const Wire = Tool.make("wire", {
    parameters: Schema.Struct({
      to: Schema.String,
      token: Schema.RedactedFromValue(Schema.String),
      pin: Schema.String.annotate({ writeOnly: true })
    }),
    contract: Contract.irreversible,
    approval: "always",
    timeout: "50 millis",
    handler: () => Effect.never
  })
  const wire = Fanout.call(Wire, { to: "Ada", token: Redacted.make("hunter2"), pin: "hunter3" })

  it.effect("masks secrets, and names who approved the call", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* play(log, wire)
      const [asked] = yield* open(log)
      assert.deepInclude(asked, { kind: "approval", owner: "person", tool: "wire" })
      yield* Session.answer(log, "s", asked!.question!.id, true, { by: "Grace" })
      assert.deepStrictEqual((yield* closed(log))[0]!.closed, { as: "answered", by: "Grace" })
      yield* play(log, wire)
      const [entry] = yield* open(log)
      assert.deepInclude(entry, { approvedBy: "Grace", params: { to: "Ada", token: "<redacted>", pin: "<redacted>" } })
      assert.notMatch(JSON.stringify([asked, entry, yield* closed(log)]), /hunter/)
      assert.isEmpty((yield* Inbox.list(log, { text: "hunter" })).items)
      assert.lengthOf((yield* Inbox.list(log, { text: "aDA" })).items, 1)
    })
  )

  it.effect("of a question leaves the list when the question expires", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number, expires: "1 minute" })
      yield* play(log, Fanout.run(Plan.effect(ask, Contract.readOnly)))
      assert.lengthOf(yield* open(log), 1)
      yield* pass(60, 60)
      assert.isEmpty(yield* open(log))
      assert.strictEqual((yield* closed(log))[0]!.closed!.as, "expired")
    })
  )

  it.effect("keeps its first closing, and its report", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* play(log, Fanout.call(Pay, {}))
      const [[{ id }], before] = [(yield* open(log)) as [Inbox.Entry], yield* log.read("s")]
      assert.include((yield* Effect.flip(Inbox.close(log, id, "kept"))).message, "is no failed undo")
      assert.include((yield* Effect.flip(Inbox.retry(log, id))).message, "its contract has no probe")
      assert.include((yield* Effect.flip(Inbox.close(log, id, "happened", { prefix: "t" }))).message, "has no entry")
      const { closed: first } = yield* Inbox.close(log, id, "happened", { by: "Ada", note: "see the bank" })
      assert.deepStrictEqual(first, { as: "happened", at: 100, by: "Ada", note: "see the bank" })
      const second = yield* Effect.flip(Inbox.close(log, id, "notHappened", { by: "Bob" }))
      assert.strictEqual(second.message, `entry ${id} is already closed as happened, by Ada: see the bank`)
      assert.deepStrictEqual([yield* open(log), yield* log.read("s")], [[], before])
    })
  )

  it.effect("is found in a log without an index, by its session", () =>
    Effect.gen(function* () {
      const { open, post, read } = Log.memory()
      const log = { open, post, read }
      yield* play(log, Fanout.call(Pay, {}))
      assert.strictEqual((yield* Effect.flip(Inbox.list(log))).reason._tag, "NoIndex")
      const [entry] = (yield* Inbox.list(log, { session: "s" })).items
      yield* Inbox.close(log, entry!.id, "notHappened", { session: "s" })
      assert.isEmpty((yield* Inbox.list(log, { session: "s" })).items)
    })
  )

  for (const query of [
    { limit: 0 },
    { kinds: ["doubts"] },
    { after: "2" },
    { since: NaN },
    { text: 7 },
    { owner: "me" }
  ])
    it.effect(`is not listed for ${JSON.stringify(query)}`, () =>
      Effect.map(Effect.flip(Inbox.list(Log.memory(), query as never)), ({ message }) =>
        assert.include(message, `${Object.keys(query)[0]} must be`)
      )
    )
})

it.effect("an entry shows the codes of an error that has no message, without its secrets", () =>
  Effect.gen(function* () {
    const fields = { status: Schema.Number, code: Schema.RedactedFromValue(Schema.String) }
    class Down extends Schema.TaggedError<Down>()("Down", fields) {}
    const values = { status: 502, code: Redacted.make("hunter2") }
    for (const [failure, error, expected] of [
      [Down, new Down(values), "Down (status 502, code <redacted>)"],
      [Schema.Struct(fields), values, "Error (status 502, code <redacted>)"]
    ] as const) {
      const handler = () => Effect.fail(error as never)
      const log = Log.memory()
      yield* play(log, Fanout.call(Tool.make("pay", { contract: Contract.irreversible, failure, handler }), {}))
      assert.strictEqual((yield* open(log))[0]!.error, expected)
    }
  })
)
