import { assert, it } from "vitest"
import { estimateHeapBytes } from "../src/internal/data/heapLimits.ts"
import { JsonMeter } from "../src/internal/data/json/jsonMeter.ts"

const measureByteByByte = (text: string, maxValues = Infinity): JsonMeter =>
  Buffer.from(text).reduce((meter, byte) => meter.add(Uint8Array.of(byte)), new JsonMeter(maxValues))

it("counts no bracket or comma inside a string", () => {
  const text = JSON.stringify([[{ 'a"[[[,,,': "\\" }], "{{{,,,"])
  assert.strictEqual(measureByteByByte(text).depth, 3)
  assert.isFalse(measureByteByByte(text, 4).hasTooManyValues)
  assert.isTrue(measureByteByByte(text, 3).hasTooManyValues)
})

it("counts two bytes for each character of a text or string that has one beyond Latin-1", () => {
  const long = "x".repeat(1_000)
  const copiesIn = (text: string): number => Math.round(measureByteByByte(text).heapBytes / 1_000)
  assert.strictEqual(copiesIn(`["é","${long}"]`), 2)
  assert.strictEqual(copiesIn(`["Ж","${long}"]`), 3)
  assert.strictEqual(copiesIn(`["\\u0416${long}"]`), 3)
  assert.strictEqual(copiesIn(`["Ж${long}"]`), 4)
})

it("estimates a value that contains itself, and binary data as base64", () => {
  const value: Record<string, unknown> = { data: new Uint8Array(3_000) }
  value["self"] = value
  assert.closeTo(estimateHeapBytes(value, Infinity), 4_000, 200)
  assert.closeTo(estimateHeapBytes([value, "Ж"], Infinity), 8_000, 300)
})
