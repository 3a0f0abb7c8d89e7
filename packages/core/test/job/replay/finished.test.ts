/**
 * A finished job that is delivered again makes no new write unnoticed.
 */
import { assert, it } from "@effect/vitest"
import { Session } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { readFileSync } from "node:fs"
import { io, makeShop } from "../shop.ts"

type Shop = ReturnType<typeof makeShop>
type Work = Effect.Effect<any, any, any>

const nested = ({ read }: Shop, id: string, millis: number): Work => Session.resumable(read(id, millis), id)
const secondsOf = (work: Work): Work => Effect.map(Effect.timed(work), ([time]) => Math.round(Duration.toSeconds(time)))
const deliver = (shop: Shop, job: Work) => shop.inProcess(Session.resumable(job, "order-7") as Effect.Effect<unknown>)

const payIfQuick = (shop: Shop): Work =>
  Effect.flatMap(secondsOf(nested(shop, "check", 20_000)), (seconds) =>
    seconds < 10 ? shop.write("pay") : Effect.succeed("expired")
  )

it("an expired quote stays expired", async () => {
  const shop = makeShop()
  for (let runs = 0; runs < 3; runs++) assert.strictEqual((await deliver(shop, payIfQuick(shop))).value, "expired")
  assert.isEmpty(shop.done)
})

it("the times of version 1 still replay", async () => {
  const shop = makeShop()
  const opened = await Effect.runPromise(shop.memory.open("order-7"))
  const golden = readFileSync(new URL("../../golden/0.11.0/waits.json", import.meta.url), "utf8")
  for (const tick of JSON.parse(golden) as ReadonlyArray<Json>) opened.append(tick)
  await shop.inProcess(nested(shop, "check", 20_000) as Effect.Effect<unknown>)
  assert.strictEqual((await deliver(shop, payIfQuick(shop))).value, "expired")
})

it.each<[string, (shop: Shop) => Work, unknown]>([
  ["after a call", (shop) => Effect.andThen(shop.read("a", 5_000), secondsOf(nested(shop, "b", 7_000))), 7],
  ["after slow work of its own", (shop) => Effect.andThen(io(15_000), secondsOf(nested(shop, "a", 2_000))), 2],
  ["two in a row", (shop) => secondsOf(Effect.forEach([3, 8], (n) => nested(shop, `job ${n}`, n * 1_000))), 11],
  [
    "side by side",
    (shop) => Effect.forEach([3, 8], (n) => secondsOf(nested(shop, `job ${n}`, n * 1_000)), { concurrency: 2 }),
    [3, 8]
  ],
  [
    "by the wall clock",
    (shop) =>
      Effect.map(
        Effect.all([Clock.currentTimeMillis, nested(shop, "a", 4_000), Clock.currentTimeMillis]),
        ([from, , to]) => Math.round((to - from) / 1_000)
      ),
    4
  ]
])("a replay times nested jobs as the first run did: %s", async (_, job, seconds) => {
  const shop = makeShop()
  for (let runs = 0; runs < 2; runs++) assert.deepStrictEqual((await deliver(shop, job(shop))).value, seconds)
})

it("a batch with other items gets their real times", async () => {
  const shop = makeShop()
  const batch = (items: ReadonlyArray<number>) =>
    Effect.forEach(items, (n) => secondsOf(nested(shop, `job ${n}`, n * 1_000)))
  for (const items of [[4], [3, 8], [30, 1, 5], [2, 20]])
    assert.deepStrictEqual((await deliver(shop, batch(items))).value, items)
})

it("a batch that works until a deadline gets further in each run", async () => {
  const shop = makeShop()
  const batch = Effect.gen(function* () {
    const deadline = (yield* Clock.currentTimeMillis) + 10_000
    let done = 0
    while (done < 6 && (yield* Clock.currentTimeMillis) < deadline) yield* nested(shop, `item ${++done}`, 6_000)
    return done
  })
  for (const done of [2, 4, 6]) assert.strictEqual((await deliver(shop, batch)).value, done)
})

const workUntilDeadline = (shop: Shop, night: string): Work =>
  Effect.gen(function* () {
    const deadline = (yield* Clock.currentTimeMillis) + 10_000
    let pages = 0
    while ((yield* Clock.currentTimeMillis) < deadline) yield* nested(shop, `${night}page ${++pages}`, 15_000)
    return pages
  })

it("batches whose stored times end their later runs warn once in a process", async () => {
  const shop = makeShop()
  const night = Effect.forEach(["a", "b"], (id) => Session.resumable(workUntilDeadline(shop, id), id))
  assert.isEmpty((await shop.inProcess(night as Effect.Effect<unknown>)).warnings)
  const { value, warnings } = await shop.inProcess(night as Effect.Effect<unknown>)
  assert.deepStrictEqual([value, warnings.length], [[1, 1], 1])
  assert.match(warnings[0]!, /batch with a deadline needs a new id for each run/)
})

it("a batch that begins other nested jobs replays no times, and does not warn", async () => {
  const shop = makeShop()
  for (const night of ["monday", "tuesday"])
    assert.isEmpty((await deliver(shop, workUntilDeadline(shop, night))).warnings)
})

it("a job that runs again after a failure does not warn of its stored times", async () => {
  const shop = makeShop()
  const failing = Effect.andThen(workUntilDeadline(shop, "monday"), Effect.fail("no report"))
  for (let runs = 0; runs < 2; runs++) assert.isEmpty((await deliver(shop, failing)).warnings)
})

it("a job that does not read the clock stores nothing for its nested job", async () => {
  const shop = makeShop()
  await deliver(shop, nested(shop, "check", 20_000))
  assert.isEmpty(await Effect.runPromise(shop.memory.read("order-7")))
})

it("a batch that only logs after its items stays free for other items and owners", async () => {
  const shop = makeShop()
  for (const owner of ["ada", "bob"]) {
    const item = Session.resumable(shop.write(owner, 5_000), `mail-${owner}`)
    const batch = Session.resumable(Effect.tap(item, Effect.log("sent")), "batch", { owner })
    const { value, warnings } = await shop.inProcess(batch)
    assert.deepStrictEqual([value, warnings.filter((one) => one !== "sent")], [owner, []])
  }
})

it("a deploy may replace the last nested job by a call", async () => {
  const shop = makeShop()
  await deliver(shop, payIfQuick(shop))
  assert.strictEqual((await deliver(shop, shop.read("quote"))).value, "quote")
})

it.each<[string, (shop: Shop) => Work, number]>([
  ["a write warns", (shop) => shop.write("mail"), 1],
  ["a write in a nested job warns", (shop) => Session.resumable(shop.write("mail"), "mail-7"), 1],
  ["a read does not warn", (shop) => shop.read("mail"), 0]
])("a deploy adds a call to a finished job: %s", async (_, added, count) => {
  const shop = makeShop()
  await deliver(shop, shop.write("pay"))
  const longer = Effect.andThen(shop.write("pay"), added(shop))
  const { value, warnings } = await deliver(shop, longer)
  assert.deepStrictEqual([value, warnings.length], ["mail", count])
  for (const warning of warnings) assert.match(warning, /job order-7 had already succeeded.*"write".*Session.step/)
  assert.isEmpty((await deliver(shop, longer)).warnings)
})
