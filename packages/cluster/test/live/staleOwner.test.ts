/**
 * A runner that was frozen may continue a job under a request that the next owner has answered, and then lose the job.
 * No request is left, and nothing in the log waits.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { SessionService } from "@toolscope/core/internal/shared/inbox"
import { findInboxIndex } from "@toolscope/core/internal/shared/runners"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Latch, Schedule, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { serviceNameOfProgram } from "../../src/internal/definition.ts"
import { approve, onRunner, poll } from "./checkout.ts"
import { newFile } from "./files.ts"

class HttpError extends Schema.TaggedError<HttpError>()("HttpError", {
  status: Schema.Int,
  headers: Schema.Record(Schema.String, Schema.String)
}) {}

const Job = Program.make("Job", { input: Schema.Void, success: Schema.String })

describe.concurrent("a runner", () => {
  for (const obstacle of ["an approval", "an outage"])
    it.live(
      `finishes a job that a former owner has taken past ${obstacle}`,
      () =>
        Effect.gen(function* () {
          const file = yield* newFile
          const state = { isDown: obstacle === "an outage", hangs: true, payments: 0 }
          const reachedLastCall = Latch.makeUnsafe()
          const Pay = Tool.make("pay", {
            contract: Contract.request(),
            failure: HttpError,
            approval: () => obstacle === "an approval",
            handler: () =>
              state.isDown
                ? Effect.fail(new HttpError({ status: 429, headers: { "retry-after": "10" } }))
                : Effect.sync(() => ++state.payments)
          })
          const Look = Tool.make("look", {
            contract: Contract.readOnly,
            success: Schema.String,
            handler: () => (state.hangs ? Effect.andThen(reachedLastCall.open, Effect.never) : Effect.succeed("done"))
          })
          const code = Effect.orDie(Effect.andThen(Fanout.call(Pay), Fanout.call(Look)))
          const withRunner = onRunner(
            Job.layer(() => code),
            file
          )
          assert.strictEqual((yield* withRunner(Effect.flip(Job.run("job", undefined)))).reason._tag, "Suspended")

          state.isDown = false
          yield* Effect.gen(function* () {
            const log = yield* SqliteLog.make(file)
            for (const { id } of yield* Session.questions(log, "job")) yield* Session.answer(log, "job", id, true)
            const runner = { quickPausesMillis: [], repeatsUndos: false, tryForMillis: 0, describeFailure: String }
            yield* Session.run(code, { id: "job", log, drain: 0, onInterrupt: "handOver" }).pipe(
              Effect.provideService(SessionService, { session: "job", name: serviceNameOfProgram("Job"), runner }),
              // the job is suspended until the time that the service has named
              Effect.retry({ while: (error) => error._tag === "Suspended", schedule: Schedule.spaced("1 second") }),
              Effect.raceFirst(reachedLastCall.await)
            )
          }).pipe(Effect.scoped)

          state.hangs = false
          const awaitEnd = Effect.repeat(Job.status("job"), {
            until: (job) => job?._tag === "Succeeded",
            schedule: Schedule.spaced(200)
          })
          yield* withRunner(Effect.timeout(awaitEnd, "60 seconds"))
          assert.strictEqual(state.payments, 1)
        }),
      90_000
    )

  it.live(
    "neither runs a job again that has ended before its follow-up, nor keeps it due",
    () => {
      const mayEnd = Latch.makeUnsafe()
      const Pay = Tool.make("pay", {
        contract: Contract.request(),
        approval: "always",
        success: Schema.String,
        handler: () => Effect.as(mayEnd.await, "paid")
      })
      let runs = 0
      return Effect.gen(function* () {
        const index = findInboxIndex((yield* Runner.Runner).log)!
        const listWakeRows = index.rows({ states: ["wake"] }, undefined, 10)
        yield* Effect.ignore(Job.run("job", undefined))
        yield* approve("job")
        yield* poll(listWakeRows, (rows) => rows.some(({ due }) => due > Date.now()))
        yield* mayEnd.open
        yield* poll(Job.status("job"), (job) => job?._tag === "Succeeded")
        const runsAtEnd = runs
        yield* Effect.sleep("10 seconds")
        yield* poll(listWakeRows, (rows) => rows.length === 0)
        assert.strictEqual(runs, runsAtEnd)
      }).pipe(onRunner(Job.layer(() => (runs++, Effect.orDie(Fanout.call(Pay))))))
    },
    90_000
  )
})
