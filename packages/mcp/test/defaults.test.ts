/**
 * A required property that has a default may be absent, wherever the schema describes it.
 */
import { assert, it } from "@effect/vitest"
import { fromJsonSchema, withDefaults, withOptionalDefaults } from "../src/internal/catalog/jsonSchema.ts"

const page = { type: "object", properties: { format: { default: "png" } }, required: ["format"] }
const ref = { $ref: "#/$defs/page" }

it.each([
  ["a list", { items: page }, [{}, { format: "gif" }], [{ format: "png" }, { format: "gif" }]],
  ["a reference", ref, {}, { format: "png" }],
  ["a reference that may be null", { anyOf: [ref, { type: "null" }] }, {}, { format: "png" }],
  ["alternatives that exclude each other", { oneOf: [ref, { required: ["url"] }] }, { url: "a" }, { url: "a" }]
])("parameters with a default in %s are accepted, and valid for the server", (_, property, given, sent) => {
  const schema = { $defs: { page }, properties: { a: property } }
  const { validate } = fromJsonSchema(withOptionalDefaults(schema), "")["~standard"]
  assert.deepStrictEqual(validate({ a: given }), { value: { a: given } })
  assert.deepStrictEqual(withDefaults(schema, { a: given }), { a: sent })
})
