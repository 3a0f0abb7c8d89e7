/**
 * An atomic scope around three fan-outs, and journals that break the laws about it.
 */
import { Fanout, Journal, Plan } from "@toolscope/core"
import * as Ledger from "@toolscope/testing/Ledger"
import * as Zoo from "@toolscope/testing/Zoo"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { alter, both, drop, duplicate, type Fault, move } from "./material.ts"

const scope = Effect.fnUntraced(function* () {
  const [journal, ledger] = [Journal.memory(), Ledger.memory()]
  const book = (runId: string) => Fanout.run(Plan.call(Zoo.tools.undoable, { after: 10, then: "commit" }), { runId })
  const trip = Fanout.atomic(Effect.all([book("flight"), book("hotel"), Effect.fail("no car")]))
  const fiber = yield* Effect.ignore(trip).pipe(
    Effect.provideService(Journal.Current, journal),
    Effect.provideService(Ledger.Current, ledger),
    Effect.forkChild
  )
  yield* TestClock.adjust(1_000)
  yield* Fiber.join(fiber)
  return { journal: journal.events, ledger: ledger.records }
})

export const atomicBases = { scope }

const of = (run: string, type: string) => ({ run, type })
const [discarded, compensating, compensated] = ["fanout.discarded", "effect.compensating", "effect.compensated"]

export const faults: ReadonlyArray<Fault> = [
  ["Z18", "scope", "a fan-out that is discarded twice", duplicate(of("hotel", discarded))],
  ["Z18", "scope", "a discard before the close", move(of("hotel", discarded), of("hotel", "attempt.started"))],
  ["Z18", "scope", "an effect that stays", both(drop(of("flight", compensating)), drop(of("flight", compensated)))],
  ["Z18", "scope", "undos in the wrong order", move(of("hotel", compensated), of("flight", compensated))],
  ["Z18", "scope", "an undo after the time limit", alter(of("flight", compensated), { time: 6_000 })],
  ["Z16", "scope", "an undo without a discard", drop(of("hotel", discarded))],
  ["L1", "scope", "an undo after the close without a discard", drop(of("hotel", discarded))]
]
