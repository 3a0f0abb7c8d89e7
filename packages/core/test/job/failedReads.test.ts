/** A job reads again if its author asks for that, or if the read has only timed out. A verdict stays. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Schema } from "effect"
import { pass } from "../inbox/support.ts"

type Work = Effect.Effect<unknown, unknown, Log.Current>

class NoRates extends Schema.TaggedError<NoRates>()("NoRates", {}) {}

/** The read suffers the `fault` the first time. Returns the calls that `play` has made. */
const listCalls = Effect.fnUntraced(function* (
  fault: Effect.Effect<unknown, unknown>,
  play: (read: Work, write: (name: string) => Work) => Work
) {
  const did: Array<string> = []
  const Read = Tool.make("read", {
    contract: Contract.readOnly,
    failure: Schema.Unknown,
    handler: () => (did.push("read") === did.indexOf("read") + 1 ? fault : Effect.void)
  })
  const write = (name: string) =>
    Fanout.call(Tool.make(name, { contract: Contract.request(), handler: () => Effect.sync(() => did.push(name)) }))
  const fiber = yield* Effect.forkChild(Effect.provide(Effect.exit(play(Fanout.call(Read), write)), Log.layerMemory))
  while (fiber.pollUnsafe() === undefined) yield* pass(0.1, 0.1)
  yield* Fiber.join(fiber)
  return did.join(" ")
})

const expects = (name: string, expected: string, ...args: Parameters<typeof listCalls>) =>
  it.effect(name, () => Effect.map(listCalls(...args), (did) => assert.strictEqual(did, expected)))

const asJob = (...steps: ReadonlyArray<Work>): Work => Session.resumable(Effect.all(steps), "job")
const twice = (job: Work): Work => Effect.andThen(Effect.exit(job), job)
const retry = (job: Work): Work => Effect.retry(job, { times: 2 })

describe("after an error of the read's own", () => {
  const fault = Effect.fail(new NoRates())
  expects("Effect.retry reads again, and repeats no write", "book read read pay", fault, (read, write) =>
    retry(asJob(write("book"), read, write("pay")))
  )
  expects("it does so after mapError", "read read", fault, (read) =>
    retry(Effect.mapError(asJob(read), () => new Error("mapped")))
  )
  expects("it does so for an error that is a text", "read read", Effect.fail("down"), (read) => retry(asJob(read)))
  expects("a request that comes again gets the verdict", "read", fault, (read) => twice(asJob(read)))
  expects("so does a round of Effect.repeat", "read", fault, (read) =>
    Effect.repeat(Effect.exit(asJob(read)), { times: 2 })
  )
  expects("so does a redelivery to a consumer that was restarted before", "read", fault, (read) => {
    let starts = 0
    return retry(
      Effect.suspend(() => (++starts === 1 ? Effect.fail(new Error("no broker")) : Effect.exit(twice(asJob(read)))))
    )
  })
  expects("a job that has acted on the failure keeps it", "read create", fault, (read, write) =>
    retry(asJob(Effect.tapError(read, () => write("create"))))
  )
})

expects("a message that ends in 503 passes", "read read", Effect.fail(new Error("No rates: 503")), (read) =>
  twice(asJob(read))
)
expects("a message that only has that number stays", "read", Effect.fail(new Error("No order 503")), (read) =>
  twice(asJob(read))
)

describe("after an Effect.timeout around a read", () => {
  const limited = (read: Work): Work => Effect.timeout(read, "1 second")
  const withOwnError = (read: Work): Work => Effect.mapError(limited(read), () => new NoRates())
  const retryByHand = Log.Current.use((log) => Session.retry(log, "job"))
  expects("the next run reads again", "book read read pay", Effect.never, (read, write) =>
    twice(asJob(write("book"), limited(read), write("pay")))
  )
  expects("a job with an error of its own keeps it", "read", Effect.never, (read) => twice(asJob(withOwnError(read))))
  expects("until Session.retry", "read read", Effect.never, (read) =>
    Effect.all([Effect.exit(asJob(withOwnError(read))), retryByHand, asJob(withOwnError(read))])
  )
  expects("a job that has written since keeps its failure", "read alert", Effect.never, (read, write) =>
    twice(asJob(Effect.tapError(limited(read), () => write("alert"))))
  )
})

it.effect("the next run of a job that was told to try again later gets the receipt", () =>
  Effect.gen(function* () {
    let charges = 0
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ order: Schema.Int }),
      contract: Contract.once(["order"]),
      handler: () =>
        Effect.delay(
          Effect.sync(() => `receipt ${++charges}`),
          "3 seconds"
        )
    })
    const pay = (id: string, timeout: number) =>
      Session.resumable(Fanout.run(Plan.call(Pay, { order: 7 }, { timeout })), id)
    const second = Effect.all([Effect.sleep(500), Effect.flip(pay("b", 500)), Effect.sleep(5_000), pay("b", 500)])
    const fiber = yield* Effect.forkChild(
      Effect.provide(Effect.all([pay("a", 30_000), second], { concurrency: 2 }), Log.layerMemory)
    )
    while (fiber.pollUnsafe() === undefined) yield* pass(0.1, 0.1)
    const [first, [, error, , later]] = yield* Fiber.join(fiber)
    assert.include(error.message, "try again later")
    assert.deepStrictEqual([first, later], ["receipt 1", "receipt 1"])
  })
)
