/**
 * Everything that a release has stored opens in this version, whole, and repeats no effect.
 */
import { assert, beforeEach, describe, it } from "@effect/vitest"
import type { Chat } from "@toolscope/agent"
import { Runner } from "@toolscope/cluster"
import { Inbox, type Log, type Report, Session } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Promised from "@toolscope/promise"
import { Format } from "@toolscope/trace"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { execFileSync } from "node:child_process"
import { cpSync, mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect } from "vitest"
import { toolscope } from "../../../cli/test/command.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { recordedVersions, recordOf } from "../../src/checkout.ts"
import { chat, encryption, Invoice, invoice, order, trip } from "../stored/programs.ts"
import { answerAfter, reply, service } from "../stored/since-0.2.ts"
import { bank, eventsAfter } from "../stored/since-0.3.ts"
import { clerk } from "../stored/since-0.4.ts"
import { job } from "../stored/since-0.5.ts"
import { mailing } from "../stored/since-0.6.ts"
import { jobs, moveClockTo, recordedAtMillis, runnerOn, Waiting } from "../stored/since-0.13.ts"
import { awaitStatus, Delivered, Parcel, parcelRunnerOn } from "../stored/since-0.14.ts"
import { ledger } from "../stored/tools.ts"

const tools = join(import.meta.dirname, "../stored/tools.ts")

const textOf = (events: ReadonlyArray<Chat.Event>) =>
  events.map((event) => (event._tag === "Text" ? event.delta : "")).join("")

const continuesBoth = (log: Log.Log) =>
  Effect.gen(function* () {
    assert.strictEqual(yield* Session.run(trip, { id: "trip", log }), "Plaza 204: paid 100, paid 900")
    const [approval] = yield* Session.questions(log, "chat")
    yield* Session.answer(log, "chat", approval!.id, true)
    const end = yield* Session.run(chat, { id: "chat", log })
    assert.propertyVal(end, "text", '2 messages, [["Grand","Plaza"],"paid 500","sent"]')
    assert.deepStrictEqual(ledger, ["pay 900", "mail", "turn 3"])
  })

const continuesSince02 = (log: Chat.Store) =>
  Effect.gen(function* () {
    ledger.length = 0
    assert.deepStrictEqual(yield* reply(log, "code", true), [["paid 2", "paid 20"], "sent"])
    assert.strictEqual(yield* reply(log, "atomic", false), "undone: car")
    yield* reply(log, "renewed", false)
    assert.deepStrictEqual(yield* reply(log, "renewed", true), ["car", "ferry"])
    assert.deepStrictEqual(ledger.splice(0), ["mail", "undo car #0", "undo car #0.2", "car #0.3", "ferry #0"])

    const built = Latch.makeUnsafe()
    const chat = yield* service(log, built.await)
    const stored = yield* Stream.runCollect(
      Stream.takeUntil(chat.events("service"), (event) => event._tag === "Ended" && event.end === "Suspended")
    )
    assert.strictEqual(textOf(stored), "3 messages7 messages")
    yield* chat.answer("service", stored.find((event) => event._tag === "Asked")!.question, true)
    const approved = yield* answerAfter(chat, stored.length)
    assert.strictEqual(textOf(approved), "11 messages")
    yield* built.open
    assert.strictEqual(textOf(yield* answerAfter(chat, approved.at(-1)!.cursor)), "13 messages")
    assert.sameMembers(ledger, ["build #0", "mail"])
  })

const continuesSince03 = (log: Chat.Store) =>
  Effect.gen(function* () {
    ledger.length = 0
    const doubts = (closed: boolean) => Inbox.list(log, { kinds: ["doubt"], tool: "wire", closed })
    expect((yield* doubts(false)).items).toMatchObject([{ session: "refused", params: { to: "b" }, owner: "person" }])
    expect((yield* doubts(true)).items).toMatchObject([{ session: "allowed", closed: { by: "operator" } }])

    const chat = yield* bank(log)
    expect(yield* chat.list({ owner: "user-1" })).toMatchObject([{ id: "allowed" }])
    yield* Effect.flip(chat.send("allowed", "mail", { owner: "user-2" }))
    const approve = Effect.fnUntraced(function* (id: string, owner: string) {
      const { question } = (yield* chat.history(id, { owner })).findLast((event) => event._tag === "Asked")!
      return yield* eventsAfter(chat, id, chat.answer(id, question, true, { owner }))
    })
    assert.strictEqual(textOf(yield* approve("allowed", "user-1")), "failed,failed,wired,sent")
    // the model then repeats the transfer once more, and the stored doubt holds it
    yield* approve("refused", "user-2")
    assert.deepStrictEqual(ledger, ["mail", "mail"])
  })

const continuesSince04 = (log: Log.Log, version: string) =>
  Effect.gen(function* () {
    ledger.length = 0
    yield* Effect.flip(clerk(log, "another"))
    // an unexplained error holds another session only for a day
    assert.deepStrictEqual(
      ledger.filter((line) => line !== "vague 1"),
      ["declined 1"]
    )

    ledger.length = 0
    const [approval] = yield* Session.questions(log, "fates")
    yield* Session.answer(log, "fates", approval!.id, true)
    assert.propertyVal(yield* clerk(log, "fates"), "text", "Done.")
    assert.deepStrictEqual(ledger, ["mail"])
    const { items } = yield* Inbox.list(log, { kinds: ["doubt", "error"], session: "fates" })
    expect(Object.fromEntries(items.map((entry) => [entry.tool, entry]))).toMatchObject({
      lost: { kind: "doubt" },
      bare: version === "0.4.0" ? { kind: "doubt" } : { kind: "error", unexplained: true },
      declined: { kind: "error", refused: true },
      vague: { kind: "error", unexplained: true }
    })
  })

const continuesSince05 = (log: Log.Log) =>
  Effect.gen(function* () {
    ledger.length = 0
    const [approval] = yield* Session.questions(log, "job")
    yield* Session.answer(log, "job", approval!.id, true)
    assert.propertyVal(yield* Effect.flip(job(log, "user-2")), "_tag", "Diverged")
    assert.deepStrictEqual(yield* job(log, "user-1"), [true, 402, "sent"])
    assert.deepStrictEqual(ledger, ["mail"])
  })

const continuesSince06 = (log: Log.Log) =>
  Effect.gen(function* () {
    ledger.length = 0
    const questions = yield* Session.questions(log, "mailing")
    expect(questions).toMatchObject([{ state: "withdrawn" }, { state: "open" }])
    yield* Session.answer(log, "mailing", questions[1]!.id, true)
    assert.deepStrictEqual(yield* mailing(log), ["Skipped", "sent"])
    assert.deepStrictEqual(ledger, ["mail"])
  })

const continuesSince013 = Effect.gen(function* () {
  const { log } = yield* Runner.Runner
  for (const [job, answer] of Object.entries({ approval: true, question: 204 }))
    yield* Session.answer(log, job, (yield* Session.questions(log, job))[0]!.id, answer)
  const { items } = yield* Inbox.list(log, { session: "doubt", kinds: ["doubt"] })
  yield* Inbox.close(log, items[0]!.id, "happened", { result: "confirmed" })
  yield* Waiting.start("defect", "defect")

  // only reads, so each job must wake by itself
  const awaitValue = (job: string) =>
    Effect.repeat(Effect.delay(Waiting.status(job), "100 millis"), {
      until: (status) => status?._tag === "Succeeded"
    }).pipe(Effect.map((status) => [job, Object(status).value]))
  assert.deepStrictEqual(Object.fromEntries(yield* Effect.forEach(Object.keys(jobs), awaitValue)), {
    ...{ approval: "sent", question: "204", timeout: "None", doubt: "confirmed", defect: "mended", sleep: "slept" },
    ...{ read: "done", refused: "done", keyed: "done", scope: "done", undo: "undone" }
  })
})

const writesSince013 = ["mail", "read: look", "refused: ship", "keyed: charge", "scope: look", "undo: cancel"]

const continuesSince014 = Effect.gen(function* () {
  const { log } = yield* Runner.Runner
  for (const job of ["signal", "child"]) yield* Delivered.send(log, job, `for ${job}`, { id: "webhook-2" })
  const values = { signal: "for signal", queued: "paid", late: "never came", unread: "came early", parent: "for child" }
  for (const [job, value] of Object.entries(values))
    expect(yield* awaitStatus(job, "Succeeded")).toMatchObject({ value })
  expect(yield* Parcel.status("failed")).toMatchObject({ _tag: "Failed", error: "declined" })
  expect(yield* Parcel.status("stopped")).toMatchObject({ _tag: "Failed", error: { reason: { _tag: "Stopped" } } })
  assert.strictEqual(yield* Effect.flip(Parcel.run("failed", { kind: "failed", customer: "failed" })), "declined")
  yield* continuesSince013
  assert.sameMembers(ledger, [...writesSince013, "queued: pay"])
})

describe.each(recordedVersions())("what %s stored", (version) => {
  const minorVersion = Number(version.split(".")[1])
  const continuesAll = (log: Chat.Store) =>
    Effect.forEach(
      [continuesBoth, continuesSince02, continuesSince03, continuesSince04, continuesSince05, continuesSince06].slice(
        0,
        minorVersion
      ),
      (check) => Effect.scoped<void, unknown, Scope.Scope>(check(log, version))
    )
  let at: (file: string) => string
  const read = (file: string) => readFileSync(at(file), "utf8")
  beforeEach(() => {
    const copy = mkdtempSync(join(tmpdir(), "toolscope-stored-"))
    cpSync(join(recordOf(version), "stored"), copy, { recursive: true })
    at = (file) => join(copy, file)
    ledger.length = 0
  })

  it.live("continues programs and chats from SQLite", () => Effect.flatMap(SqliteLog.make(at("log.db")), continuesAll))

  it.live("continues them from an encrypted log", () =>
    Effect.flatMap(SqliteLog.make(at("encrypted.db"), { encryption }), continuesAll)
  )

  it.live("continues them from PostgreSQL", () =>
    Effect.gen(function* () {
      const url = (yield* Effect.acquireDisposable(Effect.promise(startPostgres))).newDatabase()
      execFileSync("psql", ["-v", "ON_ERROR_STOP=1", "-f", at("postgres.sql"), url])
      yield* Effect.flatMap(PostgresLog.make(url), continuesAll)
    })
  )

  it("continues a program of the promise API", async () => {
    await using log = await Promised.openLog(at("log.db"))
    const { questions } = (await order(log).catch((error: unknown) => error)) as Promised.SuspendedError
    await Promised.answer(log, "order", questions[0]!.id, true)
    assert.deepStrictEqual(await order(log), ["teapot", "charged", "shipped"])
    assert.deepStrictEqual(ledger, ["ship"])
  })

  it.live("runs the request that a runner of the cluster left unfinished", () =>
    Effect.gen(function* () {
      while (ledger.length === 0) yield* Effect.sleep("20 millis")
      assert.strictEqual(yield* Invoice.run("invoice", 10), "paid 10, paid 20")
      assert.deepStrictEqual(ledger, ["pay 20"])
    }).pipe(Effect.provide(Layer.provideMerge(invoice(Effect.void), Runner.sqlite(at("cluster.db")))))
  )

  it.runIf(minorVersion === 13)("continues a Program from each of its waits", async () => {
    using _clock = moveClockTo(recordedAtMillis + 3_600_000)
    await Effect.runPromise(Effect.provide(continuesSince013, runnerOn(at("programs.db"))))
    assert.sameMembers(ledger, writesSince013)
  })

  it.runIf(minorVersion >= 14)("continues a Program from each of its waits on SQLite", async () => {
    using _clock = moveClockTo(recordedAtMillis + 3_600_000)
    await Effect.runPromise(Effect.provide(continuesSince014, parcelRunnerOn(at("programs.db"))))
  })

  it.runIf(minorVersion >= 14)("continues a Program from each of its waits on PostgreSQL", async () => {
    await using postgres = await startPostgres()
    const url = postgres.newDatabase()
    execFileSync("psql", ["-v", "ON_ERROR_STOP=1", "-f", at("programs.sql"), url])
    using _clock = moveClockTo(recordedAtMillis + 3_600_000)
    await Effect.runPromise(Effect.provide(continuesSince014, parcelRunnerOn(url)))
  })

  it("prints the same report for the finished plan, and the same outcomes for a new run of it", async () => {
    const run = async (...more: ReadonlyArray<string>) => {
      const { code, stderr, stdout } = await toolscope([
        "run",
        at("plan.json"),
        "--tools",
        tools,
        "--json",
        "-q",
        ...more
      ])
      assert.strictEqual(code, 0, stderr)
      return JSON.parse(stdout) as Report.Json
    }
    const report = JSON.parse(read("report.json")) as Report.Json
    expect(await run("--session", "plan", "--log", at("log.db"))).toMatchObject(report)
    const outcomes = ({ calls }: Report.Json) =>
      calls.map(({ effects, id, outcome }) => [id, outcome, effects.map(({ state }) => state)])
    assert.deepStrictEqual(outcomes(await run()), outcomes(report))
  })

  it("reads the report and the journal, and draws the journal", async () => {
    Schema.decodeUnknownSync(Format.Report)(JSON.parse(read("report.json")))
    for (const line of read("journal.jsonl").trim().split("\n"))
      Schema.decodeUnknownSync(Format.Event)(JSON.parse(line))
    const { stderr, stdout } = await toolscope(["trace", at("journal.jsonl"), "--svg", "-"])
    for (const call of ["/fee", "/hotels/c", "/undone/a"]) assert.include(stdout, call, stderr)
  })
})
