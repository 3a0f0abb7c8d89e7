/**
 * `npm run demo:cancel`: the effects that landed after the return, and whether the runner had warned of them.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { type Ended, runDemo } from "./runDemo.ts"

interface Fact {
  readonly runner: string
  readonly returned: number
  readonly said: Record<string, string>
  readonly ledger: ReadonlyArray<{ readonly tool: string; readonly kind: string; readonly what: string }>
  readonly late: ReadonlyArray<string>
  readonly unannounced: ReadonlyArray<string>
  readonly unaccounted: ReadonlyArray<string>
}

const happened = ({ ledger }: Fact, tool: string) =>
  ledger.filter((entry) => entry.tool === tool).map(({ what }) => what)

describe("the cancellation demo", () => {
  let json: Ended
  let text: Ended
  let facts: ReadonlyArray<Fact>
  beforeAll(async () => {
    json = await runDemo("cancel", "--json")
    text = await runDemo("cancel")
    facts = JSON.parse(json.stdout) as ReadonlyArray<Fact>
  })

  it("shows effects that happen after Promise.all and Effect.all have returned without mentioning them", () => {
    for (const fact of facts.slice(0, 2)) {
      assert.deepStrictEqual(fact.late, ["order placed", "order placed", "e-mail sent"])
      assert.deepStrictEqual(fact.unannounced, fact.late)
      assert.deepStrictEqual([...fact.unaccounted].sort(), [
        "card charged",
        "e-mail sent",
        "order placed",
        "order placed",
        "room booked"
      ])
      assert.deepStrictEqual(Object.keys(fact.said), ["pay"])
    }
  })

  it("shows that Toolscope reports what became of every call: gate, undo, and calls that were left behind", () => {
    const ours = facts[2]!
    assert.deepStrictEqual(
      facts.map(({ runner }) => runner),
      ["Promise.all", "Effect.all", "Toolscope"]
    )
    assert.deepStrictEqual(ours.said, {
      mail: "Unknown, left behind",
      pay: "Failed: rejected: Error: connection reset, effect committed",
      search: "Cancelled, left behind",
      order: "Failed: no answer within 400 ms, left behind",
      book: "Cancelled, effect compensated"
    })
    assert.deepStrictEqual(happened(ours, "order"), ["commit refused"])
    assert.deepStrictEqual(happened(ours, "book"), ["room booked", "room freed"])
    assert.deepStrictEqual(ours.late, ["e-mail sent"])
    assert.deepStrictEqual([ours.unannounced, ours.unaccounted], [[], []])
    assert.strictEqual(json.code, 0)
  })

  it("prints plain text if colours are not wanted", () => {
    assert.strictEqual(text.code, 0)
    for (const line of text.stdout.split("\n")) {
      assert.notMatch(line, /\p{Cc}/u)
      assert.isAtMost(line.length, 120)
      assert.strictEqual(line, line.trimEnd())
    }
    assert.match(text.stdout, /^ {2}mail +Unknown, left behind +e-mail sent +at \d\.\d s, as reported$/m)
    assert.match(text.stdout, /^ {2}order +nothing +order placed twice +at \d\.\d s, \d\.\d s$/m)
    assert.match(text.stdout, /^ {2}book +Cancelled, effect compensated +room booked, room freed +-$/m)
    assert.match(text.stdout, /^Promise\.all +\d\.\d s +3 +3 +5$/m)
    assert.match(text.stdout, /^Toolscope +\d\.\d s +1 +0 +0$/m)
  })
})
