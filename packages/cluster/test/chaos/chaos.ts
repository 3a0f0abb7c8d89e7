/**
 * Three runners share a database, and run sessions with random plans. We kill and freeze them, cut them off from their database, restart that, and
 * let runners leave in order. In the end, every session must have ended, its reports must agree with what the outside world has seen, and the
 * database must have taken nothing from a process that was not the owner. Other sessions pay orders with `once`, and none may be paid twice.
 * An operator closes the doubts of those payments. The inbox must list each order that stays unpaid.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import { Session } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import { fork, type ChildProcess } from "node:child_process"
import { once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { keepIfFailed } from "../../../durable/test/chaos/evidence.ts"
import { findVanished } from "../../../durable/test/chaos/inbox.ts"
import { judge } from "../../../durable/test/chaos/judge.ts"
import { type Orders, startQueue } from "../../../durable/test/chaos/orders.ts"
import { startVendor, type Vendor } from "../../../durable/test/chaos/vendor.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { attendInbox } from "./operator.ts"
import { freePort, type Proxy, startProxy } from "./proxy.ts"
import type { Answer, Order } from "./runner.ts"

export const faults = ["kill", "freeze", "cut", "restart", "leave"] as const
export type Fault = (typeof faults)[number]

export interface Options {
  /** The disturbances, one after the other. */
  readonly rounds: ReadonlyArray<Fault>
  /** In milliseconds. */
  readonly lease: number
  /** The number of the first session. Each session is made from its number. */
  readonly seed: number
  /** Default: true. Without `once`, the run must fail. */
  readonly hasOnce?: boolean
  readonly onRound?: (number: number, fault: Fault) => void
}

export interface Result {
  readonly sessions: number
  readonly effects: number
  /** Effects of which nobody knows whether they happened. */
  readonly unknown: number
  /** Requests that the service refused, because they came after their `landsWithin`. */
  readonly late: number
  readonly once: Orders
  /** How long sessions waited for another runner after theirs was gone, in milliseconds, by what had happened to it. */
  readonly takeovers: { readonly [F in Fault]?: ReadonlyArray<number> }
  readonly problems: ReadonlyArray<string>
}

const below = (n: number): number => Math.floor(Math.random() * n)
/** The statement that stores replies has this text in its parameter. */
const replyPayload = String.raw`"payload":"{\"_tag\":`
const program = fileURLToPath(new URL("runner.ts", import.meta.url))

/** Lets the database record ticks from anybody but the last opener. `pid` cannot say who that is, because a release clears it. */
const watchOwners = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`ALTER TABLE toolscope_sessions ADD COLUMN opener text NOT NULL DEFAULT ''`
  yield* sql.unsafe(`CREATE FUNCTION opened() RETURNS trigger AS $$ BEGIN
    NEW.opener := current_setting('application_name');
    RETURN NEW; END $$ LANGUAGE plpgsql`)
  yield* sql`CREATE TRIGGER opened BEFORE INSERT OR UPDATE OF owner ON toolscope_sessions FOR EACH ROW EXECUTE FUNCTION opened()`
  yield* sql`CREATE TABLE stale (session text, seq integer, writer text)`
  yield* sql.unsafe(`CREATE FUNCTION watch() RETURNS trigger AS $$ BEGIN
    INSERT INTO stale SELECT NEW.session, NEW.seq, current_setting('application_name') FROM toolscope_sessions
      WHERE id = NEW.session AND opener <> current_setting('application_name');
    RETURN NULL; END $$ LANGUAGE plpgsql`)
  yield* sql`CREATE TRIGGER watch AFTER INSERT ON toolscope_ticks FOR EACH ROW EXECUTE FUNCTION watch()`
})

/** What was added by somebody else than the owner. Before it looks, it does that itself: the watch has to notice. */
const staleAppends = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner) SELECT id, -1, 0, '{}', owner FROM toolscope_sessions LIMIT 1`
  yield* sql`DELETE FROM toolscope_ticks WHERE seq = -1`
  const stale = yield* sql<{
    readonly session: string
    readonly seq: number
    readonly writer: string
  }>`SELECT * FROM stale`
  const found = stale.filter(({ seq }) => seq !== -1).map((row) => `appended by a stale owner: ${JSON.stringify(row)}`)
  return found.length === stale.length ? [...found, "nobody watches the owners"] : found
})

interface Place {
  readonly proxy: Proxy
  readonly port: number
  child: ChildProcess
  /** Whether the runner takes orders. */
  isUp: boolean
  /** The sessions that it was asked for. */
  readonly orders: Set<string>
}

const play = async ({ hasOnce = true, lease, onRound, rounds, seed }: Options, vendor: Vendor): Promise<Result> => {
  await using server = await startPostgres()
  const database = server.newDatabase()
  const inDatabase = <A>(work: Effect.Effect<A, unknown, SqlClient>): Promise<A> =>
    Effect.runPromise(Effect.provide(work, PgClient.layer({ url: Redacted.make(database) })))
  await Effect.runPromise(Effect.scoped(PostgresLog.make(database)))
  await inDatabase(watchOwners)
  const url = new URL(database)
  const socket = `${url.searchParams.get("host")!}/.s.PGSQL.5432`

  const problems: Array<string> = []
  const waiting = new Map<string, (answer: Answer | undefined) => void>()
  const takeovers: { [F in Fault]?: Array<number> } = {}
  /** The process that runs a session, and when it was gone. */
  const owners = new Map<string, { pid: number; gone?: readonly [fault: Fault, at: number] }>()

  /** Starts a runner, and waits until it is up. */
  const start = async (place: Pick<Place, "proxy" | "port">): Promise<Place> => {
    const through = `postgres://toolscope@127.0.0.1:${place.proxy.port}${url.pathname}`
    const child = fork(program, [through, String(place.port), String(lease)], {
      execArgv: ["--conditions=@toolscope/source"],
      stdio: ["ignore", "ignore", "inherit", "ipc"]
    })
    const started: Place = { proxy: place.proxy, port: place.port, child, isUp: false, orders: new Set() }
    await new Promise<void>((resolve) => {
      child.on("message", (answer: Answer) => {
        if (answer.id !== undefined) waiting.get(answer.id)?.(answer)
        else {
          started.isUp = true
          resolve()
        }
      })
      child.once("exit", () => {
        started.isUp = false
        resolve()
        for (const id of started.orders) waiting.get(id)?.(undefined)
      })
    })
    return started
  }
  const places = await Promise.all(
    [0, 1, 2].map(async () => start({ proxy: await startProxy(socket), port: await freePort() }))
  )

  /** Asks a runner for a session, and another one if that does not answer. */
  const run = async (order: Order): Promise<string | undefined> => {
    for (;;) {
      const up = places.filter(({ child, isUp }) => isUp && child.connected)
      const place = up[below(up.length)]
      if (place === undefined) {
        await setTimeout(100, undefined, { ref: false })
        continue
      }
      const { child, orders } = place
      orders.add(order.id)
      const answer = await new Promise<Answer | undefined>((resolve) => {
        waiting.set(order.id, resolve)
        child.send(order, (error) => {
          if (error !== null) resolve(undefined)
        })
      })
      orders.delete(order.id)
      if (answer !== undefined) return answer.error
    }
  }

  let next = seed
  let isOver = false
  const sessions: Array<string> = []
  const worker = async () => {
    while (!isOver) {
      const id = String(next++)
      vendor.onUp.set(id, () => {
        const pid = Number(vendor.ledger.get(id)!.findLast(({ op }) => op === "up")!.key)
        const before = owners.get(id)
        if (before?.gone !== undefined && before.pid !== pid) {
          const [fault, at] = before.gone
          ;(takeovers[fault] ??= []).push(Math.round(performance.now() - at))
        }
        owners.set(id, { pid })
      })
      const error = await run({ id, input: { vendor: vendor.url, seed: Number(id), slow: 40 } })
      owners.delete(id)
      if (error !== undefined) problems.push(`session ${id} ended with ${error}`)
      sessions.push(id)
    }
  }
  const workers = Promise.all(Array.from({ length: 6 }, worker))
  const queue = startQueue(vendor, { concurrency: 6, hasOnce, seed }, async (id, input) => {
    const error = await run({ id, input })
    if (error !== undefined) problems.push(`session ${id} ended with ${error}`)
  })

  const operator = Effect.runFork(attendInbox(database, vendor, lease * 5))

  const disturb: { readonly [F in Fault]: (at: number) => Promise<void> } = {
    kill: (at) => end(at, "SIGKILL"),
    leave: (at) => end(at, "SIGTERM"),
    freeze: async (at) => {
      const { child } = places[at]!
      child.kill("SIGSTOP")
      await setTimeout(lease * 1.5)
      child.kill("SIGCONT")
    },
    cut: async (at) => {
      const { proxy } = places[at]!
      proxy.cut()
      await setTimeout(lease * 1.5)
      proxy.heal()
    },
    restart: async () => {
      await server.kill()
      await server.start()
    }
  }
  const end = async (at: number, signal: NodeJS.Signals) => {
    const place = places[at]!
    place.isUp = false
    place.child.kill(signal)
    const hangs = globalThis.setTimeout(() => {
      problems.push(`a runner had not ended two minutes after ${signal}`)
      place.child.kill("SIGKILL")
    }, 120_000)
    if (place.child.exitCode === null && place.child.signalCode === null) await once(place.child, "exit")
    clearTimeout(hangs)
    places[at] = await start(place)
  }
  for (const [round, fault] of rounds.entries()) {
    onRound?.(round + 1, fault)
    await setTimeout(500 + below(1_500))
    const at = below(places.length)
    const { child, proxy } = places[at]!
    const { pid } = child
    // the worst moment: the runner has answered a request of another session, and never learns that
    if (fault === "cut") await Promise.race([proxy.cutAfter(replyPayload), setTimeout(3_000)])
    if (fault !== "restart")
      for (const owner of owners.values()) if (owner.pid === pid) owner.gone ??= [fault, performance.now()]
    await disturb[fault](at)
    // a runner that has ended by itself
    for (const [i, { child }] of places.entries())
      if (child.exitCode !== null) {
        problems.push(`a runner ended with ${child.exitCode} after ${fault}`)
        places[i] = await start(places[i]!)
      }
  }
  isOver = true
  const patience = setTimeout(lease * 10 + 60_000, "late", { ref: false })
  if ((await Promise.race([Promise.all([workers, queue.close()]), patience])) === "late")
    problems.push(`these sessions have not ended: ${places.flatMap(({ orders }) => [...orders]).join(", ")}`)
  await Effect.runPromise(Fiber.interrupt(operator))
  for (const { child, proxy } of places) {
    child.kill("SIGKILL")
    proxy.close()
  }

  const reports = await Effect.runPromise(
    Effect.scoped(
      Effect.flatMap(PostgresLog.make(database), (log) =>
        Effect.forEach(sessions, (id) => Effect.map(Session.runs(log, id), (runs) => [id, runs] as const))
      )
    )
  )
  for (const [id, runs] of reports)
    problems.push(...judge(runs, vendor.ledger.get(id) ?? []).map((what) => `session ${id}: ${what}`))
  problems.push(...(await inDatabase(staleAppends)))
  const { problems: wrongOrders, ...orders } = queue.judge()
  problems.push(...wrongOrders, ...(await findVanished(database, queue.listUnpaid())))
  const effects = reports.flatMap(([, runs]) =>
    runs.flatMap(({ report }) => report.calls.flatMap(({ effects }) => effects))
  )
  return {
    sessions: sessions.length,
    effects: effects.length,
    unknown: effects.filter(({ state }) => state === "unknown").length,
    late: [...vendor.ledger.values()].flat().filter(({ op }) => op === "late").length,
    once: orders,
    takeovers,
    problems
  }
}

export const chaos = async (options: Options): Promise<Result> => {
  await using vendor = await startVendor()
  const run = { name: "cluster", options, ledger: vendor.ledger }
  return await keepIfFailed(
    run,
    () => play(options, vendor),
    ({ problems }) => problems
  )
}
