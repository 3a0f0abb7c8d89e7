/**
 * The promises of the rows of quotas, for every log.
 */
import { assert, it } from "@effect/vitest"
import type { Log } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { QuotaRows } from "@toolscope/core/internal/shared/quotas"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export const share = (amount: number, limit = 1, id = "ada") => ({ id, unit: "usd", limit, amount })

export const amountsOf = (rows: QuotaRows, id = "ada") =>
  Effect.map(rows.read([id]), (all) => all.map(({ reserved, used }) => [used, reserved]))

export const quotaContract = (open: Effect.Effect<Log.Log, unknown, Scope.Scope>): void => {
  const test = (name: string, body: (rows: QuotaRows) => Generator<Effect.Effect<unknown, unknown>, void>) =>
    it.live(name, () =>
      Effect.gen(function* () {
        const rows = storeOf(yield* open).quotas!
        yield* rows.prepare
        yield* Effect.gen(() => body(rows))
      })
    )

  test("gives exactly the limit to holds that arrive at once", function* (rows) {
    const holds = Array.from({ length: 30 }, (_, i) => rows.reserve(`hold-${i}`, [share(0.1)]))
    assert.lengthOf((yield* Effect.all(holds, { concurrency: "unbounded" })).filter(Boolean), 10)
    assert.isTrue(yield* rows.reserve("free", [share(0, 0)]))
    assert.isTrue(yield* rows.reserve("raised", [share(5, Infinity)]))
  })

  test("counts a repeated step once", function* (rows) {
    for (const _ of [1, 2]) yield* rows.reserve("one", [share(0.25)])
    assert.deepStrictEqual(yield* amountsOf(rows), [[0, 0.25]])
    for (const _ of [1, 2]) yield* rows.settle("one", share(0.25), 0.125)
    assert.deepStrictEqual(yield* amountsOf(rows), [[0.125, 0]])
  })

  test("checks each row against its own limit", function* (rows) {
    const both = (amount: number) => [share(amount, 9, "o'brien"), share(amount, 1)]
    assert.isFalse(yield* rows.reserve("first", both(2).toReversed()))
    assert.isTrue(yield* rows.reserve("second", both(1)))
    assert.isFalse(yield* rows.reserve("third", both(1)))
    for (const one of both(1)) yield* rows.settle("third", one, 0)
    assert.deepStrictEqual([yield* amountsOf(rows), yield* amountsOf(rows, "o'brien")], [[[0, 1]], [[0, 1]]])
  })
}
