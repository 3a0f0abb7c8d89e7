/**
 * A booking inside an `atomic` wins a race, and the loser drains for `millis`. A caller who leaves in that time must not keep the room.
 */
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export const race = {
  toolscope: 1,
  plan: {
    firstSuccess: [
      { id: "room", atomic: { call: "book" } },
      { id: "other", call: "search" }
    ]
  }
}

export const hotelOf = (millis: number, onDrain: () => void = () => {}) => {
  const ledger: Array<string> = []
  const isDraining = Latch.makeUnsafe()
  const Book = Tool.make("book", {
    contract: Contract.compensable({ compensate: () => Effect.sync(() => ledger.push("undo")) }),
    handler: () => Effect.sync(() => ledger.push("book"))
  })
  const drain = Effect.all([Effect.sync(onDrain), isDraining.open, Effect.sleep(millis)])
  const Search = Tool.make("search", {
    contract: Contract.readOnly,
    handler: () => Effect.onInterrupt(Effect.never, () => drain)
  })
  return { ledger, isDraining, tools: [Book, Search] }
}
