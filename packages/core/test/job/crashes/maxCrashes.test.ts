/**
 * `maxCrashes` gives up a job that keeps killing its process, and no other.
 */
import { assert, describe, it } from "@effect/vitest"
import { Inbox, Log, Session } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { io } from "../shop.ts"
import { readFileSync } from "node:fs"

type Work = Effect.Effect<unknown, unknown, Log.Current>

const step = (name: string, work: Work): Work => Session.step(name, Effect.as(work, true), { success: Schema.Boolean })
const limited = (id: string, work: Work, maxCrashes = 3): Work => Session.resumable(work, id, { maxCrashes, drain: 50 })

/** Processes that share a log. One that is dead stores nothing, and can kill no other. */
const makeMachine = () => {
  const memory = Log.memory()
  const writes = { posts: 0 }
  const start = async (program: (kill: Work) => Work): Promise<unknown> => {
    const end = Promise.withResolvers<unknown>()
    let isAlive = true
    const ifAlive = <A, E>(effect: Effect.Effect<A, E>) => Effect.suspend(() => (isAlive ? effect : Effect.never))
    const log: Log.Log = {
      ...memory,
      post: (id, mail) => ifAlive(Effect.suspend(() => (writes.posts++, memory.post(id, mail)))),
      open: (id) =>
        Effect.map(ifAlive(memory.open(id)), (opened) => ({
          ...opened,
          append: (tick) => (isAlive ? opened.append(tick) : undefined),
          flush: ifAlive(opened.flush)
        }))
    }
    const kill = Effect.suspend(() => ((isAlive = false), end.resolve("killed"), Effect.never))
    void Effect.runPromise(Effect.provideService(program(kill), Log.Current, log)).then(end.resolve, end.resolve)
    return end.promise
  }
  /** Starts the program until it ends by itself. */
  const supervise = async (program: (kill: Work, starts: number) => Work) => {
    for (let starts = 1; starts <= 20; starts++) {
      const result = await start((kill) => program(kill, starts))
      if (result !== "killed") return { result, starts }
    }
    throw new Error("the program never ends")
  }
  const list = async (review = true) => (await Effect.runPromise(Inbox.list(memory, { review }))).items
  return { list, memory, start, supervise, writes }
}

const batch = (items: Record<string, Work>, concurrency: number): Work =>
  Effect.forEach(
    Object.entries(items),
    ([id, work]) => Effect.match(limited(id, work), { onSuccess: () => [], onFailure: () => [id] }),
    { concurrency }
  ).pipe(Effect.map((givenUp) => givenUp.flat()))

const slow = (millis: number): Work => step("read", io(millis))
const killer = (kill: Work, after = 200): Work =>
  Effect.andThen(step("fetch", Effect.void), step("read", Effect.andThen(io(after), kill)))

describe("a job that kills its process", () => {
  it("fails after three crashes, and says what to do", async () => {
    const { result, starts } = await makeMachine().supervise((kill) => limited("huge", killer(kill)))
    assert.strictEqual(starts, 4)
    assert.propertyVal(result, "_tag", "Diverged")
    assert.match((result as Error).message, /^huge cannot continue: .* crashed 3 times .* without maxCrashes/)
  })

  it.each([
    ["after a step", (kill: Work) => killer(kill)],
    ["before its first tick", (kill: Work) => kill]
  ])("%s is listed once, until a run without the limit continues it", async (_, work) => {
    const { list, memory, start, supervise } = makeMachine()
    await supervise((kill) => limited("huge", work(kill)))
    await start((kill) => limited("huge", work(kill)))
    const [entry, ...others] = await list()
    assert.deepInclude(entry, { kind: "stalled", review: "unfinished", session: "huge", owner: "person", keeps: [] })
    assert.deepStrictEqual([others, await list(false)], [[], []])
    assert.isTrue(await start(() => Session.resumable(killer(Effect.void), "huge")))
    assert.deepStrictEqual([await list(), await Effect.runPromise(memory.mail!("huge"))], [[], []])
    assert.isTrue(await start((kill) => limited("huge", killer(kill))))
  })

  it.each([
    ["after a step", (kill: Work) => killer(kill)],
    ["before its first tick", (kill: Work) => kill]
  ])("%s ends for good when a person closes its entry", async (_, work) => {
    const { list, memory, start, supervise } = makeMachine()
    await supervise((kill) => limited("huge", work(kill)))
    await Effect.runPromise(Inbox.close(memory, (await list())[0]!.id, "kept"))
    assert.isEmpty(await list())
    assert.match(String(await start((kill) => limited("huge", work(kill)))), /ended by closing entry/)
  })

  it("can still be stopped", async () => {
    const { list, memory, start, supervise } = makeMachine()
    await supervise((kill) => limited("huge", killer(kill)))
    await start((kill) => Session.run(killer(kill), { id: "huge", stop: true, maxCrashes: 3 }))
    assert.deepStrictEqual([await Effect.runPromise(Session.status(memory, "huge")), await list()], ["interrupted", []])
  })
})

describe("only the killers are given up", () => {
  it.each([
    ["beside slow items", 700, 200],
    ["if a try takes longer than the others wait at first", 300_000, 20_000]
  ])("%s", async (_, millis, after) => {
    const { result } = await makeMachine().supervise((kill) =>
      batch({ a: slow(millis), x: killer(kill, after), b: slow(millis), y: killer(kill, after), c: slow(1) }, 4)
    )
    assert.deepStrictEqual(result, ["x", "y"])
  })

  it("inside a job that has the option too", async () => {
    const { result } = await makeMachine().supervise((kill) =>
      limited("night", batch({ a: slow(700), x: killer(kill), b: slow(700), y: killer(kill) }, 2))
    )
    assert.deepStrictEqual(result, ["x", "y"])
  })
})

describe("an honest job ends", () => {
  it("after eight handovers during one step", async () => {
    const { start } = makeMachine()
    for (let deploys = 0; deploys < 8; deploys++) await start(() => Effect.timeout(limited("a", slow(5_000)), 100))
    assert.isTrue(await start(() => limited("a", slow(5_000))))
  })

  it.each([
    ["steps", (name: string, work: Work) => step(name, work)],
    ["nested jobs", (name: string, work: Work) => Session.resumable(step("part", work), name)]
  ])("after five kills, if %s have finished between them", async (_, part) => {
    const { result, starts } = await makeMachine().supervise((kill, starts) => {
      const parts = Effect.forEach([0, 1, 2, 3, 4, 5], (n) =>
        part(`part ${n}`, Effect.delay(n === starts ? kill : io(1), 50))
      )
      return limited("a", Effect.as(parts, "done"))
    })
    assert.deepStrictEqual([result, starts], ["done", 6])
  })

  /** Two jobs, each of which waits in a step until the other has begun. */
  const meeting = (then: Work): Work => {
    const [ofA, ofB] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    const meet = (own: typeof ofA, other: typeof ofA) =>
      step("meet", Effect.all([Deferred.succeed(own, undefined), Deferred.await(other), io(10), then]))
    return batch({ a: meet(ofA, ofB), b: meet(ofB, ofA) }, 2)
  }

  it("on its last try, although it waits for another job", async () => {
    const ended = await makeMachine().supervise((kill, starts) => meeting(starts <= 2 ? kill : Effect.void))
    assert.deepStrictEqual(ended, { result: [], starts: 3 })
  })

  it("unless two that wait for each other keep crashing", async () => {
    assert.deepStrictEqual(await makeMachine().supervise(meeting), { result: ["a", "b"], starts: 7 })
  })

  it("and leaves its seat if it is interrupted while it waits", async () => {
    const began = Date.now()
    await makeMachine().start(() =>
      Effect.all(
        [limited("a", slow(500)), Effect.timeoutOption(limited("b", slow(1), 1), 100), limited("c", slow(1))],
        {
          concurrency: 3
        }
      )
    )
    assert.isBelow(Date.now() - began, 1_000)
  })
})

it("only an unfinished job with the option stores records", async () => {
  const { start, writes } = makeMachine()
  await start(() => Session.resumable(slow(1), "plain"))
  assert.strictEqual(writes.posts, 0)
  for (let runs = 0; runs < 3; runs++) await start(() => limited("a", slow(1)))
  assert.strictEqual(writes.posts, 2)
})

it.each([0, 1.5, "3", null])("maxCrashes: %s is refused", async (value) => {
  const error = await makeMachine().start(() => limited("a", slow(1), value as number))
  assert.include(String(error), "Session.resumable: maxCrashes must be a whole number of at least 1")
})

it("the records of version 1 still count", async () => {
  const { list, memory, start } = makeMachine()
  const golden = readFileSync(new URL("../../golden/0.11.0/crashes.json", import.meta.url), "utf8")
  for (const [question, answer] of Object.entries(JSON.parse(golden) as Record<string, Schema.Json>))
    await Effect.runPromise(memory.post("huge#toolscope-inbox", { question, askedAt: 0, reply: { answer } }))
  await Effect.runPromise(memory.open("huge"))
  assert.deepInclude((await list())[0], { session: "huge", at: 2_000, error: "given up again" })
  assert.include(String(await start(() => limited("huge", slow(1), 2))), "crashed 2 times")
})
