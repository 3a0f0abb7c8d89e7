/** A second process runs a job while the first is in the middle of its payment. */
import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startPostgres } from "../postgres.ts"
import { makeJob, openLog } from "./writer.ts"

const postgres = await startPostgres()
const folder = mkdtempSync(join(tmpdir(), "toolscope-writers-"))
afterAll(async () => {
  await postgres[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

const startFirst = Effect.fnUntraced(function* (address: string) {
  const script = join(import.meta.dirname, "writer.ts")
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(process.execPath, ["--conditions=@toolscope/source", script, address])),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  let output = ""
  child.stdout.on("data", (data) => (output += data))
  const closed = once(child, "close")
  yield* Effect.promise(() => Promise.race([once(child.stdout, "data"), closed]))
  return { child, lines: Effect.promise(() => closed.then(() => output.trim().split("\n"))) }
})

const makeSecond = Effect.fnUntraced(function* (address: string) {
  const sent: Array<string> = []
  const job = makeJob((request) => Effect.sync(() => sent.push(request)))
  return { job, log: yield* openLog(address), sent }
})

/** Far less than the 20 seconds after which a write without heartbeats counts as cut off. */
const withoutWaitingForSilence = Effect.timeout("10 seconds")

describe.each(["SQLite", "PostgreSQL"])("in %s, a second run", (database) => {
  const newAddress = () => (database === "SQLite" ? join(folder, `${crypto.randomUUID()}.db`) : postgres.newDatabase())
  const connect = (address: string): Layer.Layer<SqlClient, unknown> =>
    database === "SQLite" ? SqliteClient.layer({ filename: address }) : PgClient.layer({ url: Redacted.make(address) })
  const execute = (address: string, statement: string) =>
    Effect.provide(
      SqlClient.use((sql) => sql.unsafe(statement)),
      connect(address)
    )

  it.live("waits for a process that is alive, and gets its result", () =>
    Effect.gen(function* () {
      const address = newAddress()
      const { child, lines } = yield* startFirst(address)
      const { job, log, sent } = yield* makeSecond(address)
      const runs = [Session.run(job, { id: "order", log })]
      const other = yield* makeSecond(address)
      runs.push(Effect.provideService(Session.resumable(job, "order"), Log.Current, other.log))
      const waiting = yield* Effect.forEach(runs, (run) => Effect.forkChild(run))
      yield* Effect.sleep(300)
      child.stdin.write("paid\n")
      assert.deepStrictEqual(yield* Fiber.joinAll(waiting), ["done", "done"])
      assert.deepStrictEqual([yield* lines, sent], [["pay", "mail", "done"], []])
    })
  )

  it.live("continues as soon as that process has died on this machine", () =>
    Effect.gen(function* () {
      const address = newAddress()
      const { child } = yield* startFirst(address)
      const { job, log, sent } = yield* makeSecond(address)
      const waiting = yield* Effect.forkChild(Session.run(job, { id: "order", log }))
      yield* Effect.sleep(100)
      child.kill("SIGKILL")
      yield* withoutWaitingForSilence(Fiber.join(waiting))
      assert.deepStrictEqual(sent, ["pay", "mail"])
    })
  )

  it.live("waits for a dead process of another machine until its heartbeats have stopped", () =>
    Effect.gen(function* () {
      const address = newAddress()
      const { child, lines } = yield* startFirst(address)
      child.kill("SIGKILL")
      yield* lines
      yield* execute(address, `UPDATE toolscope_ticks SET marks = replace(marks, '"machine":"', '"machine":"other')`)
      const { job, log, sent } = yield* makeSecond(address)
      const waiting = yield* Effect.forkChild(Session.run(job, { id: "order", log }))
      yield* Effect.sleep(300)
      assert.isEmpty(sent)
      yield* execute(address, "UPDATE toolscope_writes SET alive = alive - 21")
      assert.strictEqual(yield* withoutWaitingForSilence(Fiber.join(waiting)), "done")
    })
  )

  const startHere = Effect.fnUntraced(function* (address: string) {
    const [hasBegun, isPaid] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    const job = makeJob(() => Effect.andThen(Deferred.succeed(hasBegun, undefined), Deferred.await(isPaid)))
    const log = yield* openLog(address)
    const fiber = yield* Effect.forkChild(Session.run(job, { id: "order", log, onInterrupt: "handOver", drain: 0 }))
    yield* Deferred.await(hasBegun)
    return { answer: Deferred.succeed(isPaid, undefined), fiber }
  })

  it.live.each(["after a handover", "with takeOver"])("does not wait %s", (when) =>
    Effect.gen(function* () {
      const address = newAddress()
      const { fiber } = yield* startHere(address)
      const { job, log } = yield* makeSecond(address)
      if (when === "after a handover") yield* Fiber.interrupt(fiber)
      const ifRunning = when === "with takeOver" ? "takeOver" : "wait"
      assert.strictEqual(yield* withoutWaitingForSilence(Session.run(job, { id: "order", log, ifRunning })), "done")
    })
  )

  it.live("does not repeat a write that has begun just before its takeover, while that is in flight", () =>
    Effect.gen(function* () {
      const address = newAddress()
      const { job, log, sent } = yield* makeSecond(address)
      const [isOpening, hasFirstBegun] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
      const letFirstBegin = Effect.andThen(Deferred.succeed(isOpening, undefined), Deferred.await(hasFirstBegun))
      const slowLog = { ...log, open: (id: string) => Effect.andThen(letFirstBegin, log.open(id)) }
      const waiting = yield* Effect.forkChild(Session.run(job, { id: "order", log: slowLog }))
      yield* Deferred.await(isOpening)
      const { answer } = yield* startHere(address)
      yield* Deferred.succeed(hasFirstBegun, undefined)
      yield* Effect.sleep(300)
      assert.isEmpty(sent)
      yield* answer
      assert.strictEqual(yield* withoutWaitingForSilence(Fiber.join(waiting)), "done")
    })
  )
})
