import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** A booking that waits for `isConfirmed` and ignores its failure, and a payment. `firstUndo` replaces the first undo. */
export const tripOf = (firstUndo?: Effect.Effect<void>) => {
  const ledger: Array<string> = []
  const note = (line: string) => Effect.sync(() => void ledger.push(line))
  const [isBooked, isUndoing, isConfirmed] = [Latch.makeUnsafe(), Latch.makeUnsafe(), Latch.makeUnsafe()]
  const compensate = () =>
    Effect.flatMap(isUndoing.open, (isFirst) => (isFirst ? firstUndo : undefined) ?? note("undo"))
  const book = Plan.effect(
    Effect.andThen(Commit.run(note("book")), isBooked.open),
    Contract.make({ effect: "additive", commit: "marked", compensate })
  )
  const confirm = Plan.effect(isConfirmed.await, Contract.readOnly)
  const booking = Effect.ignore(Fanout.run(Plan.atomic(Plan.all([book, confirm]))))
  const payment = Effect.orDie(Fanout.run(Plan.effect(note("pay"), Contract.irreversible)))
  return { ledger, isBooked, isUndoing, isConfirmed, booking, payment }
}
