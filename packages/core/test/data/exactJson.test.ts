/**
 * JSON that keeps every digit of an integer.
 */
import { assert, describe, it } from "@effect/vitest"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"

const id = 4100200300400500601n

const seeded = (seed: number) => (below: number) => (seed = (seed * 48271) % 2147483647) % below

const leaves = [null, true, 0, -1.5, 1e300, 0.1234567890123456, 2 ** 53 - 1, id, -id, 2n ** 53n, 10n ** 400n]
const texts = ["", `${id}`, `"${id}"`, "\\", `\\" ${id}`, "__proto__", "bigint:1"]

const valueOf = (next: (below: number) => number, depth: number): unknown => {
  const some = () => Array.from({ length: next(4) }, () => valueOf(next, depth - 1))
  const text = () => texts[next(texts.length)]
  const kinds = [
    () => leaves[next(leaves.length)],
    text,
    some,
    () => Object.fromEntries(some().map((v) => [text(), v]))
  ]
  return kinds[next(depth === 0 ? 2 : 4)]!()
}

describe("ExactJson", () => {
  it("reads what it writes, and JSON.parse reads the same apart from long integers", () => {
    const next = seeded(47)
    for (let i = 0; i < 500; i++) {
      const value = valueOf(next, 4)
      const text = ExactJson.stringify(value, i % 3)
      assert.deepStrictEqual(ExactJson.parse(text), value)
      const rounded = JSON.stringify(value, (_, item) => (typeof item === "bigint" ? Number(item) : item))
      assert.strictEqual(JSON.stringify(JSON.parse(text)), rounded)
    }
  })

  it("makes bigints only of integers that are not safe", () => {
    const text = `[9007199254740991, -9007199254740992, ${id}.0, ${id}.5, 1e22, 0.${id}, 1e-0000000000000000001]`
    const expected = [2 ** 53 - 1, -(2n ** 53n), id, Number(id), 1e22, Number(`0.${id}`), 0.1]
    assert.deepStrictEqual(ExactJson.parse(text), expected)
  })

  it("reads any depth, and megabytes of escapes", () => {
    let value: any = ExactJson.parse(`${"[".repeat(50_000)}${id}${"]".repeat(50_000)}`)
    while (Array.isArray(value)) value = value[0]
    assert.strictEqual(value, id)
    assert.strictEqual((ExactJson.parse(`["${'\\"'.repeat(2e6)}", ${id}]`) as any)[1], id)
  })

  it("refuses what is not JSON, an endless integer and a circular value", () => {
    assert.throws(() => ExactJson.parse(`{${id}: 1}`), SyntaxError)
    assert.throws(() => ExactJson.parse("1".repeat(10_001)), /10000 digits, got 10001/)
    const circular: Array<unknown> = [id]
    circular.push(circular)
    assert.throws(() => ExactJson.stringify(circular), TypeError)
  })

  it("replaces leaves without changing the value, even if it contains itself", () => {
    const value = ExactJson.parse(`{"__proto__":${id},"same":[1],"list":[0,${id}]}`) as any
    const json = ExactJson.toJson(value) as any
    assert.strictEqual(JSON.stringify(json), `{"__proto__":"${id}","same":[1],"list":[0,"${id}"]}`)
    assert.strictEqual(json.same, value.same)
    assert.strictEqual(value.list[1], id)
    value.same.push(value)
    assert.strictEqual((ExactJson.toJson(value) as any).same[1], value)
  })

  it("finds the numbers that may have been rounded", () => {
    const parsed = JSON.parse(`{"a/b":[7,${id}],"near":1000000000000000001,"long":${id}${id},"mole":6.02214076e23}`)
    assert.deepStrictEqual(ExactJson.roundedIn(parsed), ["/a~1b/1", "/near", "/long"])
  })

  it("writes numbers even if the program has given bigints a toJSON", () => {
    Object.assign(BigInt.prototype, { toJSON: () => "text" })
    try {
      assert.strictEqual(ExactJson.stringify([id]), `[${id}]`)
    } finally {
      Reflect.deleteProperty(BigInt.prototype, "toJSON")
    }
  })
})
