/**
 * Connections to PostgreSQL that stay open and never answer, as after a failover.
 */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { LogWaits, makeMailEntry } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import { execFile } from "node:child_process"
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { join } from "node:path"
import { PostgresLog } from "../../src/index.ts"
import { TimeLimit } from "../../src/internal/timeLimit.ts"
import { postgresFolder } from "../install.ts"
import { startPostgres } from "../postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const databases = Array.from({ length: 7 }, () => server.newDatabase())

/** The server still gets the statements of a silent connection. */
const openBehindProxy = Effect.gen(function* () {
  const url = databases.pop()!
  const [open, silent] = [new Set<Socket>(), new Set<Socket>()]
  let trigger: string | undefined
  const proxy = createServer((client) => {
    const upstream = connect(`${server.folder}/.s.PGSQL.5432`)
    open.add(client)
    client.on("data", (data) => {
      upstream.write(data)
      if (trigger === undefined || !data.includes(trigger)) return
      trigger = undefined
      silent.add(client)
    })
    upstream.on("data", (data) => silent.has(client) || client.write(data))
    upstream.on("error", () => {}).on("close", () => client.destroy())
    client.on("error", () => {}).on("close", () => [upstream.destroy(), open.delete(client), silent.delete(client)])
  })
  yield* Effect.promise(() => once(proxy.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => proxy.close()))
  const { port } = proxy.address() as AddressInfo
  const log = yield* PostgresLog.make(`postgres://toolscope@127.0.0.1:${port}${new URL(url).pathname}`)
  const warnings: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
  return {
    log,
    url,
    silent,
    warnings,
    failOver: () => open.forEach((client) => silent.add(client)),
    loseAnswerTo: (text: string) => void (trigger = text),
    hasty: <A, E>(effect: Effect.Effect<A, E>) =>
      effect.pipe(Effect.provideService(TimeLimit, 2_000), Effect.provide(logger))
  }
})

describe.concurrent("a statement without an answer", () => {
  it.live("drops every silent connection, with a warning, and shows its work as waiting meanwhile", () =>
    Effect.gen(function* () {
      const { failOver, hasty, log, silent, warnings } = yield* openBehindProxy
      yield* log.post("s", makeMailEntry("one"))
      yield* Effect.replicateEffect(log.mail("s"), 200, { concurrency: 10 })
      failOver()
      const waits: LogWaits = new Set()
      const reading = yield* Effect.forkChild(Effect.provideService(hasty(log.mail("s")), LogWaits, waits), {
        startImmediately: true
      })
      assert.strictEqual(waits.size, 1)
      assert.deepStrictEqual([yield* Fiber.join(reading), waits.size], [[makeMailEntry("one")], 0])
      assert.include(warnings[0], "has not answered within 2 seconds")
      while (silent.size > 0) yield* Effect.sleep(20)
    })
  )

  it.live("has stored its tick once, and its payment runs once", () =>
    Effect.gen(function* () {
      const { hasty, log, loseAnswerTo, silent } = yield* openBehindProxy
      let paid = 0
      const pay = Fanout.run(
        Plan.effect(
          Effect.sync(() => ++paid),
          Contract.irreversible
        )
      )
      loseAnswerTo('"starts"')
      const running = yield* Effect.forkChild(hasty(Session.run(pay, { id: "s", log })))
      while (silent.size === 0) yield* Effect.sleep(20)
      assert.strictEqual(paid, 0)
      yield* Fiber.join(running)
      yield* Session.run(pay, { id: "s", log })
      assert.strictEqual(paid, 1)
    })
  )

  it.live("fails if it has posted a message, which stays stored once, with its work", () =>
    Effect.gen(function* () {
      const { hasty, log, loseAnswerTo } = yield* openBehindProxy
      const rows = storeOf(log).openWorkRows!("Chat", "a")
      const message = makeMailEntry("message 1", "Pay Ada")
      loseAnswerTo("Pay Ada")
      const { reason } = yield* Effect.flip(hasty(rows.admit!({ session: "s", takes: false, dueIn: 0 }, message)))
      assert.deepStrictEqual(
        [reason._tag, yield* log.mail("s"), (yield* rows.look(0)).due.length],
        ["Unavailable", [message], 1]
      )
    })
  )

  it.live("fails if it has posted a job's message, which does not get a second number", () =>
    Effect.gen(function* () {
      const { hasty, log, loseAnswerTo } = yield* openBehindProxy
      loseAnswerTo("Pay Ada")
      const { reason } = yield* Effect.flip(hasty(Session.send(log, "s", "Pay Ada")))
      assert.deepStrictEqual([reason._tag, (yield* log.mail("s")).length], ["Unavailable", 1])
    })
  )

  it.live("posts a message after a long lock, unless another has taken its number meanwhile", () =>
    Effect.gen(function* () {
      const { hasty, log, url } = yield* openBehindProxy
      const rows = storeOf(log).openWorkRows!("Chat", "a")
      const admit = (session: string, text: string) =>
        hasty(rows.admit!({ session, takes: false, dueIn: 0 }, makeMailEntry("message 1", text)))
      yield* admit("taken", "first")
      const lock = "BEGIN; LOCK toolscope_mail IN SHARE MODE; SELECT pg_sleep(4); COMMIT"
      const locker = execFile(join(postgresFolder(), "psql"), ["-c", lock, url])
      const locks = "SELECT count(*) FROM pg_locks WHERE mode = 'ShareLock' AND relation = 'toolscope_mail'::regclass"
      while (server.query(url, locks).trim() === "0" && locker.exitCode === null) yield* Effect.sleep(20)
      const [row, number, { reason }] = yield* Effect.all(
        [admit("chat", "Hello"), hasty(Session.send(log, "job", "Hello")), Effect.flip(admit("taken", "second"))],
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual([row?.session, number, reason._tag], ["chat", 1, "Unavailable"])
      assert.deepStrictEqual(yield* log.mail("chat"), [makeMailEntry("message 1", "Hello")])
      assert.deepStrictEqual(yield* log.mail("taken"), [makeMailEntry("message 1", "first")])
    })
  )

  it.live("repeats its whole transaction", () =>
    Effect.gen(function* () {
      const { hasty, log, loseAnswerTo, warnings } = yield* openBehindProxy
      yield* log.post("s", makeMailEntry("one"))
      loseAnswerTo("SET TRANSACTION")
      yield* hasty(log.remove("s"))
      assert.isNotEmpty(warnings)
      assert.isEmpty(yield* log.mail("s"))
    })
  )

  it.live("gets a longer second try, because it may only be slow", () =>
    Effect.gen(function* () {
      const { hasty, log, url } = yield* openBehindProxy
      server.query(
        url,
        `CREATE FUNCTION slow() RETURNS trigger AS $$ BEGIN PERFORM pg_sleep(3); RETURN NEW; END $$ LANGUAGE plpgsql;
        CREATE TRIGGER slow BEFORE INSERT ON toolscope_ticks FOR EACH ROW EXECUTE FUNCTION slow()`
      )
      const opened = yield* log.open("s")
      yield* hasty(Effect.suspend(() => (opened.append("a tick"), opened.flush)))
      assert.deepStrictEqual(yield* log.read("s"), ["a tick"])
    })
  )
})
