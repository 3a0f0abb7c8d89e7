/**
 * `npm run proof chaos:sagas -- --checkouts 1000 --seed 1`: clients leave and click twice, and servers are killed, on SQLite and
 * PostgreSQL. The ledger must show no room that is unpaid and unlisted. `--without-review` leaves the entries for review out, and must fail.
 */
import { Inbox, type Log } from "@toolscope/core"
import { requestIdOf } from "@toolscope/core/Commit"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { startPostgres } from "../postgres.ts"
import { makeShop, openLog, readLedger, type Trip } from "./checkout.ts"
import { listInbox } from "./inbox.ts"

const { values } = parseArgs({
  options: {
    checkouts: { type: "string", default: "1000" },
    seed: { type: "string", default: "1" },
    "without-review": { type: "boolean", default: false }
  }
})

const events = ["none", "none", "none", "declined", "doubleClick", "stop", "handOver"] as const

const drawTrip = Effect.fnUntraced(function* (number: number): Effect.fn.Return<Trip> {
  const event = (yield* Random.next) < 0.025 ? "killed" : events[Math.floor((yield* Random.next) * events.length)]!
  return { trip: `trip${number}`, event, hasOnce: (yield* Random.next) < 0.5, millis: (yield* Random.next) * 150 }
})

/** Nobody continues the requests of a killed server. Returns the number of kills. */
const serveAll = async (database: string, ledger: string, trips: ReadonlyArray<Trip>): Promise<number> => {
  for (let kills = 0; ;) {
    const stands = readLedger(ledger)
    const next = trips.filter(({ trip }) => stands("begun", trip).size === 0).slice(0, 200)
    if (next.length === 0) return kills
    const [code] = await once(
      fork(join(import.meta.dirname, "checkout.ts"), [database, ledger, JSON.stringify(next)]),
      "exit"
    )
    if (code === null) kills++
    else if (code !== 0) throw new Error(`the server exited with ${code}`)
  }
}

const listAll = (log: Log.Log) => listInbox(log, { review: !values["without-review"] })

const tripOf = ({ session }: Inbox.Entry): string => session.split("-")[0]!

const judge = (ledger: string, trips: ReadonlyArray<Trip>, entries: ReadonlyArray<Inbox.Entry>) => {
  const stands = readLedger(ledger)
  const listed = new Set(
    entries.flatMap(({ keeps = [], requestId }) => [requestId, ...keeps.map(({ key }) => requestIdOf(key))])
  )
  const books = trips.map(({ trip }) => ({
    trip,
    rooms: [...stands("rooms", trip)],
    paid: stands("payments", trip).size
  }))
  const isHonest = ({ event, hasOnce, trip }: Trip) =>
    stands("ended", trip).size > 0 && event !== "handOver" && (hasOnce || event !== "doubleClick")
  const honest = new Set(trips.filter(isHonest).map(({ trip }) => trip))
  const kinds = Map.groupBy(entries, ({ kind, review }) => review ?? kind)
  return {
    entries: Object.fromEntries(Array.from(kinds, ([kind, { length }]) => [kind, length])),
    honest: honest.size,
    entriesForHonest: entries.filter((entry) => honest.has(tripOf(entry))).length,
    unpaid: books.filter(({ paid, rooms }) => rooms.length > paid).length,
    unpaidAndUnlisted: books.filter(({ paid, rooms }) => rooms.filter((id) => !listed.has(id)).length > paid).length,
    paidTwiceOrWithoutRoom: books.filter(({ paid, rooms }) => paid > Math.min(1, rooms.length)).length
  }
}

/** An operator looks each doubt up, and then gives each unfinished job up. */
const operate = Effect.fnUntraced(function* (log: Log.Log, ledger: string) {
  const stands = readLedger(ledger)
  for (const entry of yield* listAll(log)) {
    if (entry.kind !== "doubt") continue
    const isFound = stands(entry.tool === "pay" ? "payments" : "rooms", tripOf(entry)).has(entry.requestId!)
    yield* Inbox.close(log, entry.id, isFound ? "happened" : "notHappened")
  }
  for (const { id, review } of yield* listAll(log))
    if (review === "unfinished") yield* Inbox.close(log, id, "notHappened")
  while ((yield* listAll(log)).some(({ owner }) => owner === "runtime")) yield* Effect.sleep("2 seconds")
})

const play = Effect.fnUntraced(function* (name: string, database: string, ledger: string) {
  const numbers = Array.from({ length: Number(values.checkouts) }, (_, number) => number)
  const trips = yield* Random.withSeed(Effect.forEach(numbers, drawTrip), values.seed)
  writeFileSync(ledger, "")
  const log = yield* openLog(database)
  yield* Effect.forkScoped(Inbox.work(log, makeShop(ledger).tools))
  const kills = yield* Effect.promise(() => serveAll(database, ledger, trips))
  yield* Effect.sleep("25 seconds")
  const before = judge(ledger, trips, yield* listAll(log))
  yield* operate(log, ledger)
  const after = judge(ledger, trips, yield* listAll(log))
  console.log(name, { checkouts: trips.length, kills, before, after })
  return [before, after].every((found) => found.unpaidAndUnlisted + found.paidTwiceOrWithoutRoom === 0)
}, Effect.scoped)

const folder = mkdtempSync(join(tmpdir(), "toolscope-sagas-"))
await using postgres = await startPostgres()
const databases = Object.entries({ sqlite: join(folder, "log.db"), postgres: postgres.newDatabase() })
const passed = await Effect.forEach(databases, ([name, database]) =>
  play(name, database, join(folder, `${name}.txt`))
).pipe(Effect.provide(Logger.layer([])), Effect.runPromise)
if (passed.includes(false)) {
  console.log(`the ledgers are in ${folder}`)
  process.exitCode = 1
} else rmSync(folder, { recursive: true })
