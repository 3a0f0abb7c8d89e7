/**
 * The spans, metrics and warnings of a run, as the application's tracer and logger receive them.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session, Telemetry, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import * as TestConsole from "effect/testing/TestConsole"
import * as Tracer from "effect/Tracer"
import * as z from "zod"

const quiet = Logger.layer([])

/** Runs a plan, and returns all spans. */
const spansOf = (plan: Plan.Plan<any, any>, recordContent = false) =>
  spansIn(Fanout.run(plan, { runId: "r", drain: 50 }), recordContent)

const spansIn = (program: Effect.Effect<unknown, unknown>, recordContent = false) =>
  Effect.gen(function* () {
    const spans: Array<Tracer.NativeSpan> = []
    const tracer = Tracer.make({
      span: (options) => {
        const span = new Tracer.NativeSpan(options)
        spans.push(span)
        return span
      }
    })
    const run = program.pipe(
      Effect.exit,
      Effect.withSpan("request"),
      Effect.withTracer(tracer),
      Effect.provideService(Telemetry.RecordContent, recordContent)
    )
    yield* Effect.forkChild(run)
    yield* TestClock.adjust("1 hour")
    return spans
  }).pipe(Effect.provide(quiet))

const parentOf = ({ parent }: Tracer.NativeSpan) =>
  Option.match(parent, { onNone: () => "", onSome: (span) => (span as Tracer.Span).name })
const errorOf = ({ status }: Tracer.NativeSpan) =>
  status._tag === "Ended" ? (status.exit._tag === "Failure" ? "error" : "ok") : "open"
const named = (spans: ReadonlyArray<Tracer.NativeSpan>, name: string) => spans.find((span) => span.name === name)!

const wait = (millis: number, name: string) => Plan.effect(Effect.sleep(millis), Contract.readOnly, { name })
const query = Effect.withSpan(Effect.sleep(5), "SELECT")

describe("spans", () => {
  it.effect(
    "have a call below its fan-out, an attempt below its call, and what the handler does below its attempt",
    () =>
      Effect.gen(function* () {
        const search = Plan.effect(Effect.andThen(query, Effect.fail("no")), Contract.readOnly, {
          name: "search",
          retry: Schedule.recurs(1)
        })
        const spans = yield* spansOf(Plan.all({ search, other: wait(99, "other") }))
        assert.deepStrictEqual(
          spans.map((span) => `${parentOf(span)} > ${span.name}: ${errorOf(span)}`),
          [
            " > request: ok",
            "request > fanout: error",
            "fanout > execute_tool search: error",
            "execute_tool search > attempt 1: error",
            "fanout > execute_tool other: ok",
            "execute_tool other > attempt 1: ok",
            "attempt 1 > SELECT: ok",
            "execute_tool search > attempt 2: error",
            "attempt 2 > SELECT: ok"
          ]
        )
        const other = named(spans, "execute_tool other")
        assert.strictEqual(other.attributes.get("gen_ai.operation.name"), "execute_tool")
        assert.strictEqual(other.attributes.get("gen_ai.tool.call.id"), "/other")
        assert.strictEqual(other.attributes.get("toolscope.outcome"), "Cancelled")
        assert.isFalse(other.attributes.has("error.type"))
      })
  )

  it.effect("tell of decisions, stops, changes, undos and late answers", () =>
    Effect.gen(function* () {
      const book = Plan.effect(
        Commit.run(() => Effect.void, { compensate: () => Effect.void }),
        Contract.make({ effect: "additive", commit: "marked", compensate: "atCommit" }),
        { name: "book" }
      )
      const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
      const deaf = Plan.effect(Effect.uninterruptible(Effect.sleep(900)), Contract.readOnly, { name: "deaf" })
      const plan = Plan.all({ trip: Plan.atomic(Plan.all({ book, fails })), deaf })
      const spans = yield* spansOf(plan)
      const events = (name: string) => named(spans, name).events.map(([event]) => event)
      assert.deepStrictEqual(events("execute_tool book"), ["effect.committed", "effect.compensated"])
      assert.deepStrictEqual(events("execute_tool deaf"), ["stop"])
      assert.include(events("fanout"), "decided")
      assert.strictEqual(parentOf(named(spans, "late answer")), "execute_tool deaf")
      assert.isTrue(spans.every((span) => errorOf(span) !== "open"))
    })
  )

  it.effect("show an undo that comes after the span of its call has ended", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ effect: "additive", interruption: "never", compensate: () => Effect.void })
      const book = Plan.effect(Effect.sleep(900), contract, { name: "book" })
      const spans = yield* spansOf(Plan.deadline(Plan.atomic(book), 10))
      const late = spans.filter(({ name }) => name === "late effect")
      assert.deepStrictEqual(
        late.map((span) => [parentOf(span), errorOf(span), span.events.map(([event]) => event)]),
        [["execute_tool book", "ok", ["effect.compensated"]]]
      )
    })
  )

  it.effect("contain parameters and results only if asked to, and never a secret", () =>
    Effect.gen(function* () {
      const login = Tool.make("login", {
        parameters: Schema.Struct({ user: Schema.String, password: Schema.RedactedFromValue(Schema.String) }),
        success: Schema.String,
        contract: Contract.readOnly,
        handler: ({ user }) => Effect.succeed(`hello ${user}`)
      })
      const plan = Plan.call(login, { user: "ada", password: Redacted.make("s3cret") })
      const [without, recorded] = [yield* spansOf(plan), yield* spansOf(plan, true)].map(
        (spans) => named(spans, "execute_tool login").attributes
      )
      assert.isFalse(without!.has("gen_ai.tool.call.arguments"))
      assert.strictEqual(recorded!.get("gen_ai.tool.call.result"), '"hello ada"')
      assert.include(recorded!.get("gen_ai.tool.call.arguments"), "ada")
      assert.notInclude(recorded!.get("gen_ai.tool.call.arguments"), "s3cret")
    })
  )

  const contentOf = (plan: Plan.Plan<any, any>) =>
    Effect.map(spansOf(plan, true), (spans) => {
      const { attributes } = named(spans, "execute_tool user")
      return ["arguments", "result"].map((part) => JSON.parse(attributes.get(`gen_ai.tool.call.${part}`) as string))
    })
  const row = { name: "Ada", passwordHash: "h4sh" }
  const Named = Schema.Struct({ name: Schema.String })

  it.effect("contain no field that a schema strips from parameters, a result or an error", () =>
    Effect.gen(function* () {
      const shape = { contract: Contract.readOnly, parameters: Named, success: Named, failure: Named }
      const user = Tool.make("user", { ...shape, handler: () => Effect.succeed(row) })
      assert.deepStrictEqual(yield* contentOf(Plan.call(user, row)), [{ name: "Ada" }, { name: "Ada" }])
      const failing = Tool.make("user", { ...shape, handler: () => Effect.fail(row) })
      const { status } = named(yield* spansOf(Plan.call(failing, row)), "execute_tool user")
      assert(status._tag === "Ended" && status.exit._tag === "Failure")
      assert.match(Cause.pretty(status.exit.cause), /^(?=.*Ada)(?!.*h4sh)/s)
    })
  )

  const login = z.object({ name: z.string(), pin: z.string().meta({ writeOnly: true }) })
  const hidden = { name: "<redacted>", pin: "<redacted>" }
  it.effect.each([
    [z.object({ name: z.string(), page: z.number().default(1) }), { name: "Ada", page: 1 }],
    [login, { name: "Ada", pin: "<redacted>" }],
    [login.transform(({ name, pin }) => ({ name, code: pin })), { name: "Ada" }],
    [login.transform(({ name, pin }) => ({ name: name + pin, pin })), hidden],
    [login.extend({ name: z.string().transform((name) => Redacted.make(name)) }), hidden],
    [login.extend({ name: z.string().transform(() => "***") }), hidden],
    [
      Schema.Struct({ name: Schema.String, pin: Schema.String.annotate({ writeOnly: true }) }),
      { name: "Ada", pin: "<redacted>" }
    ]
  ] as const)("contain no parameter that is writeOnly or stripped (%#)", ([parameters, shown]) =>
    Effect.gen(function* () {
      const user = Tool.make("user", { contract: Contract.readOnly, parameters, handler: () => Effect.void })
      const [recorded] = yield* contentOf(Plan.call(user, { ...row, pin: "73910" }))
      assert.deepStrictEqual(recorded, shown)
    })
  )

  const lines = (spans: ReadonlyArray<Tracer.NativeSpan>) =>
    spans.map((span) => `${parentOf(span)} > ${span.name}: ${errorOf(span)}`)

  it.effect("have the fan-outs of a session below it, or below a nearer span of its planner", () =>
    Effect.gen(function* () {
      const planner = Effect.gen(function* () {
        const session = yield* Session.make({ id: "trip" })
        yield* Effect.forkChild(Effect.exit(session.fanout(wait(1_000, "old"))))
        yield* Effect.sleep(1)
        yield* session.replan(wait(1, "new"), { reason: "found a map" })
        yield* Effect.withSpan(session.fanout(wait(1, "last")), "turn 3")
      })
      const spans = yield* spansIn(Effect.scoped(planner))
      assert.deepStrictEqual(
        lines(spans).filter((line) => !line.includes("attempt")),
        [
          " > request: ok",
          "request > session: ok",
          "session > fanout: ok",
          "fanout > execute_tool old: ok",
          "session > fanout: ok",
          "fanout > execute_tool new: ok",
          "request > turn 3: ok",
          "turn 3 > fanout: ok",
          "fanout > execute_tool last: ok"
        ]
      )
      const { attributes, events } = named(spans, "session")
      assert.match(String(attributes.get("toolscope.session.id")), /^trip_/)
      assert.deepStrictEqual(
        events.map(([name, , values]) => [name, values]),
        [["replanned", { reason: "found a map" }]]
      )
    })
  )

  it.effect("have a stored program as a session, which is no error while it waits for people", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })
      const program = Effect.andThen(
        Effect.sleep(5),
        Fanout.run(Plan.all({ room: Plan.effect(room, Contract.readOnly, { name: "room" }) }))
      )
      const trip = Session.run(program, { id: "trip", log })
      const suspended = yield* spansIn(trip)
      assert.deepStrictEqual(lines(suspended), [
        " > request: ok",
        "request > session: ok",
        "session > fanout: ok",
        "fanout > execute_tool room: ok",
        "execute_tool room > attempt 1: ok"
      ])
      assert.strictEqual(named(suspended, "session").attributes.get("toolscope.status"), "suspended")
      yield* Session.answer(log, "trip", "trip.1/room?0", 204)
      const continued = yield* spansIn(trip)
      assert.deepStrictEqual(lines(continued).slice(1), [
        "request > session: ok",
        "session > fanout: ok",
        "fanout > execute_tool room: ok",
        "execute_tool room > attempt 2: ok"
      ])
      const failed = yield* spansIn(Session.run(Effect.fail({ _tag: "NoTrip" }), { id: "other", log }))
      assert.strictEqual(errorOf(named(failed, "session")), "error")
      assert.strictEqual(named(failed, "session").attributes.get("error.type"), "NoTrip")
    })
  )

  it.effect("show the undo and the outcome of a call that started before a suspension", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const contract = Contract.compensable({ compensate: () => Effect.fail({ message: "gone" }) })
      const book = Plan.effect(Effect.void, contract, { name: "book" })
      const room = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
      const trip = Session.run(Fanout.run(Plan.atomic(Plan.all({ book, room }))), { id: "trip", log })
      yield* spansIn(trip)
      yield* Session.deny(log, "trip", "trip.1/room?0")
      const spans = yield* spansIn(trip)
      assert.include(lines(spans), "fanout > execute_tool book: ok")
      const { attributes, events } = named(spans, "execute_tool book")
      assert.strictEqual(attributes.get("toolscope.outcome"), "Succeeded")
      assert.deepStrictEqual(
        events.map(([name]) => name),
        ["effect.compensationFailed"]
      )
    })
  )

  it.effect("end for an attempt that a handover leaves to the next owner", () =>
    Effect.gen(function* () {
      const program = Fanout.run(Plan.all([wait(100, "first"), wait(100, "second")]), { concurrency: 1 })
      const run = Session.run(program, { id: "s", log: Log.memory(), onInterrupt: "handOver" })
      const spans = yield* spansIn(Effect.timeout(run, 10))
      assert.deepStrictEqual(spans.filter((span) => errorOf(span) === "open").map(parentOf), [])
    })
  )

  it.effect("end for a child run whose undo a handover leaves to the next owner", () =>
    Effect.gen(function* () {
      const book = Plan.effect(Effect.void, Contract.compensable({ compensate: () => Effect.void }))
      const child = Fanout.run(Plan.atomic(Plan.all([book, wait(9_000, "slow")])))
      const caller = Plan.effect(child, Contract.make({ effect: "additive", commit: "marked" }))
      // the other call keeps the handover waiting until the caller has been left behind
      const plan = Plan.all([Plan.settled(Plan.deadline(caller, 100)), wait(500, "other")])
      const run = Session.run(Fanout.run(plan, { drain: 100 }), { id: "s", log: Log.memory(), onInterrupt: "handOver" })
      const spans = yield* spansIn(Effect.timeout(run, 10))
      assert.deepStrictEqual(spans.filter((span) => errorOf(span) === "open").map(parentOf), [])
    })
  )

  it.effect("are not made without a tracer, which leaves nothing to pay for", () =>
    Effect.gen(function* () {
      const made = vi.spyOn(Tracer.nativeTracer, "span")
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          made.mockRestore()
        })
      )
      const registry = new Map()
      const session = Effect.scoped(
        Effect.flatMap(Session.make(), ({ fanout }) => fanout(Plan.all([wait(5, "a"), wait(5, "b")])))
      )
      const program = Session.run(Fanout.run(wait(5, "c")), { id: "stored", log: Log.memory() })
      const running = yield* Effect.forkChild(
        Effect.provideService(Effect.andThen(session, program), Metric.MetricRegistry, registry)
      )
      yield* TestClock.adjust("1 second")
      assert.strictEqual(running.pollUnsafe()?._tag, "Success")
      assert.strictEqual(made.mock.calls.length, 0)
      assert.strictEqual(registry.size, 0)
      // proves that the spy would notice a span
      yield* Effect.withSpan(Effect.void, "mine")
      assert.strictEqual(made.mock.calls.length, 1)
    })
  )

  it.effect("follow the same settings as the application's own spans", () =>
    Effect.gen(function* () {
      const run = Effect.scoped(Effect.flatMap(Session.make(), ({ fanout }) => fanout(wait(5, "search"))))
      const annotated = yield* spansIn(Effect.annotateSpans(run, "tenant", "acme"))
      assert.deepStrictEqual(
        annotated.slice(1).map(({ attributes }) => attributes.get("tenant")),
        ["acme", "acme", "acme", "acme"]
      )
      const muted = yield* spansIn(Effect.provideService(run, Tracer.MinimumTraceLevel, "Error"))
      assert.deepStrictEqual(
        muted.slice(1).map(({ sampled }) => sampled),
        [false, false, false, false]
      )
      const annotations = Context.make(Tracer.DisablePropagation, true)
      const hidden = yield* spansIn(Effect.withSpan(run, "hidden", { annotations }))
      assert.deepStrictEqual(hidden.slice(1, 3).map(parentOf), ["request", "session"])
    })
  )

  it.effect("shorten an error of a megabyte", () =>
    Effect.gen(function* () {
      const long = "x".repeat(1_000_000)
      for (const error of [long, new Error(long), { _tag: "HttpError", body: long }]) {
        const spans = yield* spansOf(Plan.effect(Effect.fail(error), Contract.readOnly))
        assert.deepStrictEqual(spans.map(errorOf), ["ok", "error", "error", "error"])
        for (const { status } of spans.slice(1))
          assert.isBelow(String(status._tag === "Ended" && status.exit).length, 10_000)
      }
    })
  )

  it.effect("that cannot be made change nothing", () =>
    Effect.gen(function* () {
      const broken = Tracer.make({
        span: () => {
          throw new Error("no tracer today")
        }
      })
      const running = yield* Effect.forkChild(Effect.withTracer(Fanout.run(wait(5, "search")), broken))
      yield* TestClock.adjust(10)
      assert.strictEqual(running.pollUnsafe()?._tag, "Success")
    })
  )
})

it.effect("metrics count calls by outcome, what was left behind, waiting times and the budget", () =>
  Effect.gen(function* () {
    const plan = Plan.quorum(1, {
      fast: wait(5, "fast"),
      slow: Plan.effect(Effect.uninterruptible(Effect.sleep(900)), Contract.irreversible, { name: "slow" })
    })
    yield* spansIn(Fanout.run(plan, { drain: 50, budget: { calls: 5 } }))
    const found = new Map(
      (yield* Metric.snapshot).map(({ attributes, id, state }) => [
        [id, attributes?.["toolscope.outcome"], attributes?.["gen_ai.tool.name"]].filter(Boolean).join(" "),
        state as { readonly count: number; readonly sum: number; readonly value: number }
      ])
    )
    assert.strictEqual(Number(found.get("toolscope.calls Succeeded fast")?.count), 1)
    assert.strictEqual(Number(found.get("toolscope.calls Unknown slow")?.count), 1)
    for (const name of ["left_behind", "effects.unknown", "late_answers"])
      assert.strictEqual(Number(found.get(`toolscope.${name}`)?.count), 1, name)
    assert.strictEqual(found.get("toolscope.drain.duration")?.sum, 0.05)
    assert.strictEqual(found.get("toolscope.queue.duration")?.count, 2)
    assert.strictEqual(found.get("toolscope.budget.used")?.value, 2)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

it.effect("metrics count a left-behind call in a child run, and its change, only once", () =>
  Effect.gen(function* () {
    const mail = Plan.effect(Effect.uninterruptible(Effect.sleep(900)), Contract.irreversible)
    const child = Fanout.run(Plan.deadline(mail, 10), { drain: 20 })
    yield* spansOf(Plan.effect(child, Contract.make({ effect: "additive", commit: "marked" })))
    const counts = new Map(
      (yield* Metric.snapshot).map(({ id, state }) => [id, "count" in state && Number(state.count)])
    )
    assert.deepStrictEqual([counts.get("toolscope.left_behind"), counts.get("toolscope.effects.unknown")], [1, 1])
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

it.effect("metrics count each call once, however often its session continues", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
    const plan = Plan.all({ search: wait(5, "search"), room: Plan.effect(ask, Contract.readOnly, { name: "room" }) })
    const trip = Session.run(Effect.andThen(Fanout.run(wait(5, "first")), Fanout.run(plan)), { id: "trip", log })
    yield* spansIn(trip)
    yield* Session.answer(log, "trip", "trip.2/room?0", 204)
    yield* spansIn(trip)
    const counts = (yield* Metric.snapshot)
      .filter(({ attributes }) => attributes?.["toolscope.outcome"] === "Succeeded")
      .map(({ attributes, state }) => [attributes!["gen_ai.tool.name"], "count" in state && state.count])
    assert.deepStrictEqual(Object.fromEntries(counts), { first: 1, search: 1, room: 1 })
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

describe("the log has one warning", () => {
  const warningsOf = (plan: Plan.Plan<any, any>) =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const logger = Logger.make(({ cause, logLevel, message }) => {
        lines.push(
          `${logLevel} ${[message].flat().join(" ")} ${cause.reasons.map((reason) => String((reason as { defect?: Error }).defect?.stack)).join()}`
        )
      })
      yield* Effect.forkChild(Effect.exit(Fanout.run(plan, { drain: 50 })) as Effect.Effect<unknown>).pipe(
        Effect.provide(Logger.layer([logger]))
      )
      yield* TestClock.adjust("1 hour")
      return lines
    })

  it.effect("if something is left behind", () =>
    Effect.gen(function* () {
      const slow = Plan.effect(Effect.uninterruptible(Effect.sleep(900)), Contract.irreversible, { name: "mail" })
      const lines = yield* warningsOf(Plan.quorum(1, { fast: wait(5, "fast"), slow }))
      assert.strictEqual(lines.length, 1, lines.join("\n"))
      assert.include(lines[0], "/slow (mail) did not end in time, and was left behind: it may still change something")
    })
  )

  it.effect("if a handler dies of a defect, with its stack", () =>
    Effect.gen(function* () {
      const buggy = function readTitle(): never {
        throw new TypeError("title is undefined")
      }
      const lines = yield* warningsOf(Plan.effect(Effect.sync(buggy), Contract.readOnly, { name: "read" }))
      assert.strictEqual(lines.length, 1, lines.join("\n"))
      assert.match(lines[0]!, /^Warn toolscope: \/ \(read\) died.*TypeError: title is undefined\n.*readTitle/s)
    })
  )

  it.effect("which stays off standard output if a logger is added to the default one", () =>
    Effect.gen(function* () {
      const log = vi.fn()
      const added = Logger.layer([Logger.make(log)], { mergeWithExisting: true })
      yield* Effect.provide(Effect.exit(Fanout.run(Plan.effect(Effect.die("bug"), Contract.readOnly))), added)
      assert.strictEqual(log.mock.calls.length, 1)
      assert.deepStrictEqual(yield* TestConsole.logLines, [])
    })
  )

  it.effect("which is one short line, whatever the error contains", () =>
    Effect.gen(function* () {
      const message = `a\u001bb\nc\u202e${"x".repeat(1_000_000)}`
      const book = Plan.effect(Effect.void, Contract.compensable({ compensate: () => Effect.fail({ message }) }))
      const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
      const [line] = yield* warningsOf(Plan.atomic(Plan.all({ book, fails })))
      assert.isBelow(line!.length, 10_000)
      assert.include(line, "a b c x")
    })
  )

  it.effect("if an undo fails", () =>
    Effect.gen(function* () {
      const contract = Contract.compensable({ compensate: () => Effect.fail({ message: "gone" }) })
      const book = Plan.effect(Effect.void, contract, { name: "book" })
      const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
      const lines = yield* warningsOf(Plan.atomic(Plan.all({ book, fails })))
      assert.deepStrictEqual(lines, ["Warn toolscope: /book (book) could not be undone: gone "])
    })
  )
})
