import { assert, it } from "@effect/vitest"
import { exactInput } from "@toolscope/adapter/internal/shared/portable"

const id = "4100200300400500601"
const round = "1000000000000000000"
const [text, number] = [{ type: "string" }, { type: "integer" }]
const mayBeRounded = /^the number at \/n .* may have changed. Write it as a string/
const cannotHold = /^the tool wants a JavaScript number at \/n, which cannot hold/

const read = (schema: unknown, literal: string, isKept: boolean) => {
  const written = `{ "n": ${literal} }`
  const { input, refusal } = exactInput(JSON.parse(written), {
    schema: () => ({
      type: "object",
      properties: { n: schema },
      $defs: { number, "Page<a/b>": number, loop: { $ref: "#/$defs/loop" } }
    }),
    text: () => (isKept ? written : undefined)
  })
  return refusal ?? input.n
}

it.each<[schema: unknown, literal: string, withText: unknown, withoutText: unknown]>([
  [text, id, id, mayBeRounded],
  [text, `"${id}"`, id, id],
  [text, round, round, mayBeRounded],
  [number, id, cannotHold, mayBeRounded],
  [number, `"${id}"`, cannotHold, cannotHold],
  [number, round, 1e18, mayBeRounded],
  [number, `"-${round}"`, -1e18, -1e18],
  [number, "9007199254740991", 2 ** 53 - 1, 2 ** 53 - 1],
  [number, "1.5e17", 1.5e17, mayBeRounded],
  [number, "6.02214076e23", 6.02214076e23, 6.02214076e23],
  [{ $ref: "#/$defs/Page%3Ca~1b%3E" }, id, cannotHold, mayBeRounded],
  [{ $ref: "#/$defs/Page<a~1b>" }, id, cannotHold, mayBeRounded],
  [{}, id, id, mayBeRounded],
  [{}, round, 1e18, mayBeRounded],
  [{}, `"${round}"`, round, round],
  [{ type: "NUMBER" }, `"${round}"`, 1e18, 1e18],
  [{ type: "integer", format: "int64" }, `"${id}"`, id, id],
  [{ type: ["integer", "string"] }, id, id, mayBeRounded],
  [{ anyOf: [number, { type: "null" }] }, `"${id}"`, cannotHold, cannotHold],
  [{ allOf: [{ $ref: "#/$defs/number" }, { minimum: 0 }] }, `"${round}"`, 1e18, 1e18],
  [{ $ref: "#/$defs/loop" }, `"${id}"`, id, id],
  [{ oneOf: [text, { type: "array", items: number }] }, `["${round}"]`, [1e18], [1e18]],
  [{ prefixItems: [text], items: number }, `["${round}", "${round}"]`, [round, 1e18], [round, 1e18]],
  [{ additionalProperties: number }, `{ "constructor": "${round}" }`, { constructor: 1e18 }, { constructor: 1e18 }]
])("changes no digit for the schema %j and the input %s", (schema, literal, ...expected) => {
  for (const [i, wanted] of expected.entries()) {
    const got = read(schema, literal, i === 0)
    if (wanted instanceof RegExp) assert.match(got, wanted)
    else assert.deepStrictEqual(got, wanted)
  }
})

it("returns other input itself, and asks for no schema", () => {
  const input = { n: 1, list: ["a", 2.5] }
  let asked = 0
  assert.strictEqual(exactInput(input, { schema: () => asked++ }).input, input)
  assert.strictEqual(asked, 0)
})

it("does not put back what the model wrote after an edit", () => {
  const { refusal } = exactInput({ n: 2e18 }, { schema: () => ({}), text: () => `{ "n": ${id} }` })
  assert.match(refusal!, mayBeRounded)
})

it("passes text on if the tool has no JSON Schema", () => {
  assert.deepStrictEqual(exactInput({ n: id }, { schema: () => assert.fail("none") }), { input: { n: id } })
})
