/** One statement serves many sessions: their polls, and their deletion. */
import { afterAll, assert, describe, it, onTestFinished, vi } from "@effect/vitest"
import { Contract, Fanout, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { Socket } from "node:net"
import { PostgresLog, SqliteLog } from "../../src/index.ts"
import { upkeepOf } from "../../src/internal/shared/upkeep.ts"
import { startPostgres } from "../postgres.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

it.live("waiting jobs share their polls, and each gets its own answer", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const [log, otherProcess] = [yield* PostgresLog.make(url), yield* PostgresLog.make(url)]
    const ask = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.String }), Contract.readOnly)
    // the holder of a handle can still be asked, so these jobs poll and are not suspended
    const program = Effect.scoped(Effect.flatMap(Fanout.start(ask), ({ result }) => result))
    const ids = Array.from({ length: 50 }, (_, i) => `job-${i}`)
    const jobs = yield* Effect.forEach(ids, (id) => Effect.forkScoped(Session.run(program, { id, log })))
    const questions = yield* Effect.forEach(ids, (id) =>
      Effect.repeat(Session.questions(otherProcess, id), { until: ({ length }) => length > 0 })
    )
    yield* Effect.sleep("1 second")
    const write = vi.spyOn(Socket.prototype, "write")
    onTestFinished(() => write.mockRestore())
    yield* Effect.sleep("2 seconds")
    // Each job has polled once or twice. Eight windows have passed, with at most two queries each.
    assert.isBelow(write.mock.calls.length, 40)
    for (const [i, id] of ids.entries()) yield* Session.answer(otherProcess, id, questions[i]![0]!.id, id)
    assert.deepStrictEqual(yield* Fiber.joinAll(jobs), ids)
  })
)

describe.each([
  ["SQLite", () => SqliteLog.make(":memory:")],
  ["PostgreSQL", () => PostgresLog.make(postgres.newDatabase())]
] as const)("a batch in %s", (_, makeLog) => {
  const runStep = (value: string) => Session.step("step", Effect.succeed(value), { success: Schema.String })

  it.live("reads only the small sessions", () =>
    Effect.gen(function* () {
      const log = yield* makeLog()
      const id = `it's "small" \\ ü`
      yield* Session.run(runStep("x"), { id, log })
      yield* Session.run(runStep("x".repeat(200_000)), { id: "large", log })
      const ticksById = yield* upkeepOf(log).readSmall([id, "large", "missing"])
      assert.deepStrictEqual([...ticksById], [[id, yield* log.read(id)]])
    })
  )

  it.live("deletes no session that has got a tick or mail since it was seen", () =>
    Effect.gen(function* () {
      const log = yield* makeLog()
      for (const id of ["idle", "continued", "mailed", "unnamed"]) yield* Session.run(runStep("x"), { id, log })
      const seen = (yield* log.sessions).flatMap((one) => (one.id === "unnamed" ? [] : [{ ...one, mailCount: 0 }]))
      yield* Effect.sleep(2)
      const continued = yield* log.open("continued")
      continued.append({ seq: continued.ticks.length, time: 0, age: 0, parts: [] })
      yield* continued.flush
      yield* log.post("mailed", { question: "message 1", askedAt: 0, reply: { answer: "Hello" } })
      assert.sameMembers([...(yield* upkeepOf(log).removeUnchanged(seen))], ["continued", "mailed"])
      assert.sameMembers(
        (yield* log.sessions).map(({ id }) => id),
        ["continued", "mailed", "unnamed"]
      )
      assert.isEmpty(yield* log.read("idle"))
    })
  )
})

it.live("many owners share the check of their tokens, and only the replaced one fails", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const [log, otherProcess] = [yield* PostgresLog.make(url), yield* PostgresLog.make(url)]
    const ids = Array.from({ length: 200 }, (_, i) => `it's "job" \\ ${i}`)
    const sessions = yield* Effect.forEach(ids, (id) => log.open(id))
    yield* otherProcess.open(ids[7]!)
    const write = vi.spyOn(Socket.prototype, "write")
    onTestFinished(() => write.mockRestore())
    const flushed = yield* Effect.forEach(sessions, ({ flush }) => Effect.isSuccess(flush), {
      concurrency: "unbounded"
    })
    assert.isBelow(write.mock.calls.length, 20)
    assert.deepStrictEqual(
      ids.filter((_, i) => !flushed[i]),
      [ids[7]]
    )
  })
)

it.live("PostgreSQL applies the marks of a tick in the order of their kinds", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const opened = yield* (yield* PostgresLog.make(url)).open("job")
    const start = (call: string) => ({ op: "start", call, hash: "", change: call })
    const ends = [
      { op: "undo", change: "undone" },
      { op: "done", call: "undone" },
      { op: "troubled", call: "lost" },
      { op: "done", call: "lost" },
      { op: "done", call: "kept" },
      { op: "forget", call: "gone" }
    ]
    opened.append({
      seq: 0,
      time: 0,
      age: 0,
      parts: [],
      marks: [...ends, ...["undone", "lost", "kept", "gone", "open"].map(start)]
    })
    yield* opened.flush
    assert.strictEqual(
      postgres.query(url, "SELECT string_agg(id || ' ' || state, ', ' ORDER BY id) FROM toolscope_writes"),
      "kept done, lost troubled, open running, undone troubled"
    )
  })
)

it.live("one commit raises the format of each session that needs it", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const log = yield* PostgresLog.make(url)
    const formats = { a: [6], b: [], c: [5, 6], replaced: [6] }
    const sessions = yield* Effect.forEach(Object.keys(formats), (id) => log.open(id))
    yield* log.open("replaced")
    const before = postgres.query(url, "SELECT format FROM toolscope_sessions WHERE id = 'b'")
    for (const [i, own] of Object.values(formats).entries())
      for (const [seq, format] of own.entries()) sessions[i]!.append({ seq, time: 0, age: 0, parts: [], format })
    yield* sessions[0]!.flush
    const stored = postgres.query(
      url,
      "SELECT string_agg(CAST(format AS text), ' ' ORDER BY id) FROM toolscope_sessions"
    )
    assert.strictEqual(stored, `6 ${before} 6 ${before}`)
  })
)
