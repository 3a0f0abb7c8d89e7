/**
 * `npm run demo:replan`: which write lands last, once with promises and once in a session.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { type Ended, runDemo } from "./runDemo.ts"

interface Fact {
  readonly planner: string
  readonly ledger: ReadonlyArray<{ readonly plan: string; readonly kind: string; readonly what: string }>
  readonly said: Record<string, string>
  readonly late: ReadonlyArray<string>
  readonly inTheEnd: string
}

const happened = ({ ledger }: Fact) => ledger.map(({ plan, what }) => `${plan}: ${what}`)

describe("the replan demo", () => {
  let json: Ended
  let text: Ended
  let facts: ReadonlyArray<Fact>
  beforeAll(async () => {
    json = await runDemo("replan", "--json")
    text = await runDemo("replan")
    facts = JSON.parse(json.stdout) as ReadonlyArray<Fact>
  })

  it("shows that the old write lands after the new one if the planner uses an AbortController and promises", () => {
    const theirs = facts[0]!
    assert.deepStrictEqual(happened(theirs), [
      "old: the rate arrives: it is 120, not 100",
      "new: price list: 120",
      "old: message: 100",
      "old: price list: 100"
    ])
    assert.deepStrictEqual(theirs.late, ["message: 100", "price list: 100"])
    assert.strictEqual(theirs.inTheEnd, "100")
  })

  it("shows that a session refuses the old write at the gate, and that calls without a gate end before the new plan starts", () => {
    const ours = facts[1]!
    assert.deepStrictEqual(happened(ours), [
      "old: the rate arrives: it is 120, not 100",
      "old: message: 100",
      "old: commit refused: price list: 100",
      "new: price list: 120"
    ])
    assert.deepStrictEqual(ours.late, [])
    assert.strictEqual(ours.inTheEnd, "120")
    assert.deepStrictEqual(ours.said, {
      "/rate": "Succeeded",
      "/publish": "Cancelled, told to stop: the price is 120",
      "/tell": "Succeeded, told to stop: the price is 120"
    })
    assert.strictEqual(json.code, 0)
  })

  it("prints plain text if colours are not wanted", () => {
    assert.strictEqual(text.code, 0)
    for (const line of text.stdout.split("\n")) {
      assert.notMatch(line, /\p{Cc}/u)
      assert.isAtMost(line.length, 120)
      assert.strictEqual(line, line.trimEnd())
    }
    assert.match(text.stdout, /^ {2}\d\.\d s {2}old {3}price list: 100 +after the new one$/m)
    assert.match(text.stdout, /^ {2}\d\.\d s {2}old {3}commit refused: price list: 100$/m)
    assert.match(text.stdout, /^ {2}in the end the price list says 120$/m)
  })
})
