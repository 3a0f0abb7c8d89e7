/**
 * A replay that cannot go on fails as `Diverged`, which it does not store. One that is only slow continues.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, type Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Request from "effect/Request"
import * as RequestResolver from "effect/RequestResolver"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { io, makeShop } from "../shop.ts"

type Shop = ReturnType<typeof makeShop>
type Work = Effect.Effect<any, any>

const owners = {
  job: (_: Shop, work: Work): Work => work,
  step: (_: Shop, work: Work): Work => Session.step("work", work, { success: Schema.Json }),
  composite: ({ Read }: Shop, work: Work): Work =>
    Fanout.call(Tool.composite("work", { tools: [Read], success: Schema.Json, handler: () => work }))
}

/** Kills the job after `first`, and runs it again with `second`. */
const replay = async (owner: keyof typeof owners, works: (shop: Shop) => readonly [first: Work, second: Work]) => {
  const shop = makeShop()
  const [first, second] = works(shop)
  await shop.inProcess(Session.resumable(owners[owner](shop, Effect.tap(first, shop.kill)), "order-7"))
  return shop.inProcess(Session.resumable(owners[owner](shop, second), "order-7"))
}

describe.each(["job", "step", "composite"] as const)("the replay of a %s", (owner) => {
  it("warns once of its own wait, and continues after it", async () => {
    const { value, warnings } = await replay(owner, ({ read }) => [read("a"), Effect.andThen(io(600_000), read("a"))])
    assert.strictEqual(value, "a")
    assert.lengthOf(warnings, 1)
    assert.match(warnings[0]!, /job order-7 is stuck.*"read".*Session.step/)
  })

  it("diverges after a quarter of an hour of its own wait", async () => {
    const { error, seconds } = await replay(owner, ({ read }) => [read("a"), Effect.andThen(Effect.never, read("a"))])
    assert.match(error.message, /differs from its log.*waits in vain for "read"/)
    assert.closeTo(seconds, 930, 40)
  })

  it("waits as long as its work is busy", async () => {
    const slow = Session.busy(io(1_500_000))
    assert.strictEqual((await replay(owner, ({ read }) => [read("a"), Effect.andThen(slow, read("a"))])).value, "a")
  })

  it("waits for a branch that was just as slow in the first run", async () => {
    const { value, warnings } = await replay(owner, ({ read }) => {
      const quick = Effect.andThen(read("first", 1_000), io(200_000))
      const both = Effect.all([Effect.andThen(io(200_000), read("scan")), Effect.as(quick, "first")], {
        concurrency: 2
      })
      return [both, both]
    })
    assert.deepStrictEqual([value, warnings], [["scan", "first"], []])
  })
})

it("a job diverges if its answer waits behind an overdue sleep that a deploy has removed", async () => {
  const shop = makeShop()
  const Ask = Tool.make("ask", { contract: Contract.request(), approval: "always", handler: () => Effect.void })
  const run = (work: Work) => shop.inProcess(Session.resumable(work, "job"))
  await run(Effect.raceFirst(Effect.sleep("10 seconds"), Effect.andThen(io(1_000), shop.kill)))
  const { error: suspension } = await run(Fanout.call(Ask))
  await shop.inProcess(Effect.andThen(io(60_000), Session.answer(shop.memory, "job", suspension.questions[0].id, true)))
  assert.match((await run(Fanout.call(Ask))).error.message, /differs from its log.*a sleep or timeout/)
})

it.each(["job", "composite"] as const)(
  "a %s diverges if a result waits for a call that does not come",
  async (owner) => {
    const { error, seconds } = await replay(owner, ({ read }) => {
      const all = (concurrency: number) => Effect.forEach(["a", "b", "c"], (item) => read(item), { concurrency })
      return [all(3), all(2)]
    })
    assert.match(error.message, /differs from its log.*"read".*concurrency/)
    assert.isBelow(seconds, 150)
  }
)

it.each([
  [
    "a step with a shorter list",
    ({ kill, read }: Shop, isFirst: boolean): Work => {
      const all = Effect.forEach(isFirst ? ["a", "b", "c"] : ["a", "b"], (item) => read(item), { concurrency: 3 })
      return Session.step("work", isFirst ? Effect.tap(all, kill) : all, { success: Schema.Json })
    }
  ],
  [
    "a race whose winner does not come again",
    ({ kill, read }: Shop, isFirst: boolean): Work => {
      const race = Effect.raceFirst(read("a", 1_000), Effect.andThen(isFirst ? io(50) : Effect.never, read("b")))
      return isFirst ? Effect.tap(race, kill) : race
    }
  ]
])("%s diverges within five minutes, and a later run can finish", async (_, work) => {
  const shop = makeShop()
  await shop.inProcess(Session.resumable(work(shop, true), "job"))
  const { error, seconds } = await shop.inProcess(Session.resumable(work(shop, false), "job"))
  assert.strictEqual(error._tag, "Diverged")
  assert.isBelow(seconds, 300)
  const { value } = await shop.inProcess(Session.resumable(work({ ...shop, kill: Effect.void }, true), "job"))
  assert.include(value as string, "b")
})

it("a step warns once if a result waits for a slow branch, and continues", async () => {
  const { value, warnings } = await replay("step", ({ read }) => {
    const both = (millis: number) =>
      Effect.all([Effect.andThen(io(millis), read("a")), read("b", 5_000)], { concurrency: 2 })
    return [both(1_000), both(200_000)]
  })
  assert.deepStrictEqual([value, warnings.length], [["a", "b"], 1])
  assert.match(warnings[0]!, /job order-7 is stuck.*"read".*Session.step/)
})

it.each(["step", "composite"] as const)("a %s warns once of a late interruption, and continues", async (owner) => {
  const { value, warnings } = await replay(owner, ({ read }) => {
    const skippable = (skip: Work) => Effect.andThen(Effect.raceFirst(read("search", 1_000), skip), read("summary"))
    return [skippable(io(50)), skippable(io(200_000))]
  })
  assert.deepStrictEqual([value, warnings.length], ["summary", 1])
  assert.include(warnings[0], "the first run interrupted that call")
})

it.each([
  ["no stored pause", (work: Work) => work],
  ["a stored timeout", (work: Work) => Effect.timeout(work, "1 minute")]
])("a retry that only one replay makes does not spoil a log with %s", async (_, around) => {
  const { done, inProcess, kill, memory, write } = makeShop()
  const job = (failures: number, end: Work): Effect.Effect<unknown, unknown, Log.Current> => {
    const query = Effect.suspend(() => (failures-- > 0 ? Effect.fail("reset") : Effect.void))
    return Effect.retry(query, Schedule.spaced(100)).pipe(
      Effect.andThen(around(write("pay"))),
      Effect.tap(end),
      Effect.andThen(write("ship")),
      Session.resumable("job")
    )
  }
  await inProcess(job(0, kill))
  const before = Effect.runSync(memory.read("job")).length
  const { error } = await inProcess(job(1, Effect.void))
  assert.strictEqual(error._tag, "Diverged")
  assert.include(error.message, "sleep")
  assert.lengthOf(Effect.runSync(memory.read("job")), before)
  await inProcess(job(0, Effect.void))
  assert.deepStrictEqual(done, ["pay", "ship"])
})

describe("a job with the id of a job around it", () => {
  it.each(["job", "step"] as const)("dies at once in a %s", async (owner) => {
    const shop = makeShop()
    const inner = Session.resumable(Session.resumable(shop.read("a"), "tea"), "leaves") as Work
    const { error, seconds } = await shop.inProcess(Session.resumable(owners[owner](shop, inner), "tea"))
    assert.include(error.message, "job tea waits for itself")
    assert.isBelow(seconds, 1)
  })

  it("dies after some seconds in a fiber for which a step waits", async () => {
    const { inProcess, read } = makeShop()
    const inner = Effect.orDie(Effect.timeout(Session.resumable(read("a"), "tea"), "1 hour"))
    const step = Session.step("brew", inner, { success: Schema.String })
    const { error, seconds } = await inProcess(Session.resumable(step, "tea"))
    assert.include(error.message, "job tea waits for itself")
    assert.isBelow(seconds, 10)
  })

  it("runs next, if that job has forked it as its last act", async () => {
    const { inProcess, read } = makeShop()
    const rerun = Effect.forkDetach(Session.resumable(read("a"), "job"), { startImmediately: true })
    const job = Session.resumable(Effect.andThen(read("a"), rerun), "job")
    assert.strictEqual((await inProcess(Effect.flatMap(job, Fiber.join))).value, "a")
  })

  it("runs next, if a step has left it to a fiber of its own", async () => {
    const { inProcess, read } = makeShop()
    let follower: Fiber.Fiber<string, unknown> | undefined
    const follow: Effect.Effect<void, never, Log.Current> = Effect.suspend(() =>
      Effect.map(Effect.forkDetach(job), (fiber) => void (follower = fiber))
    )
    const step = Session.step("follow", Effect.andThen(follow, io(100)), { success: Schema.Void })
    const job: Effect.Effect<string, unknown, Log.Current> = Session.resumable(
      Effect.andThen(step, read("a", 500)),
      "job"
    )
    assert.strictEqual((await inProcess(Effect.andThen(job, () => Fiber.join(follower!)))).value, "a")
  })
})

it("a shutdown does not wait for ever for a finalizer, and the next run finishes it", async () => {
  const { done, inProcess, read, write } = makeShop()
  interface Audit extends Request.Request<void> {
    readonly _tag: "Audit"
  }
  const job = Effect.suspend(() => {
    const resolver = RequestResolver.make<Audit>((entries) =>
      Effect.map(Effect.orDie(write("audit")), () => entries.forEach((entry) => entry.completeUnsafe(Exit.void)))
    )
    const audit = Effect.request(Request.tagged<Audit>("Audit")(), RequestResolver.setDelay(resolver, 50))
    return Session.resumable(Effect.ensuring(read("report", 500), audit), "job")
  })
  const { seconds, warnings } = await inProcess(Effect.raceFirst(job, io(100)))
  assert.isBelow(seconds, 305)
  assert.include(warnings.join(), "job job was handed over while a finalizer")
  await inProcess(job)
  assert.deepStrictEqual(done, ["audit"])
})

it("a shutdown only warns of a slow finalizer for which nothing is held back", async () => {
  const { inProcess, read } = makeShop()
  let isReleased = false
  const release = Effect.map(io(45_000), () => (isReleased = true))
  const job = Session.resumable(Effect.ensuring(Effect.andThen(read("first", 500), read("second")), release), "job")
  const { warnings } = await inProcess(Effect.raceFirst(job, io(100)))
  assert.isTrue(isReleased)
  assert.include(warnings.join(), "still waits for a finalizer")
})

it("a shutdown waits for a slow finalizer that already runs beside a sleep", async () => {
  const { inProcess, read } = makeShop()
  let isReleased = false
  const release = Effect.map(io(45_000), () => (isReleased = true))
  const heartbeat = Effect.forkChild(Effect.forever(Effect.sleep("10 seconds")))
  const job = Session.resumable(Effect.andThen(heartbeat, Effect.ensuring(read("a"), release)), "job")
  await inProcess(Effect.raceFirst(job, io(5_000)))
  assert.isTrue(isReleased)
})
