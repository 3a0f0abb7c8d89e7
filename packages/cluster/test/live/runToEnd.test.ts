/** `runToEnd` keeps waiting where `run` fails as `Suspended`. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Layer, Schedule, Schema } from "effect"
import { Program, ProgramError, Runner } from "../../src/index.ts"

const Checkout = Program.make("Checkout", { input: Schema.String, success: Schema.String, failure: Schema.String })

/** Begins a job whose payment needs an approval, and then gets one 429. Returns once the question is open. */
const begin = Effect.gen(function* () {
  const bank = { requests: 0 }
  const Pay = Tool.make("pay", {
    success: Schema.String,
    failure: Schema.Struct({ status: Schema.Int }),
    contract: Contract.request(),
    approval: "always",
    handler: () => (++bank.requests === 1 ? Effect.fail({ status: 429 }) : Effect.succeed("receipt"))
  })
  const live = Checkout.layer((user) =>
    user === "ada" ? Effect.mapError(Fanout.call(Pay), () => "not paid") : Effect.succeed(`secret of ${user}`)
  )
  const withRunner = Effect.provide(yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
  const caller = yield* Effect.forkChild(withRunner(Checkout.runToEnd("job", "ada")))
  const job = yield* Effect.repeat(withRunner(Checkout.status("job")), {
    until: (job) => job?._tag === "AwaitsAnswer",
    schedule: Schedule.spaced(20)
  })
  assert(job?._tag === "AwaitsAnswer")
  const { log } = yield* withRunner(Runner.Runner)
  return { bank, end: Fiber.join(caller), log, question: job.questions[0]!.id, withRunner }
})

const reasonOf = (error: unknown): unknown => (error instanceof ProgramError.ProgramError ? error.reason._tag : error)

it.live("returns the result after an approval and an outage", () =>
  Effect.gen(function* () {
    const { bank, end, log, question } = yield* begin
    yield* Session.answer(log, "job", question, true)
    assert.deepStrictEqual([yield* end, bank.requests], ["receipt", 2])
  })
)

it.live("fails with the job's own error after a denial, and refuses another input", () =>
  Effect.gen(function* () {
    const { end, log, question, withRunner } = yield* begin
    assert.strictEqual(reasonOf(yield* Effect.flip(withRunner(Checkout.runToEnd("job", "bob")))), "Diverged")
    yield* Session.deny(log, "job", question)
    assert.strictEqual(yield* Effect.flip(end), "not paid")
  })
)

it.live("fails as Stopped after a stop", () =>
  Effect.gen(function* () {
    const { end, withRunner } = yield* begin
    yield* withRunner(Checkout.stop("job"))
    assert.strictEqual(reasonOf(yield* Effect.flip(end)), "Stopped")
  })
)

it.live("fails as Deleted, and never returns the result of a later job with that id", () =>
  Effect.gen(function* () {
    const { end, log, withRunner } = yield* begin
    // lets the pauses between the caller's reads outgrow the next job
    yield* Effect.sleep("1500 millis")
    yield* log.remove("job")
    yield* withRunner(Checkout.run("job", "bob"))
    assert.strictEqual(reasonOf(yield* Effect.flip(end)), "Deleted")
  })
)
