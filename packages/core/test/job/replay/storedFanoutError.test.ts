/**
 * A step, a handler or a commit may fail with the `FanoutError` of its own fan-out. A replay must be able to read that
 * error as the first run did.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, FanoutError, Log, Plan, Report, Session } from "@toolscope/core"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { ask, finish, read } from "../replays.ts"

class SoldOut extends Data.TaggedError("SoldOut")<{ readonly left: number }> {}

type Failing = Effect.Effect<unknown, unknown>
type Failure = FanoutError.FanoutError<unknown>

const soldOut = read(Effect.delay(Effect.fail(new SoldOut({ left: 0 })), 5))
const room = Plan.effect(Effect.succeed(204), Contract.make({ effect: "additive", compensate: () => Effect.void }))
const late = Effect.uninterruptible(Effect.delay(Effect.succeed(1), 20))
const agree = () => assert.fail("cannot compare")

const failures: Record<string, Failing> = {
  "a typed error and an undo": Fanout.run(Plan.atomic(Plan.all({ room, soldOut }))),
  "an unknown outcome": Fanout.run(Plan.all({ mail: Plan.effect(Effect.never, Contract.irreversible), soldOut })),
  "several errors": Fanout.run(Plan.firstSuccess({ bug: read(Effect.die(new Error("bug"))), soldOut })),
  "a deadline": Fanout.run(Plan.deadline(read(Effect.never), 5)),
  "an answer after its timeout": Fanout.run(Plan.effect(late, Contract.readOnly, { timeout: 5 })),
  "a stop": Fanout.run(room, { signal: AbortSignal.abort("enough") }),
  "a budget": Fanout.run(read(Effect.never), { budget: { wallClock: 5 } }),
  "an agree function that throws": Fanout.run(Plan.quorum(2, [room, room], { agree })),
  "a child run that failed": Fanout.run(read(Fanout.run(read(Fanout.run(soldOut)))))
}

const marked = Contract.make({ effect: "additive", commit: "marked" })
const suspend = Fanout.run(ask("go"))
const inStep = (failing: Failing) => Session.step("book", Effect.asVoid(failing), { success: Schema.Void })
const causeOf = (failing: Failing) => Effect.mapError(failing, (error) => (error as Error).cause)

/** Each program passes the error to `see`, and is then suspended. */
const programs: Record<string, (failing: Failing, see: (failing: Failing) => Failing) => Failing> = {
  "a step": (failing, see) => see(inStep(failing)),
  "a handler": (failing, see) => see(causeOf(Fanout.run(Plan.effect(failing, marked)))),
  "a commit": (failing, see) => Fanout.run(Plan.effect(see(Commit.run(failing)), marked)),
  "the cause of a step's error": (failing, see) =>
    see(causeOf(inStep(Effect.mapError(failing, (cause) => new Error("no trip", { cause })))))
}

const firstAndReplayed = Effect.fnUntraced(function* (failing: Failing, place = "a step", log = Log.memory()) {
  const seen: Array<Failure> = []
  const see = (failed: Failing) =>
    Effect.flatMap(Effect.flip(failed), (error) => {
      seen.push(error as Failure)
      return suspend
    })
  assert.strictEqual(yield* finish(programs[place]!(failing, see), log), "go")
  assert.lengthOf(seen, 2)
  return seen as [Failure, Failure]
})

/** Everything that a program may read, apart from the classes of its own errors. */
const view = (error: unknown): unknown => {
  if (!(error instanceof FanoutError.FanoutError)) {
    const { _tag, left, message, reason } = Object(error)
    return { _tag, left, message, reason: reason?._tag }
  }
  const { cause, message, reason, report } = error as Failure
  const calls = report.calls.map(({ afterStop, contract, outcome, ...call }) => ({
    ...call,
    afterStop: view(afterStop),
    contract: Contract.toData(contract),
    outcome: "error" in outcome ? { ...outcome, error: view(outcome.error) } : outcome
  }))
  return {
    message,
    cause: view(cause),
    reason: { ...(reason as object), calls: reason.calls.map(({ error, id }) => [id, view(error)]) },
    report: { ...report, calls }
  }
}

for (const place of Object.keys(programs))
  describe(`a replay gets the same FanoutError from ${place}`, () => {
    for (const [what, failing] of Object.entries(failures))
      it.effect(`with ${what}`, () =>
        Effect.gen(function* () {
          const [first, replayed] = yield* firstAndReplayed(failing, place)
          assert.instanceOf(first, FanoutError.FanoutError)
          assert.deepStrictEqual(view(replayed), view(first))
        })
      )
  })

describe("a stored FanoutError", () => {
  it.effect("shows no secrets in its report", () =>
    Effect.gen(function* () {
      const success = Schema.RedactedFromValue(Schema.String)
      const token = Plan.effect(Effect.succeed(Redacted.make("hunter2")), Contract.readOnly, { success })
      const [, { report }] = yield* firstAndReplayed(Fanout.run(Plan.all({ token, soldOut })))
      assert.strictEqual(Report.toJson(report).calls[0]!.value, "<redacted>")
    })
  )

  it.effect("keeps the message of a declared error, but no field that its schema lacks", () =>
    Effect.gen(function* () {
      const error = Object.assign(new Error("unauthorized"), { code: 401, token: "hunter2" })
      const failure = Schema.Struct({ code: Schema.Number })
      const login = Plan.effect(Effect.fail<typeof failure.Type>(error), Contract.readOnly, { failure })
      const log = Log.memory()
      const [first, replayed] = yield* firstAndReplayed(Fanout.run(login), "a step", log)
      assert.deepStrictEqual([replayed.message, Object(replayed.cause).code], [first.message, 401])
      assert.notInclude(JSON.stringify((yield* log.open("s")).ticks), "hunter2")
    })
  )

  it.effect("keeps the fields that the program has added or changed", () =>
    Effect.gen(function* () {
      const changes = { status: 503, reason: { _tag: "Closed", calls: [] } }
      const [, replayed] = yield* firstAndReplayed(
        Effect.mapError(Fanout.run(soldOut), (e) => Object.assign(e, changes))
      )
      assert.deepStrictEqual<unknown>({ status: Object(replayed).status, reason: replayed.reason }, changes)
    })
  )

  it.effect("is stored once, even if the error of a call refers back to it", () =>
    Effect.gen(function* () {
      const error = new Error("sold out")
      const failing = Effect.mapError(Fanout.run(read(Effect.fail(error))), (outer) => (error.cause = outer))
      const log = Log.memory()
      yield* firstAndReplayed(failing, "a step", log)
      assert.lengthOf(JSON.stringify((yield* log.open("s")).ticks).match(/"report"/g)!, 1)
    })
  )

  it.effect("holds the error of each call once, however deep its child runs are", () =>
    Effect.gen(function* () {
      let failing: Failing = Effect.fail({ code: "E_SEATS" })
      for (let depth = 0; depth < 8; depth++) failing = Fanout.run(read(failing))
      const log = Log.memory()
      yield* firstAndReplayed(failing, "a step", log)
      const { ticks } = yield* log.open("s")
      // once for each of the eight calls, and once for the step
      assert.lengthOf(JSON.stringify(ticks).match(/E_SEATS/g)!, 9)
    })
  )
})
