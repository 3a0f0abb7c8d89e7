/**
 * Plays each situation through each entry, and reads the bank's ledger.
 */
import { execFile } from "node:child_process"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { type Instance, startInstance } from "../../../durable/test/chaos/instances.ts"
import type { Postgres } from "../../../durable/test/postgres.ts"
import type { Bank } from "./bank.ts"
import type { Settings } from "./instance.ts"
import { startNetwork } from "./network.ts"
import { type Entry, ours, peers, type Request, type Send, type Situation, type World } from "./situations.ts"

export const entries: ReadonlyArray<Entry> = [...ours, ...peers]

export type Verdict = "ok" | "twice" | "never" | "hangs"

export interface Cell {
  /** The first wrong verdict of its rounds, or `ok`. */
  readonly verdict: Verdict
  /** The answers that the callers got in that round. */
  readonly told: ReadonlyArray<string | undefined>
}

export type Row = ReadonlyMap<Entry, Cell>

const command = fileURLToPath(new URL("../../../cli/src/bin.ts", import.meta.url))

/** Returns a function that acts once, when it has been called `count` times. */
const together = (count: number, act: () => Promise<void>): (() => Promise<void>) => {
  const { promise, resolve } = Promise.withResolvers<void>()
  const done = promise.then(act)
  let calls = 0
  return () => {
    if (++calls === count) resolve()
    return done
  }
}

export async function* playMatrix(
  postgres: Postgres,
  bank: Bank,
  chosen: ReadonlyArray<readonly [string, Situation]>,
  hasOnce: boolean
): AsyncGenerator<readonly [string, Row]> {
  const database = postgres.newDatabase()
  postgres.query(database, "CREATE TABLE powertools (key text PRIMARY KEY, record json)")
  using network = await startNetwork(database)
  const settings: Settings = { database: network.url, bankPort: bank.port, hasOnce }
  const start = () => startInstance<Request>(new URL("instance.ts", import.meta.url), settings)
  await using a = await start()
  await using b = await start()

  const deleteSessions = async (): Promise<void> => {
    const count = () => Number(postgres.query(database, "SELECT count(*) FROM toolscope_sessions"))
    await sleep(1_500)
    const before = count()
    const flags = ["--before", "1 second", "--log", database]
    await promisify(execFile)(process.execPath, [
      "--conditions=@toolscope/source",
      command,
      "sessions",
      "delete",
      ...flags
    ])
    if (count() >= before) throw new Error("retention has deleted no session")
  }

  type Shared = Pick<World, "kill" | "runRetention"> & { readonly victim: Instance<Request> }
  const playRound = async (entry: Entry, { faults, play }: Situation, shared: Shared): Promise<Cell> => {
    const account = bank.open(faults)
    const { order } = account
    const told: Array<string | undefined> = []
    const via =
      (instance: Instance<Request>): Send =>
      async ({ action = "pay", card = "good", cents = 500, id = crypto.randomUUID(), ...more } = {}) => {
        const answer = await instance.send({ ...more, entry, action, id: order + id, payment: { order, cents, card } })
        if (instance.crash() !== undefined) throw new Error(`an instance has ended: ${instance.crash()!}`)
        told.push(answer)
        return answer
      }
    const refund = () => account.charges--
    const world = {
      ...shared,
      a: via(a),
      b: via(b),
      victim: via(shared.victim),
      atBank: account.reached.promise,
      refund
    }
    const hangs = await Promise.race([play(world).then(() => false), sleep(120_000, true, { ref: false })])
    if (account.charges !== 1) return { verdict: account.charges > 1 ? "twice" : "never", told }
    return { verdict: hangs ? "hangs" : "ok", told }
  }

  const playRow = async (situation: Situation): Promise<Row> => {
    const { needsVictim, only = entries, rounds } = situation
    await using victim = needsVictim ? await start() : undefined
    const shared: Shared = {
      victim: victim ?? a,
      kill: together(only.length, () => victim!.kill()),
      runRetention: together(only.length, deleteSessions)
    }
    const playCell = async (entry: Entry): Promise<readonly [Entry, Cell]> => {
      let cell = await playRound(entry, situation, shared)
      for (let round = 1; round < (rounds ?? 1) && cell.verdict === "ok"; round++)
        cell = await playRound(entry, situation, shared)
      return [entry, cell]
    }
    if (rounds === undefined) return new Map(await Promise.all(only.map(playCell)))
    const row = new Map<Entry, Cell>()
    for (const entry of only) row.set(...(await playCell(entry)))
    return row
  }

  // a cold instance would lose every race
  for (const side of ["a", "b"] as const)
    for (const [entry, { told, verdict }] of await playRow({ play: (world) => world[side]() }))
      if (verdict !== "ok") throw new Error(`${entry} cannot make a single payment: ${told.join()}`)
  for (const [name, situation] of chosen) yield [name, await playRow(situation)]
}
