/**
 * Long results, as a model reads them.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import * as Schema from "effect/Schema"

const texts = ["", "short", "line\n".repeat(900), "😀".repeat(2_500), '"\\\u0001'.repeat(1_500), "x".repeat(40_000)]
const Text = Schema.Literals(texts)
const Value = Schema.Union([
  Text,
  Schema.Array(Text),
  Schema.Array(Schema.Int),
  Schema.Record(Schema.Literals(["stdout", "stderr", "more"]), Schema.Union([Text, Schema.Int, Schema.Array(Text)])),
  Schema.Literals([2_000, 20_000]).pipe(Schema.Array)
])

const note =
  /\n\[Characters (\d+) to \d+ of \d+ are left out\. To read them: toolscope_read_more\(\{ "id": "(.*?)", "from": \1 \}\)\]\n/

/** Reads a text from the start, like a model that follows the notes. */
const readAll = (start: string, text: string, most: number): string => {
  let [all, part] = ["", start]
  for (let found = note.exec(part); found !== null; found = note.exec(part)) {
    all += part.slice(0, found.index)
    part = Excerpt.read(text, Number(found[1]), most, found[2]!)
    assert.isAtMost(part.length, Math.max(most, 200))
  }
  return all + part
}

describe("an excerpt", () => {
  it.prop(
    "is never longer than its limit, and leads to every character of the value",
    { value: Value, most: Schema.Literals([0, 500, 3_000, 20_000]) },
    ({ most, value }) => {
      const excerpt = Excerpt.make(value, most, "c1")
      const length = Excerpt.lengthOf(excerpt.value)
      assert.isAtMost(length, Math.max(most, 200))
      if (Excerpt.lengthOf(value) <= most) {
        assert.strictEqual(excerpt.value, value)
        return
      }
      const parts = new Map<string, string>()
      JSON.stringify(excerpt.value, (_, inner: unknown) => {
        const id = typeof inner === "string" ? note.exec(inner)?.[2] : undefined
        if (id !== undefined) parts.set(id, inner as string)
        return inner
      })
      assert.deepStrictEqual([...parts.keys()], Object.keys(excerpt.texts))
      for (const [id, text] of Object.entries(excerpt.texts))
        assert.isTrue(readAll(parts.get(id)!, text, 2_000) === text)
      const whole = JSON.stringify(excerpt.value, (_, inner: unknown) => {
        const id = typeof inner === "string" ? note.exec(inner)?.[2] : undefined
        return id === undefined ? inner : excerpt.texts[id]
      })
      const isOneText = typeof excerpt.value === "string" && typeof value !== "string"
      assert.isTrue((isOneText ? (JSON.parse(whole) as string) : whole) === JSON.stringify(value))
    }
  )

  it("keeps the fields around a long text", () => {
    const { value } = Excerpt.make({ code: 1, stdout: "x".repeat(90_000), stderr: "not found" }, 10_000, "c1")
    assert.deepInclude(value, { code: 1, stderr: "not found" })
  })
})
