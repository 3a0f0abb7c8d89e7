/**
 * Runners without an address share a database, and take orders while a deploy replaces them and faults strike.
 *
 * **Nobody runs a job again.** A client starts each order until a runner confirms it. After that, people only decide on
 * approvals, and settle the doubts of which they are alerted. A carrier sends each signal until the log says that it has it.
 */
import { Inbox, Log } from "@toolscope/core"
import { Encryption, PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { type ChildProcess, fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { type Postgres, startPostgres } from "../../../../durable/test/postgres.ts"
import { Runner } from "../../../src/index.ts"
import { type Proxy, startProxy } from "../proxy.ts"
import { Checkout, orderOf, Shipped, traitsOf } from "./checkout.ts"
import { hasOpenAlert, judgeOrder, type OrderFacts } from "./judge.ts"
import type { Message, Request } from "./runner.ts"
import { services, type Shop } from "./shop.ts"

export const faults = ["kill", "outage", "deploy", "freeze", "rollback", "cut", "restart"] as const
export type Fault = (typeof faults)[number]

export interface Options {
  /** The faults after the first deploy, one after the other. */
  readonly rounds: ReadonlyArray<Fault>
  readonly leaseMillis: number
  readonly runners: number
  readonly orderEveryMillis: number
  readonly isEncrypted: boolean
  /** The number of the first order. */
  readonly seed: number
  /** How long the jobs may take to finish after the last fault. */
  readonly patienceMillis: number
  /** A planted fault: no alert arrives. */
  readonly losesAlerts: boolean
}

export interface Result {
  readonly counts: Readonly<Record<string, number>>
  readonly problems: ReadonlyArray<string>
}

const pick = <A>(items: ReadonlyArray<A>): A | undefined => items[Math.floor(Math.random() * items.length)]

/** The place of one runner, whose process is replaced again and again. */
class Machine {
  child: ChildProcess | undefined
  takesOrders = false
  readonly proxy: Proxy
  private readonly args: ReadonlyArray<string>
  private readonly onMessage: (message: Message) => void
  private readonly problems: Array<string>

  constructor(proxy: Proxy, args: ReadonlyArray<string>, onMessage: Machine["onMessage"], problems: Array<string>) {
    this.proxy = proxy
    this.args = args
    this.onMessage = onMessage
    this.problems = problems
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    const { child } = this
    this.child = undefined
    this.takesOrders = false
    if (child === undefined || !child.kill(signal)) return
    const hangs = globalThis.setTimeout(() => {
      this.problems.push(`a runner had not ended a minute after ${signal}`)
      child.kill("SIGKILL")
    }, 60_000)
    await once(child, "exit")
    clearTimeout(hangs)
  }

  async replace(signal: NodeJS.Signals, release: "old" | "new"): Promise<void> {
    await this.end(signal)
    const child = fork(new URL("runner.ts", import.meta.url), [...this.args, release])
    this.child = child
    child.on("message", this.onMessage)
    const ended = once(child, "exit").then(([code, signal]) => {
      if (this.child === child) this.problems.push(`a runner has ended by itself with ${code ?? signal}`)
    })
    await Promise.race([
      ended,
      new Promise<void>((up) => child.on("message", ({ _tag }: Message) => _tag === "Up" && up()))
    ])
    this.takesOrders = release === "new"
  }
}

const makeFaults = (
  machines: ReadonlyArray<Machine>,
  server: Postgres,
  shop: Shop,
  leaseMillis: number
): Readonly<Record<Fault, (machine: Machine) => Promise<void>>> => ({
  kill: (machine) => machine.replace("SIGKILL", "new"),
  outage: async () => {
    shop.down.add(pick(services) ?? "bank")
    await setTimeout(4_000)
    shop.down.clear()
  },
  deploy: async () => {
    for (const machine of machines) await machine.replace("SIGTERM", "new").then(() => setTimeout(1_500))
  },
  freeze: async ({ child }) => {
    child?.kill("SIGSTOP")
    await setTimeout(leaseMillis * 1.5)
    child?.kill("SIGCONT")
  },
  // the old release inherits jobs that have begun, and has no code for them
  rollback: async (machine) => {
    await machine.replace("SIGTERM", "old")
    await setTimeout(5_000)
    await machine.replace("SIGTERM", "new")
  },
  cut: async ({ proxy }) => {
    proxy.cut()
    await setTimeout(leaseMillis * 1.5)
    proxy.heal()
  },
  restart: () => server.kill().then(server.start)
})

const readStoredRows = (server: Postgres, database: string, order: number): ReadonlyArray<string> =>
  [
    `SELECT body FROM toolscope_ticks WHERE session ~ '^${order}([.#]|$)' ORDER BY session, seq`,
    `SELECT session, question, body FROM toolscope_mail WHERE session ~ '^${order}([.#]|$)'`,
    `SELECT m.id, m.tag, m.processed, m.last_read, r.payload FROM toolscope_cluster_messages m
      LEFT JOIN toolscope_cluster_replies r ON r.request_id = m.id WHERE split_part(m.entity_id, '.', 1) = '${order}' ORDER BY m.id`
  ].flatMap((statement) => server.query(database, statement).split("\n"))

/** Adds the ticks, mail and requests of each order with a problem to `storedRows`, because the database ends with the run. */
export const play = async (
  options: Options,
  shop: Shop,
  storedRows: Map<number, ReadonlyArray<string>> = new Map()
): Promise<Result> => {
  const { isEncrypted, leaseMillis, losesAlerts, orderEveryMillis, patienceMillis, rounds, runners, seed } = options
  await using server = await startPostgres()
  const database = server.newDatabase()
  const key = isEncrypted ? randomBytes(32).toString("base64") : ""
  const logOptions = isEncrypted ? { encryption: Encryption.make([key]) } : {}
  const office = ManagedRuntime.make(PostgresLog.layer(database, logOptions))
  const log = await office.runPromise(Effect.service(Log.Current))
  const listOpenEntries = () => office.runPromise(Effect.map(Inbox.list(log, { limit: 1_000 }), ({ items }) => items))

  const problems: Array<string> = []
  const orders: Array<number> = []
  const unconfirmedOrders = new Set<number>()
  const decidedAt = new Map<number, number>()
  const shippedAt = new Map<number, number>()
  const repeatedSignals = new Set<number>()
  const alerts = new Map<string, Inbox.Entry>()
  const onMessage = (message: Message): void => {
    if (message._tag === "Started") unconfirmedOrders.delete(message.order)
    if (message._tag === "Alert" && !losesAlerts) alerts.set(message.entry.id, message.entry)
  }
  const machines = await Promise.all(
    Array.from({ length: runners }, async () => {
      const proxy = await startProxy(`${server.folder}/.s.PGSQL.5432`)
      const url = `postgres://toolscope@127.0.0.1:${proxy.port}${new URL(database).pathname}`
      const machine = new Machine(proxy, [url, shop.url, String(leaseMillis), key], onMessage, problems)
      await machine.replace("SIGKILL", "old")
      return machine
    })
  )
  const send = (request: Request) =>
    pick(machines.filter(({ takesOrders }) => takesOrders))?.child?.send(request, () => {})

  /** The operator looks the request up in the ledger. The inbox refuses a "no" while that request may still land. */
  const settle = ({ id, requestId }: Inbox.Entry) => {
    const write = shop.find(requestId)
    const close = write
      ? Inbox.close(log, id, "happened", { result: write.receipt })
      : Inbox.close(log, id, "notHappened")
    return office.runPromise(Effect.ignore(close))
  }
  /** Each signal is sent at least twice, because only a repeat ends the sending. */
  const ship = async (order: number): Promise<void> => {
    const { isDenied, mailingJob, shipsAfterMillis } = traitsOf(order)
    const dueAt = shipsAfterMillis === undefined ? 0 : (decidedAt.get(order) ?? Infinity) + shipsAfterMillis
    if (isDenied || repeatedSignals.has(order) || Date.now() < dueAt) return
    shippedAt.set(order, shippedAt.get(order) ?? Date.now())
    const isNew = await office.runPromise(Shipped.send(log, mailingJob, order, { id: "event" })).catch(() => true)
    if (!isNew) repeatedSignals.add(order)
  }
  const attendInbox = async (): Promise<void> => {
    for (const order of unconfirmedOrders) send({ order })
    for (const order of orders) await ship(order)
    // the database may be restarting
    for (const entry of await listOpenEntries().catch(() => [])) {
      const order = orderOf(entry.session)
      if (entry.question !== undefined) {
        decidedAt.set(order, decidedAt.get(order) ?? Date.now())
        send({ order, question: entry.question.id })
      } else if (alerts.has(entry.id) && entry.kind === "doubt" && !traitsOf(order).isNeglected) await settle(entry)
    }
  }
  const closing = new AbortController()
  const attending = (async () => {
    while (!closing.signal.aborted) await attendInbox().then(() => setTimeout(1_500))
  })()
  const client = setInterval(() => {
    if (!machines.some(({ takesOrders }) => takesOrders)) return
    const order = seed + orders.length
    orders.push(order)
    unconfirmedOrders.add(order)
    send({ order })
  }, orderEveryMillis)

  const disturb = makeFaults(machines, server, shop, leaseMillis)
  for (const [round, fault] of (["deploy", ...rounds] as const).entries()) {
    console.error(`round ${round} of ${rounds.length}: ${fault}`)
    await disturb[fault](pick(machines)!)
    await setTimeout(500 + Math.random() * 1_500)
  }
  clearInterval(client)

  const gather = (order: number, openEntries: ReadonlyArray<Inbox.Entry>) => ({
    order,
    writes: shop.ledger.filter((write) => write.order === order),
    decidedAt: decidedAt.get(order),
    shippedAt: shippedAt.get(order),
    alerts: [...alerts.values()].filter(({ session }) => orderOf(session) === order),
    openEntries: openEntries.filter(({ session }) => orderOf(session) === order)
  })
  const isAtRest = async (): Promise<boolean> => {
    const results = "SELECT split_part(session, '#', 1) FROM toolscope_mail WHERE question = 'result'"
    const ended = new Set(server.query(database, results).split("\n").map(Number))
    const openEntries = await listOpenEntries()
    return orders.every((order) => {
      const facts = gather(order, openEntries)
      return ended.has(order) ? facts.openEntries.length === 0 : traitsOf(order).isNeglected && hasOpenAlert(facts)
    })
  }
  const deadline = Date.now() + patienceMillis
  while (Date.now() < deadline && !(await isAtRest())) await setTimeout(2_000)
  closing.abort()
  await attending
  for (const machine of machines) await machine.end("SIGKILL").then(machine.proxy.close)

  const openEntries = await listOpenEntries()
  await office.dispose()
  // this runner has no Program, so it runs nothing
  const readStatuses = Effect.forEach(orders, (order) => Checkout.status(String(order)))
  const statuses = await Effect.runPromise(Effect.provide(readStatuses, Runner.postgres(database, logOptions)))
  const all = orders.map((order, i): OrderFacts => {
    const status = statuses[i]
    return {
      ...gather(order, openEntries),
      status: status?._tag === "AwaitsChildren" ? status.children[0]?._tag : status?._tag,
      result: status?._tag === "Succeeded" ? status.value : undefined
    }
  })
  const finished = all.filter(({ status }) => status === "Succeeded")
  const counts = {
    orders: all.length,
    finished: finished.length,
    "of those, denied and undone": finished.filter(({ result }) => result === "denied").length,
    "of those, after an operator's verdict": finished.filter(({ alerts }) => alerts.length > 0).length,
    "of those, through a child": finished.filter(
      ({ order, result }) => result !== "denied" && traitsOf(order).mailingJob !== String(order)
    ).length,
    "of those, in several rounds": finished.filter(({ order, result }) => result !== "denied" && traitsOf(order).isLoop)
      .length,
    "signals, each sent twice or more": repeatedSignals.size,
    "with an open alert": all.filter(hasOpenAlert).length,
    writes: shop.ledger.length
  }
  for (const facts of all)
    if (judgeOrder(facts).length > 0) storedRows.set(facts.order, readStoredRows(server, database, facts.order))
  return { counts, problems: [...problems, ...all.flatMap(judgeOrder)] }
}
