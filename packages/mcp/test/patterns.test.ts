/**
 * A server's pattern refuses only what neither JavaScript nor Python accepts.
 */
import { assert, it } from "@effect/vitest"
import { fromJsonSchema, isPortable, isUsable } from "../src/internal/catalog/jsonSchema.ts"

const accepts = (schema: object, value: unknown) => "value" in fromJsonSchema(schema, "")["~standard"].validate(value)
const { raw } = String

it.each([
  [raw`^\w+$`, "Zoë", "Zoë!"],
  [raw`^[\w ]+$`, "Zoë Ng", "Zoë, Ng"],
  [raw`^\d+$`, "٤٢", "4a"],
  [raw`\bçay\b`, "bir çay", "çaylar"],
  [raw`^\W$`, "é", "e"],
  ["(?i)^[a-z]{3}$", "EUR", "EURO"],
  ["(?s)^a.b$", "a\nb", "ab"],
  [raw`^(?P<year>\d{4})-\d\d$`, "2027-01", "27-01"],
  [raw`\A[a-z]+\Z`, "tea", "tea!"],
  [raw`^\pL+\z`, "Zoë", "Z0"],
  ["^a{,2}$", "aa", "aaa"],
  [raw`^[\w-.]+\@x$`, "a-b.c@x", "a b@x"],
  [raw`^\{[a-z]+}$`, "{a}", "{1}"],
  [raw`^\u{1F600}$`, "😀", "a"],
  [raw`^[\w[\]]+$`, "a[0]", "a;b"],
  ["^[a-z]+$", "tea", "Tea"]
])("the pattern %s takes %j, but not %j", (pattern, valid, invalid) => {
  assert.deepStrictEqual([accepts({ pattern }, valid), accepts({ pattern }, invalid)], [true, false])
})

it.each(["(?x) a b", "^a++$", "^[[:alpha:]]+$", "^[a-z[0-9]]+$", raw`^\p{Greek}+$`])(
  "leaves only %s to the server",
  (pattern) => {
    const schema = { properties: { name: { type: "string", pattern } }, required: ["name"] }
    assert.deepStrictEqual(
      [{ name: "?" }, { name: 1 }, {}].map((value) => accepts(schema, value)),
      [true, false, false]
    )
  }
)

it.each([
  [{ not: { pattern: raw`\w` } }, "é"],
  [{ oneOf: [{ pattern: raw`^\w+$` }, { pattern: "^é$" }] }, "é"],
  [{ oneOf: [{ pattern: "^a++$" }, { pattern: "^b++$" }] }, "a"],
  [{ patternProperties: { [raw`^\w+$`]: {} }, additionalProperties: false }, { größe: 1 }],
  [{ patternProperties: { "^a++$": { type: "string" } } }, { b: 1 }]
])("a match in one dialect does not refuse what the other accepts: %j", (schema, value) => {
  assert.isTrue(accepts(schema, value))
})

it("checks a result by a pattern of Python, which the gateway does not hand to its hosts", () => {
  assert.deepStrictEqual([isUsable({ pattern: "(?i)a" }), isPortable({ pattern: "(?i)a" })], [true, false])
})
