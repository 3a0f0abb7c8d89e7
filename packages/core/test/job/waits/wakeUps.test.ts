/** A job that wakes sends a held call again only if it still wants it, and only when its service has allowed that. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { pass } from "../../inbox/support.ts"
import { makeRunner } from "./bank.ts"

const Busy = Schema.Struct({ status: Schema.Int, headers: Schema.Record(Schema.String, Schema.String) })
const Cancel = Signal.make("cancel", Schema.Null)

/** Each tool refuses its first request, and may ask for a pause. */
const makeShop = () => {
  const requests: Array<string> = []
  const call = (name: string, retryAfter?: string) => {
    const refusal = { status: 429, headers: retryAfter === undefined ? {} : { "retry-after": retryAfter } }
    const handler = () =>
      Effect.suspend(
        () => (
          requests.push(name),
          requests.filter((one) => one === name).length === 1 ? Effect.fail(refusal) : Effect.void
        )
      )
    return Fanout.call(Tool.make(name, { failure: Busy, contract: Contract.request(), handler }))
  }
  return { call, requests }
}

it.effect("a signal that has come goes before the held write that it cancels", () =>
  Effect.gen(function* () {
    const [{ call, requests }, { entries, log, run }] = [makeShop(), makeRunner()]
    const job = Effect.raceFirst(Cancel.await, call("pay"))
    assert.strictEqual(yield* run(job), "service")
    yield* Cancel.send(log, "job", null, { id: "click" })
    assert.deepStrictEqual([yield* run(job), requests, yield* entries], ["succeeded", ["pay"], []])
  })
)

it.effect("a timeout that has passed goes before the held write that it limits", () =>
  Effect.gen(function* () {
    const [{ call, requests }, { run }] = [makeShop(), makeRunner()]
    const job = Effect.timeoutOption(call("mail"), "10 seconds")
    assert.strictEqual(yield* run(job), "service")
    yield* pass(11)
    assert.deepStrictEqual([yield* run(job), requests], ["succeeded", ["mail"]])
  })
)

it.effect("a held write goes out beside a signal that has not come, and within its timeout", () =>
  Effect.gen(function* () {
    const [{ call, requests }, { finish }] = [makeShop(), makeRunner()]
    const job = Effect.raceFirst(Cancel.await, Effect.timeout(call("pay"), "1 hour"))
    assert.deepStrictEqual([yield* finish(job), requests], ["succeeded", ["pay", "pay"]])
  })
)

it.effect("a Retry-After holds its own call through every wake-up, and no other", () =>
  Effect.gen(function* () {
    const [{ call, requests }, { run }] = [makeShop(), makeRunner()]
    const job = Effect.all([call("tips", "60"), call("pay")], { concurrency: 2 })
    for (let wakeUps = 0; wakeUps < 3; wakeUps++) assert.strictEqual(yield* run(job), "service")
    assert.deepStrictEqual(requests, ["tips", "pay", "pay"])
    yield* pass(60)
    assert.deepStrictEqual([yield* run(job), requests.length], ["succeeded", 4])
  })
)

it.effect("a person's retry does not wait for a Retry-After", () =>
  Effect.gen(function* () {
    const [{ call, requests }, { entries, log, run }] = [makeShop(), makeRunner()]
    const job = call("tips", "600")
    yield* run(job)
    yield* Inbox.retry(log, (yield* entries)[0]!.id)
    assert.deepStrictEqual([yield* run(job), requests], ["succeeded", ["tips", "tips"]])
  })
)

it.effect("holds the outage of a handler that has handled a final answer of its own call", () =>
  Effect.gen(function* () {
    let requests = 0
    const common = { failure: Schema.Struct({ status: Schema.Int }), contract: Contract.readOnly }
    const Cache = Tool.make("cache", { ...common, handler: () => Effect.fail({ status: 404 }) })
    const origin = Effect.suspend(() => (++requests === 1 ? Effect.fail({ status: 503 }) : Effect.void))
    const Lookup = Tool.make("lookup", { ...common, handler: () => Effect.catch(Fanout.call(Cache), () => origin) })
    assert.deepStrictEqual([yield* makeRunner().finish(Effect.ignore(Fanout.call(Lookup))), requests], ["succeeded", 2])
  })
)
