/**
 * An interrupted owner gets no report, so it keeps no `atomic`.
 */
import { atomic, call, contract, firstSuccess, run, tool } from "@toolscope/effect3"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { assert, it } from "vitest"

it("undoes a booking that had succeeded while a loser was still draining", () =>
  Effect.gen(function* () {
    const ledger: Array<string> = []
    const isDraining = yield* Deferred.make<void>()
    const book = yield* tool({
      name: "book",
      contract: { effect: "additive", compensate: () => Effect.sync(() => ledger.push("undo")) },
      handler: () =>
        Effect.delay(
          Effect.sync(() => ledger.push("book")),
          5
        )
    })
    const drain = Effect.andThen(Deferred.succeed(isDraining, undefined), Effect.sleep(30))
    const search = yield* tool({
      name: "search",
      contract: contract.readOnly,
      handler: () => Effect.onInterrupt(Effect.never, () => drain)
    })
    const plan = firstSuccess([atomic(call(book)), call(search)])
    yield* Effect.raceFirst(run(plan, { tools: [book, search] }), Deferred.await(isDraining))
    assert.deepStrictEqual(ledger, ["book", "undo"])
  }).pipe(Effect.runPromise))
