import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import { fieldsOf, filled } from "../src/internal/console/form.ts"

const readAmount = (typed: string): unknown => {
  const schema = { type: "object", properties: { euros: { type: "number" } } }
  const planned = { euros: 7.125 }
  const read = filled(fieldsOf(schema, schema, planned), planned, { f0: typed })
  return Result.isSuccess(read) ? Object(read.success).euros : read.failure.message
}

it("a decimal field asks whether a point before three digits separates thousands", () => {
  assert.strictEqual(readAmount("1.000"), "euros is ambiguous: write 1000, or 1.0000 if the point begins the decimals.")
  assert.match(String(readAmount(" -250.125 ")), /write -250125, or -250.1250/)
})

it("a decimal field reads every other number, and keeps its planned one", () =>
  assert.deepStrictEqual(
    ["1000", "1.50", "1.1250", "0.125", "1000.125", "7.125"].map(readAmount),
    [1000, 1.5, 1.125, 0.125, 1000.125, 7.125]
  ))
