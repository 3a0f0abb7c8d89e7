import { assert, it } from "@effect/vitest"
import { type Body, computeBill, type Exchange } from "../bill/price.ts"

const countCharacters = (text: string): number => text.length

/** A request has 360 tokens before its first text, and 10 around each. */
const exchangeOf = (texts: ReadonlyArray<string>, fields: Partial<Body> = { cache_control: {} }): Exchange => ({
  body: { tools: [], messages: texts.map((text) => ({ content: [{ text }] })), ...fields },
  response: []
})
const priceOf = (...exchanges: ReadonlyArray<Exchange>): number => computeBill(exchanges, countCharacters).price

const first = "a".repeat(1_630)
const second = "b".repeat(990)

it("a marked request writes its new tokens, and reads those of the request before", () => {
  assert.strictEqual(priceOf(exchangeOf([first]), exchangeOf([first, second])), 2_500 + 200 + 1_250)
})

it("a rewritten history is written again", () => {
  assert.strictEqual(priceOf(exchangeOf([first]), exchangeOf([second, first])), 2_500 + 3_750)
})

it("an unmarked request and a short one pay in full", () => {
  assert.strictEqual(priceOf(exchangeOf([first], {}), exchangeOf([first, second], {})), 2_000 + 3_000)
  assert.strictEqual(priceOf(exchangeOf([""]), exchangeOf([""])), 2 * 370)
})

it("output costs five times as much as input", () => {
  assert.strictEqual(priceOf({ ...exchangeOf([""]), response: [{ text: second }] }), 370 + 5_000)
})
