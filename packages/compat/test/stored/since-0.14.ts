/**
 * The jobs that records have since 0.14.0: one in each wait that 0.14 has added, and two that have ended without a value.
 * They belong to the records, so do not change them.
 */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { moveClockTo, recordedAtMillis, runnerOn } from "./since-0.13.ts"
import { did } from "./tools.ts"

export const Delivered = Signal.make("delivered", Schema.String)

const Pay = Tool.make("payFor", {
  parameters: Schema.Struct({ job: Schema.String }),
  contract: Contract.irreversible,
  handler: ({ job }) => did(`${job}: pay`, undefined)
})

export const Parcel = Program.make("Parcel", {
  input: Schema.Struct({ kind: Schema.String, customer: Schema.String }),
  success: Schema.String,
  failure: Schema.Literal("declined"),
  key: ({ customer }) => customer
})

/** The code of each kind of job after its payment. */
const afterPayment: Record<string, Effect.Effect<string, "declined", Runner.Runner>> = {
  signal: Delivered.await,
  late: Effect.orElseSucceed(Effect.timeout(Delivered.await, "30 minutes"), () => "never came"),
  unread: Effect.andThen(Effect.sleep("30 minutes"), Delivered.await),
  parent: Effect.orDie(Parcel.run("child", { kind: "signal", customer: "child" })),
  plain: Effect.succeed("paid"),
  failed: Effect.fail("declined")
}

type Wait = Program.Status<unknown, string, unknown>["_tag"]

/** Each job's id, its kind, its customer, and its status in the record. */
const jobs: ReadonlyArray<readonly [id: string, kind: string, customer: string, Wait]> = [
  ["signal", "signal", "ada", "AwaitsSignal"],
  ["queued", "plain", "ada", "Queued"],
  ["late", "late", "late", "AwaitsSignal"],
  ["unread", "unread", "unread", "Running"],
  ["parent", "parent", "parent", "AwaitsChildren"],
  ["failed", "failed", "failed", "Failed"],
  ["stopped", "signal", "stopped", "AwaitsSignal"]
]

export const parcelRunnerOn = (location: string): Layer.Layer<Runner.Runner, unknown> =>
  Layer.provideMerge(
    Parcel.layer(({ kind }, job) => Effect.andThen(Effect.orDie(Fanout.call(Pay, { job })), afterPayment[kind]!)),
    runnerOn(location)
  )

export const awaitStatus = (job: string, wait: Wait) =>
  Effect.repeat(Effect.delay(Parcel.status(job), "100 millis"), { until: (status) => status?._tag === wait })

export const record = async (location: string): Promise<void> => {
  using _clock = moveClockTo(recordedAtMillis)
  const leaveAllWaiting = Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    for (const [job, kind, customer, wait] of jobs) {
      yield* Parcel.start(job, { kind, customer })
      yield* awaitStatus(job, wait)
    }
    yield* Delivered.send(log, "unread", "came early", { id: "webhook-1" })
    yield* Parcel.stop("stopped")
    yield* awaitStatus("stopped", "Failed")
    // a job stays in memory for some seconds before it is suspended
    yield* Effect.sleep("10 seconds")
  })
  await Effect.runPromise(Effect.provide(Effect.timeout(leaveAllWaiting, "2 minutes"), parcelRunnerOn(location)))
}
