import { assert, it } from "@effect/vitest"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { truncateQuote } from "../../src/internal/turn/truncateQuote.ts"

const measureHeapMB = (): number => {
  setFlagsFromString("--expose-gc")
  runInNewContext("gc")()
  return process.memoryUsage().heapUsed / 1e6
}

it("the quote that a memo keeps does not keep its whole result alive", () => {
  const before = measureHeapMB()
  const quotes = Array.from({ length: 40 }, (_, i) => truncateQuote(JSON.stringify(`${i}`.padEnd(2e6, "r"))))
  assert.isBelow(measureHeapMB() - before, 20)
  assert.lengthOf(quotes[0]!, 2_001)
})
