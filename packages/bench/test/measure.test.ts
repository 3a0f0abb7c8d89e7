/**
 * The contenders of the benchmark do the same work, so their times are comparable.
 */
import { assert, describe, it } from "@effect/vitest"
import { answerTo, contender, itemsOf, kinds, names } from "../src/contenders.ts"
import { measure, ratio, spread } from "../src/measure.ts"
import { checksOf, rowsOf, tableOf } from "../src/result.ts"

const samples = (name: string, ...micros: ReadonlyArray<number>) => ({
  name,
  samples: micros.map((wall) => ({ wall, processor: wall / 2 }))
})

describe("measuring", () => {
  it("samples every task in every round, in an order that turns, and keeps the rounds after the warm-up", async () => {
    const log: Array<string> = []
    const task = (name: string) => ({
      name,
      sample: async () => ({ wall: log.push(name), processor: 0 })
    })
    const measured = await measure([task("a"), task("b")], 2, 1)
    assert.deepStrictEqual(log.join(" "), "a b b a a b")
    assert.deepStrictEqual(
      measured.map(({ samples }) => samples.map(({ wall }) => wall)),
      [
        [4, 5],
        [3, 6]
      ]
    )
  })

  it("compares only what was measured in the same round", () => {
    assert.deepStrictEqual(spread([4, 1, 3, 2, 5]), { median: 3, low: 2, high: 4 })
    assert.deepStrictEqual(ratio(samples("a", 2, 20, 200), samples("b", 1, 10, 100)), { median: 2, low: 2, high: 2 })
  })

  it("reports a call that costs more than with forEach, or more than among fewer calls, or too much memory", () => {
    const rows = (calls: number, ours: number) =>
      rowsOf("waits", calls, [samples("forEach", 10), samples("Toolscope", ours)])
    const all = [...rows(5, 18), ...rows(100, 11), ...rows(1_000, 6), ...rows(10_000, 12)]
    const memory = [{ name: "Toolscope", bytes: 4_000.4 }]
    const checks = checksOf(all, memory)
    assert.deepStrictEqual(
      checks.map(({ measured, name, ok }) => [name, measured, ok]),
      [
        ["Toolscope, waits once: a call among 5, beside forEach", 1.8, true],
        ["Toolscope, waits once: a call among 100, beside forEach", 1.1, true],
        ["Toolscope, waits once: a call among 1,000, beside forEach", 0.6, true],
        ["Toolscope, waits once: a call among 10,000, beside forEach", 1.2, false],
        ["a call among 10,000, beside one among 1,000", 2, false],
        ["Toolscope: bytes of heap for each call that waits", 4_000, true]
      ]
    )
    const table = tableOf({ rows: all, memory, checks })
    assert.include(table, "| waits once |  1,000 | Toolscope |")
    assert.include(table, "OVER 1.20 (at most 1)")
  })

  it("reports a handler that answers at once, and sets no limit for it", () => {
    const rows = rowsOf("atOnce", 1_000, [samples("forEach", 10), samples("Toolscope", 30)])
    const checks = checksOf(rows, [])
    assert.deepStrictEqual(checks, [])
    assert.match(tableOf({ rows, memory: [], checks }), /answers at once \| 1,000 \| Toolscope \|.* 3\.00/)
  })
})

describe("the contenders", () => {
  for (const kind of kinds) {
    for (const name of names) {
      it(`${name} returns every answer, in order (${kind})`, async () => {
        const items = itemsOf(20)
        assert.deepStrictEqual(await contender(name, kind)(items), items.map(answerTo))
      })
    }
  }
})
