/**
 * Three processes pay orders with `once`, while we kill and freeze them and restart their database. No order may be paid twice,
 * and the inbox must list each order that stays unpaid.
 */
import { setTimeout } from "node:timers/promises"
import { startPostgres } from "../postgres.ts"
import { keepIfFailed } from "./evidence.ts"
import { findVanished } from "./inbox.ts"
import { startInstance } from "./instances.ts"
import { type Orders, startQueue } from "./orders.ts"
import type { Delivery } from "./payment.ts"
import { startVendor, type Vendor } from "./vendor.ts"

export interface Options {
  readonly database: "postgres" | "pgbouncer"
  /** How many disturbances there are. */
  readonly rounds: number
  /** The number of the first order. */
  readonly seed: number
  /** Without `once`, the run must fail. */
  readonly hasOnce: boolean
}

export interface Result extends Orders {
  readonly faults: Readonly<Record<string, number>>
  /** How often a delivery went to another process, because its own had died or failed. */
  readonly redeliveries: number
  readonly problems: ReadonlyArray<string>
}

const faults = ["kill", "freeze", "kill", "longFreeze", "kill", "restart"] as const
/** Longer than the 20 seconds after which other calls give up on a silent holder. */
const longFreezeMillis = 25_000
const patienceMillis = 180_000

const below = (n: number): number => Math.floor(Math.random() * n)

const play = async ({ database, hasOnce, rounds, seed }: Options, vendor: Vendor): Promise<Result> => {
  await using server = await startPostgres()
  const direct = server.newDatabase()
  const url = database === "pgbouncer" ? (await server.startPooler())(direct) : direct
  const start = () => startInstance<readonly [string, Delivery]>(new URL("payer.ts", import.meta.url), url)
  const payers = await Promise.all([start(), start(), start()])
  const away = new Set<number>()
  const problems: Array<string> = []
  const lastErrors = new Map<string, string | undefined>()
  let redeliveries = 0
  let isOver = false

  const deliver = async (id: string, delivery: Delivery): Promise<void> => {
    while (!isOver) {
      const up = payers.filter((_, at) => !away.has(at))
      const answer = await up[below(up.length)]!.send([id, delivery])
      if (answer === "ended") return void lastErrors.delete(id)
      lastErrors.set(id, answer)
      redeliveries++
      await setTimeout(500 + below(2_000))
    }
  }
  const freeze = async (at: number, millis: number): Promise<void> => {
    payers[at]!.signal("SIGSTOP")
    await setTimeout(millis)
    payers[at]!.signal("SIGCONT")
  }
  const disturb: Record<(typeof faults)[number], (at: number) => Promise<void>> = {
    kill: async (at) => {
      await payers[at]!.kill()
      payers[at] = await start()
    },
    freeze: (at) => freeze(at, 3_000),
    longFreeze: (at) => freeze(at, longFreezeMillis),
    restart: () => server.kill().then(server.start)
  }
  const findCrashes = () =>
    payers.flatMap((payer) => payer.crash() ?? []).map((output) => `a process has ended by itself: ${output}`)

  const queue = startQueue(vendor, { concurrency: 24, hasOnce, seed }, deliver)
  const counts: Record<string, number> = {}
  try {
    for (let round = 0; round < rounds && findCrashes().length === 0; round++) {
      await setTimeout(2_000 + below(2_000))
      const fault = faults[round % faults.length]!
      const at = below(payers.length)
      counts[fault] = (counts[fault] ?? 0) + 1
      away.add(at)
      await disturb[fault](at)
      away.delete(at)
    }
    if ((await Promise.race([queue.close(), setTimeout(patienceMillis, "late", { ref: false })])) === "late")
      problems.push(`some deliveries have not ended. Their last errors: ${JSON.stringify([...lastErrors])}`)
    problems.push(...findCrashes())
  } finally {
    isOver = true
    void queue.close()
    await Promise.all(payers.map((payer) => payer.kill()))
  }
  problems.push(...(await findVanished(direct, queue.listUnpaid())))
  const judged = queue.judge()
  return { ...judged, faults: counts, redeliveries, problems: [...problems, ...judged.problems] }
}

export const chaosOfPayers = async (options: Options): Promise<Result> => {
  await using vendor = await startVendor()
  const run = { name: `once-${options.database}`, options, ledger: vendor.ledger }
  return await keepIfFailed(
    run,
    () => play(options, vendor),
    ({ problems }) => problems
  )
}
