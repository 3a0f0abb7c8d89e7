/** A job without further options neither forgets its writes nor mixes them up. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Random, Schema } from "effect"
import { Attempt, Contract, Fanout, Log, Session, Tool } from "../../src/index.ts"

const makeMailer = () => {
  const keys: Array<string> = []
  const Mail = Tool.make("mail", {
    contract: Contract.request(),
    handler: Effect.fn(function* () {
      keys.push((yield* Attempt.current).requestId)
      return yield* Effect.as(Effect.sleep(100), "sent")
    })
  })
  return { keys, mail: Fanout.call(Mail) }
}

it.live("a second request with the same id waits for the first, and gets its result", () =>
  Effect.gen(function* () {
    const { keys, mail } = makeMailer()
    const click = Session.run(mail, { id: "request-1", log: Log.memory() })
    assert.deepStrictEqual(yield* Effect.all([click, Effect.delay(click, 50)], { concurrency: 2 }), ["sent", "sent"])
    assert.lengthOf(keys, 1)
  })
)

it.live("a stop ends a running job, and does not wait for it", () =>
  Effect.gen(function* () {
    const { keys, mail } = makeMailer()
    const job = Effect.andThen(Effect.sleep("1 hour"), mail)
    const options = { id: "request-1", log: Log.memory() }
    const stop = Effect.delay(Session.run(job, { ...options, stop: true }), 50)
    yield* Effect.all([Session.run(job, options), stop].map(Effect.exit), { concurrency: 2 })
    assert.isEmpty(keys)
  })
)

it.live("a job without a log dies before its code runs", () =>
  Effect.gen(function* () {
    const { keys, mail } = makeMailer()
    const job = Session.run(mail, { id: "request-1" })
    assert.match(Cause.pretty(yield* Effect.flip(Effect.sandbox(job))), /there is no log.*Log\.layerMemory/)
    assert.isEmpty(keys)
    assert.strictEqual(yield* Effect.provide(job, Log.layerMemory), "sent")
  })
)

it.live("calls under one seed get different idempotency keys, in a job and outside", () =>
  Effect.gen(function* () {
    const { keys, mail } = makeMailer()
    const inJob = Effect.suspend(() => Session.run(mail, { id: "request-1", log: Log.memory() }))
    for (const request of [mail, mail, inJob, inJob]) yield* Random.withSeed(request, "user-7")
    assert.strictEqual(new Set(keys).size, 4)
  })
)

it.live("a seeded job draws the numbers that it drew under 0.12, which took 16 for its salt", () =>
  Effect.gen(function* () {
    const numbers = yield* Random.withSeed(Effect.replicateEffect(Random.next, 17), "user-7")
    const draw = Effect.tap(Random.next, Session.step("note", Effect.void, { success: Schema.Void }))
    const job = Random.withSeed(Session.run(draw, { id: "request-1", log: Log.memory() }), "user-7")
    assert.deepStrictEqual([yield* job, yield* job], [numbers[16], numbers[16]])
  })
)
