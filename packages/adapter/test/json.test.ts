import { assert, it } from "@effect/vitest"
import { jsonOf, resultJson } from "@toolscope/adapter/internal/shared/portable"

const nested = (depth: number): unknown => (depth === 0 ? "end" : { inner: [nested(depth - 1)] })

it("copies inputs and results as JSON would", () => {
  const leaves = [
    ...[null, true, "", 0, -0, 1.5, NaN, Infinity, undefined, () => {}, new Date(0), Object(1), Array(2), nested(20)],
    ...[JSON.parse(`{"__proto__":{"a":1}}`), { constructor: 1 }, { toJSON: () => 7 }, Object.create({ a: 1 })]
  ]
  for (const value of leaves.flatMap((leaf) => [[leaf], { z: 1, leaf, a: [{ leaf }] }]))
    for (const copy of [jsonOf(value), resultJson(value)]) {
      assert.deepStrictEqual(copy, JSON.parse(JSON.stringify(value)))
      assert.strictEqual(JSON.stringify(copy), JSON.stringify(value))
    }
})

it("shares no object with the original", () => {
  const input = { list: [{ n: 1 }] }
  const copies = [jsonOf(input), resultJson(input)]
  input.list[0]!.n = 2
  for (const copy of copies) assert.deepStrictEqual(copy, { list: [{ n: 1 }] })
})
