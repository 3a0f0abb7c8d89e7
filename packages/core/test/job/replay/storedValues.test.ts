/**
 * A program that runs again receives the values and errors of its first run.
 */
import { assert, describe, it } from "@effect/vitest"
import { type CallError, Commit, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { afterEveryCrash } from "../everyCrash.ts"
import { wrapLog } from "../process.ts"
import { finish, inSession } from "../replays.ts"

const marked = Contract.make({ effect: "additive", commit: "marked" })
/** Commits, is suspended for a question, and commits again on replay. Returns the exits of both commits. */
const committedTwice = Effect.fn(function* <A>(commit: Effect.Effect<A>) {
  const exits: Array<Exit.Exit<A>> = []
  const handler = Effect.gen(function* () {
    exits.push(yield* Effect.exit(commit))
    yield* Question.ask({ prompt: "Keep it?", schema: Schema.String })
  })
  yield* finish(Fanout.run(Plan.effect(handler, marked)))
  return exits
})

class Booking extends Schema.Class<Booking>("Booking")({ id: Schema.Int, at: Schema.Date }) {}
const booking = new Booking({ id: 7, at: new Date(0) })

describe("a commit returns its value again", () => {
  const values = {
    "without its undefined fields": [{ id: 7, note: undefined }, { id: 7 }],
    "with its dates": [
      { id: 7, at: booking.at },
      { id: 7, at: booking.at }
    ]
  }
  for (const [name, [value, replayed]] of Object.entries(values))
    it.effect(name, () =>
      Effect.gen(function* () {
        const exits = yield* committedTwice(Commit.run(Effect.succeed(value)))
        assert.deepStrictEqual(exits, [Exit.succeed(value), Exit.succeed(replayed)])
      })
    )

  it.effect("unchanged, if it has a success schema", () =>
    Effect.gen(function* () {
      const exits = yield* committedTwice(Commit.run(Effect.succeed(booking), { success: Booking }))
      assert.deepStrictEqual(exits, [Exit.succeed(booking), Exit.succeed(booking)])
    })
  )

  it.effect("to its undo, too", () =>
    Effect.gen(function* () {
      const undone: Array<unknown> = []
      const compensate = ({ value }: Commit.Done<Booking>) => Effect.sync(() => undone.push(value))
      const handler = Commit.run(Effect.succeed(booking), { success: Booking, compensate }).pipe(
        Effect.andThen(Question.ask({ prompt: "Keep it?", schema: Schema.String })),
        Effect.andThen(Effect.fail("no"))
      )
      yield* finish(Fanout.run(Plan.atomic(Plan.effect(handler, Contract.compensable({ compensate: "atCommit" })))))
      assert.deepStrictEqual(undone, [Option.some(booking)])
    })
  )
})

it.effect("a commit whose value does not fit its schema dies each time, but acts once", () =>
  Effect.gen(function* () {
    let acts = 0
    const wrong = Effect.sync(() => ++acts + 0.5)
    const exits = yield* committedTwice(Commit.run(wrong, { success: Schema.Int }))
    const errors = exits.map((exit) => Exit.isFailure(exit) && (Cause.squash(exit.cause) as CallError.CallError))
    assert.deepStrictEqual(
      errors.map((error) => error && error.reason._tag),
      ["MalformedResult", "MalformedResult"]
    )
    assert.strictEqual(acts, 1)
  })
)

class Busy extends Schema.TaggedError<Busy>()("Busy", { seconds: Schema.Number }) {}

it.effect("a step with a failure schema fails with the same error again", () =>
  Effect.gen(function* () {
    const step = Session.step("ask", Effect.fail(new Busy({ seconds: 3 })), { success: Schema.Void, failure: Busy })
    const run = Session.run(Effect.flip(step), { id: "s", log: Log.memory() })
    for (const time of ["first", "second"]) assert.deepStrictEqual(yield* run, new Busy({ seconds: 3 }), time)
  })
)

it.effect("a step reports the error of one of its calls as a failure, not as a defect", () =>
  Effect.gen(function* () {
    const slow = Plan.settled(Plan.effect(Effect.never, Contract.readOnly, { timeout: 5 }))
    const failing = Effect.flatMap(Fanout.run(slow), (outcome) =>
      outcome._tag === "Failed" ? Effect.fail(outcome.error) : Effect.void
    )
    const program = Session.step("search", failing, { success: Schema.Void }).pipe(
      Effect.catchTag("CallError", ({ reason }) => Effect.succeed(reason._tag))
    )
    const log = Log.memory()
    for (const time of ["first", "second"]) assert.strictEqual(yield* finish(program, log), "TimedOut", time)
  })
)

it.effect("the defect of a step names the step, and says when a corrected step will run", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    for (const effect of [Effect.promise(() => Promise.reject(new Error("offline"))), Effect.void]) {
      const run = Session.run(Session.step("ask", effect, { success: Schema.Void }), { id: "s", log })
      const { cause, message } = (yield* Effect.catchDefect(run, Effect.succeed)) as Error
      assert.match(message, /^step "ask" died: .*offline.* runs again after Session.retry/)
      assert.strictEqual((cause as Error).message, "offline")
    }
  })
)

it.effect("a call returns its whole value again, although a report truncates it", () =>
  Effect.gen(function* () {
    const rows = Plan.effect(Effect.succeed(new Array<number>(1_000_010).fill(7)), Contract.readOnly)
    const run = Session.run(Fanout.run(rows), { id: "s", log: Log.memory() })
    for (const time of ["first", "second"]) assert.strictEqual((yield* run).at(-1), 7, time)
  })
)

it.effect("a commit inside a commit is refused, because a replay would give its value to the next one", () =>
  Effect.gen(function* () {
    let acts = 0
    const nested = Commit.run(Commit.run(Effect.sync(() => acts++)))
    const { message } = yield* Effect.flip(Fanout.run(Plan.effect(nested, marked)))
    assert.include(message, "it nested one commit inside another")
    assert.strictEqual(acts, 0)
  })
)

it("repeats a commit with a success schema if a probe confirmed it but its value was not stored", () =>
  afterEveryCrash(
    ({ act }) => {
      const contract = Contract.make({
        effect: "additive",
        commit: "marked",
        repeat: "keyed",
        probe: () => Effect.succeed(true)
      })
      return Fanout.run(Plan.effect(Commit.run(Effect.as(act("charge"), "id"), { success: Schema.String }), contract))
    },
    ({ end }) => end,
    "id"
  ))

it.effect("a part returns the same value at first and on replay, even if its schema does not restore it", () =>
  Effect.gen(function* () {
    const part = (session: Session.Session) => session.once(Effect.succeed(new Date(0)), { success: Schema.Unknown })
    const run = Session.run(Effect.scoped(Effect.flatMap(Session.make(), part)), { id: "s", log: Log.memory() })
    assert.deepStrictEqual(yield* run, yield* run)
  })
)

describe("when a changed schema rejects a stored result", () => {
  const [before, after] = [Schema.Struct({ id: Schema.Int }), Schema.Struct({ code: Schema.String })]
  type Use = (success: Schema.Codec<any>) => Effect.Effect<unknown, unknown>
  const handler = () => Effect.succeed({ id: 7 })
  const contract = Contract.readOnly
  const uses: Record<string, Use> = {
    "a step": (success) => Session.step("book", handler(), { success }),
    "a tool": (success) => Fanout.run(Plan.call(Tool.make("book", { success, contract, handler })))
  }
  const runs = (use: Use) => {
    const log = Log.memory()
    return (success: Schema.Codec<any>) => Session.run(use(success), { id: "s", log })
  }

  for (const [name, use] of Object.entries(uses))
    it.effect(`the program does not receive the result of ${name} until the schema accepts it`, () =>
      Effect.gen(function* () {
        const run = runs(use)
        yield* run(before)
        assert.match(
          String(yield* Effect.flip(run(after))),
          /^Diverged: s\.1 differs from its log: the success schema of "book" rejects the stored result of call \/;/
        )
        assert.deepStrictEqual(yield* run(Schema.Union([after, before])), { id: 7 })
      })
    )

  const ask = Plan.effect(Question.ask({ prompt: "Keep it?", schema: Schema.String }), contract)
  const beside: Use = (success) =>
    Fanout.run(Plan.all([Plan.call(Tool.make("book", { success, contract, handler })), ask]))
  const unfinished: Record<string, Use> = {
    "a fan-out": beside,
    "a child run": (success) => Fanout.run(Plan.effect(beside(success), contract))
  }
  for (const [name, use] of Object.entries(unfinished))
    it.effect(`${name} that waits for an answer is not stopped for good`, () =>
      Effect.gen(function* () {
        const run = runs(use)
        const ends = yield* Effect.forEach([before, after, before], (success) => Effect.flip(run(success)))
        assert.deepStrictEqual(
          ends.map((error) => (error as Error).name),
          ["Suspended", "Diverged", "Suspended"]
        )
      })
    )

  it.effect("the program receives it if the old schema rejected it too, as the code may be the same", () =>
    Effect.gen(function* () {
      // JSON drops the key, which the schema requires
      const run = runs((success) => Session.step("fetch", Effect.succeed({ id: 7, body: undefined }), { success }))
      const success = Schema.Struct({ id: Schema.Int, body: Schema.Any })
      yield* run(success)
      assert.deepStrictEqual(yield* run(success), { id: 7 })
    })
  )

  it.effect("the program receives it from a promise tool, whose schema may come from an MCP server", () =>
    Effect.gen(function* () {
      const execute = () => Promise.resolve({ id: 7 })
      const run = runs((success) => Fanout.run(Plan.call(Tool.fromPromise("book", { success, contract, execute }))))
      assert.deepStrictEqual([yield* run(before), yield* run(after)], [{ id: 7 }, { id: 7 }])
    })
  )
})

for (const millis of [0, 5])
  it(`a retry schedule that dies after ${millis} ms fails its call with the same error after any crash`, () =>
    afterEveryCrash(
      () => {
        const dies = Effect.andThen(millis === 0 ? Effect.void : Effect.sleep(millis), Effect.die(new Error("a bug")))
        const retry = Schedule.tap(Schedule.forever, () => dies)
        const run = Fanout.run(Plan.settled(Plan.effect(Effect.fail("no"), Contract.readOnly, { retry })))
        return Effect.tap(
          Effect.map(run, (outcome) => "error" in outcome && (outcome.error as CallError.CallError).reason._tag),
          Effect.sleep(1)
        )
      },
      ({ end }) => end,
      "RetryDied"
    ))

it("a call ends with its last error if its retry schedule gives up at once after a crash", () => {
  let steps = 0
  return afterEveryCrash(
    () => {
      // slow in every first process, and quick in the next one
      const step = Effect.suspend(() => (steps++ === 0 ? Effect.sleep(5) : Effect.void))
      const retry = Schedule.fromStep(Effect.andThen(step, Schedule.toStep(Schedule.recurs(0))))
      return Fanout.run(Plan.settled(Plan.effect(Effect.fail("no"), Contract.readOnly, { retry })))
    },
    ({ end }) => ((steps = 0), end),
    { _tag: "Failed", error: "no" }
  )
})

it.effect("a part whose changed schema refuses its value returns the stored JSON", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const program = (success: Schema.Codec<any, any>) =>
      inSession((session) => session.once(Effect.succeed(8n), { success }))
    assert.deepStrictEqual(yield* finish(program(Schema.BigInt), log), 8n)
    assert.deepStrictEqual(yield* finish(program(Schema.Boolean), log), "8")
  })
)

it.effect.each([
  ["text", "ECONNRESET", "ECONNRESET"],
  ["a list, which may contain credentials", [{ token: "s3cret" }], undefined]
] as const)("a replayed defect whose cause was %s", ([, cause, replayed]) =>
  Effect.gen(function* () {
    const call = Plan.effect(Effect.die(new Error("offline", { cause })), Contract.readOnly)
    const program = Effect.map(Effect.flip(Fanout.run(call)), (error) => (error.cause as Error).cause)
    const log = Log.memory()
    assert.deepStrictEqual([yield* finish(program, log), yield* finish(program, log)], [cause, replayed])
  })
)

it.effect("a CallError keeps a reason that only a newer version knows", () =>
  Effect.gen(function* () {
    const program = Fanout.run(Plan.settled(Plan.effect(Effect.interrupt, Contract.readOnly)))
    const log = Log.memory()
    yield* finish(program, log)
    const newer = wrapLog(log, ({ ticks }) => ({
      ticks: JSON.parse(JSON.stringify(ticks).replace("Interrupted", "Evicted")) as never
    }))
    assert.nestedPropertyVal(yield* finish(program, newer), "error.reason._tag", "Evicted")
  })
)
