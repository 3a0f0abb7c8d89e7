/**
 * "Book, then pay" against a ledger in a file, which survives every kill. Run as a program, this is a server that serves trips until it is killed.
 */
import { Contract, Fanout, type Log, Refusal, Session, Tool } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { appendFileSync, readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

export interface Trip {
  readonly trip: string
  /** `stop` and `handOver`: the client leaves. `killed`: the server dies between the booking and the payment. */
  readonly event: "none" | "declined" | "doubleClick" | "stop" | "handOver" | "killed"
  /** Whether the booking has `once`, as the manual says. */
  readonly hasOnce: boolean
  /** When the client leaves, counted from the booking. */
  readonly millis: number
}

type Book = "rooms" | "payments" | "begun" | "ended"

/** Returns the request ids that stand in one book of the ledger for a trip. */
export const readLedger = (file: string): ((book: Book, trip: string) => ReadonlySet<string>) => {
  const books = new Map<string, Set<string>>()
  for (const line of readFileSync(file, "utf8").split("\n").slice(0, -1)) {
    const [book, trip, change, id] = line.split(" ") as [Book, string, "add" | "delete", string]
    const ids = books.get(`${book} ${trip}`) ?? new Set()
    ids[change](id)
    books.set(`${book} ${trip}`, ids)
  }
  return (book, trip) => books.get(`${book} ${trip}`) ?? new Set()
}

export const openLog = (database: string) =>
  database.startsWith("postgres") ? PostgresLog.make(database) : SqliteLog.make(database)

export const makeShop = (ledger: string) => {
  const note = (...line: [Book, string, "add" | "delete", string]) => appendFileSync(ledger, `${line.join(" ")}\n`)
  const send = async (...line: Parameters<typeof note>) => {
    await sleep(15)
    note(...line)
    await sleep(15)
  }
  const onBooking = new Map<string, () => void>()
  const booking = (name: string, contract: Contract.Contract) =>
    Tool.fromPromise(name, {
      parameters: Schema.Struct({ trip: Schema.String }),
      contract,
      execute: ({ trip }, { requestId }) => (onBooking.get(trip)?.(), send("rooms", trip, "add", requestId)),
      compensate: ({ params, requestId }) => send("rooms", params.trip, "delete", requestId)
    })
  const Book = booking("book", Contract.once(["trip"]))
  const PlainBook = booking("plainBook", Contract.make({ effect: "additive" }))
  const Price = Tool.fromPromise("price", {
    parameters: Schema.Struct({ dies: Schema.Boolean }),
    contract: Contract.readOnly,
    execute: async ({ dies }) => {
      await sleep(40)
      if (dies) process.kill(process.pid, "SIGKILL")
    }
  })
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({ trip: Schema.String, isDeclined: Schema.Boolean }),
    contract: Contract.once(["trip"]),
    execute: ({ isDeclined, trip }, { requestId }) =>
      isDeclined ? Promise.reject(new Refusal("declined")) : send("payments", trip, "add", requestId)
  })

  const serve = Effect.fnUntraced(function* (log: Log.Log, { event, hasOnce, millis, trip }: Trip) {
    const calls = Effect.all([
      Fanout.call(hasOnce ? Book : PlainBook, { trip }),
      Fanout.call(Price, { dies: event === "killed" }),
      Fanout.call(Pay, { trip, isDeclined: event === "declined" }, { final: true, drain: "30 seconds" })
    ])
    const onInterrupt = event === "handOver" ? "handOver" : "stop"
    const request = (click: number) =>
      Effect.exit(Session.run(Fanout.atomic(calls), { id: `${trip}-${click}`, log, onInterrupt }))
    const leaves = Effect.promise(() =>
      new Promise<void>((booked) => onBooking.set(trip, booked)).then(() => sleep(millis))
    )
    note("begun", trip, "add", "")
    if (event === "stop" || event === "handOver") yield* Effect.raceFirst(leaves, request(1))
    else yield* Effect.forEach(event === "doubleClick" ? [1, 2] : [1], request, { concurrency: 2 })
    note("ended", trip, "add", "")
  })
  return { serve, tools: [Book, PlainBook, Price, Pay] }
}

if (process.argv[1] === import.meta.filename) {
  const [database, ledger, trips] = process.argv.slice(2) as [string, string, string]
  const { serve } = makeShop(ledger)
  await Effect.gen(function* () {
    const log = yield* openLog(database)
    yield* Effect.forEach(JSON.parse(trips) as ReadonlyArray<Trip>, (trip) => serve(log, trip), { concurrency: 10 })
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
}
