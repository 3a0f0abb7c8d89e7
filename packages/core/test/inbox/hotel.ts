/** "Book, then pay", where a booking's identity includes its room. `faults` are the statuses of the bank's first answers. */
import { Contract, Fanout, type Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { trip } from "./checkout.ts"

const fail = (status: number) => Promise.reject(Object.assign(new Error(`HTTP ${status}`), { status }))

export const makeHotel = ({
  canCancel = true,
  faults = [] as Array<number>,
  hasProbe = false,
  isKeyed = false
} = {}) => {
  const rooms = new Set<string>()
  const charges: Array<string> = []
  const Book = Tool.fromPromise("book", {
    parameters: Schema.Struct({ trip: Schema.String, room: Schema.String }),
    contract: Contract.once(["trip", "room"]),
    execute: async ({ room }) => void rooms.add(room),
    compensate: async ({ params }) => (canCancel ? void rooms.delete(params.room) : fail(403))
  })
  const payment = {
    parameters: Schema.Struct({ trip: Schema.String }),
    contract: Contract.once(["trip"], {
      isAnswer: Contract.isPlainRefusal,
      // the first no of the probe counts, so a charge can still surprise it
      landsWithin: 0,
      ...(isKeyed && { repeat: "keyed" })
    }),
    execute: async ({ trip }: { trip: string }) => (faults.length > 0 ? fail(faults.shift()!) : charges.push(trip)),
    ...(hasProbe && { probe: async () => charges.length > 0 })
  }
  const Pay = Tool.fromPromise("pay", payment)
  const book = (room: string) => Fanout.call(Book, { ...trip, room })
  const checkout = (rooms: ReadonlyArray<string>, approval: "always" | "never" = "never") =>
    Fanout.atomic(
      Effect.andThen(
        Effect.forEach(rooms, book),
        Fanout.call(Tool.fromPromise("pay", { ...payment, approval }), trip, { final: true })
      )
    )
  return { rooms, charges, faults, Book, Pay, book, checkout, payAlone: Fanout.call(Pay, trip) }
}

/** Returns "ok", or the message of the failure. */
export const request = (log: Log.Log, id: string, work: Effect.Effect<unknown, Error>) =>
  Effect.match(Session.run(work, { id, log }), { onSuccess: () => "ok", onFailure: ({ message }) => message })
