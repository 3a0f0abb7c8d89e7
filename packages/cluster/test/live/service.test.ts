/** A web server without the code of its jobs, and two workers on PostgreSQL, of which one is killed. */
import { afterAll, assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Runner } from "../../src/index.ts"
import { awaitStatus, poll, until } from "./checkout.ts"
import { Lookup, Order, Shipped, Tick } from "./service/shop.ts"
import { startWorker } from "./service/workers.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const onClient = (url: string) => Effect.provide(Runner.postgres(url, { clientOnly: true }), { local: true })

it.live("a client starts, follows, signals and stops jobs, also after their runner was killed", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    const ids = Array.from({ length: 12 }, (_, i) => `order ${i}`)
    yield* Order.start("cancelled", { user: "ada" })
    assert.isTrue(yield* Order.stop("cancelled"))

    const [first, second] = yield* Effect.all([startWorker(url), startWorker(url)], { concurrency: 2 })
    // the runners share the sessions after their next poll
    yield* Effect.sleep("3 seconds")
    const followers = yield* Effect.forEach(ids, (id) => Effect.forkChild(Stream.runCollect(Order.events(id))))
    for (const id of ids) yield* Order.start(id, { user: "ada" })
    for (const id of ids) yield* awaitStatus(Order, id, "AwaitsSignal")
    yield* until(() => first.linesOf("charge").length > 0 && second.linesOf("charge").length > 0)
    yield* first.kill
    yield* Effect.sleep("1 second")
    for (const id of ids) yield* Shipped.send(log, id, `parcel of ${id}`, { id })

    for (const [i, events] of (yield* Fiber.joinAll(followers)).entries()) {
      const id = ids[i]!
      const statuses = events.flatMap((event) => (event.type === "job.status" ? [event.status] : []))
      assert.include(
        statuses.map(({ _tag }) => _tag),
        "AwaitsSignal"
      )
      assert.deepStrictEqual(statuses.at(-1), { _tag: "Succeeded", input: { user: "ada" }, value: `parcel of ${id}` })
      const placesOf = (all: typeof events) =>
        all.flatMap(({ cursor, type }) => (type === "job.status" ? [] : [`${cursor} ${type}`]))
      assert.deepStrictEqual(placesOf(events), placesOf(yield* Stream.runCollect(Order.events(id))))
    }
    const { items } = yield* Order.list({ owner: "ada", status: "Succeeded" })
    assert.deepStrictEqual(
      items.map(({ id }) => id),
      ids.toReversed()
    )
    const idsOf = (what: string) => [...first.linesOf(what), ...second.linesOf(what)].map(({ id }) => id)
    assert.sameMembers(idsOf("charge"), ids)
    assert.sameMembers(idsOf("mail"), ids)
    yield* awaitStatus(Order, "cancelled", "Failed")
    assert.strictEqual(yield* Effect.flip(Order.run("blocked", { user: "mallory" })), "blocked")
  }).pipe(onClient(url))
})

it.live("two runners share one rate limit", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const workers = yield* Effect.all([startWorker(url), startWorker(url)], { concurrency: 2 })
    yield* Effect.sleep("3 seconds")
    const ids = Array.from({ length: 15 }, (_, i) => `lookup ${i}`)
    yield* Effect.forEach(ids, (id) => Lookup.start(id), { concurrency: 15 })
    for (const id of ids) yield* awaitStatus(Lookup, id, "Succeeded")
    const times = workers.map(({ linesOf }) => linesOf("look").map(({ at }) => at))
    for (const ofWorker of times) assert.isNotEmpty(ofWorker)
    // three windows of five. With a limit for each runner, there would be two
    assert.isAbove(Math.max(...times.flat()) - Math.min(...times.flat()), 3_500)
  }).pipe(onClient(url))
})

it.live("a schedule has one job for each time, while runners are killed and while none is up", () => {
  const url = postgres.newDatabase()
  const start = startWorker(url, "* * * * * *")
  return Effect.gen(function* () {
    const awaitMoreJobs = Effect.flatMap(Clock.currentTimeMillis, (now) =>
      poll(Tick.list({ status: "Succeeded" }), ({ items }) =>
        items.some(({ input }) => Date.parse(input) > now + 3_000)
      )
    )
    const [first, second] = yield* Effect.all([start, start], { concurrency: 2 })
    yield* Effect.andThen(awaitMoreJobs, first.kill)
    yield* Effect.andThen(awaitMoreJobs, second.kill)
    yield* Effect.sleep("3 seconds")
    yield* Effect.andThen(start, awaitMoreJobs)

    const { items } = yield* Tick.list({ limit: 1_000 })
    const times = items.map(({ input }) => Date.parse(input)).toSorted((a, b) => a - b)
    assert.deepStrictEqual(
      times,
      times.map((_, i) => times[0]! + 1_000 * i)
    )
    assert.match(items[0]!.input, /\+05:45$/)
    assert.match(items[0]!.id, /^Tick\/[\d-]+T[\d:]+Z$/)
  }).pipe(onClient(url))
})

it.live("a client refuses the layer of a Program, and an address", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const layer = Layer.build(Order.layer(() => Effect.succeed("")))
    assert.include(String(yield* Effect.exit(layer.pipe(onClient(url)))), "a runner with clientOnly runs no jobs")
    const withAddress = Runner.postgres(url, { clientOnly: true, address: { host: "127.0.0.1", port: 0 } })
    assert.include((yield* Effect.flip(Layer.build(withAddress))).message, "leave out its address")
  })
)
