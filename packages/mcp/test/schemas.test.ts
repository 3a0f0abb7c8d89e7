/**
 * The schemas that servers generate are usable, and none of them can stall or crash our process.
 */
import { assert, it } from "@effect/vitest"
import { fromJsonSchema, isPortable } from "../src/internal/catalog/jsonSchema.ts"

const accepts = (schema: object, value: unknown) => "value" in fromJsonSchema(schema, "")["~standard"].validate(value)
const $id = "https://example.com/tool"
const named = (type: string) => ({ $id, $defs: { a: { type } }, items: { $ref: `${$id}#/$defs/a` } })

it.each([
  ["refers to its root", { type: "array", items: { $ref: "#" } }, [[]], [1]],
  ["refers to its own id", named("string"), ["a"], [1]],
  ["has the id of another schema", named("number"), [1], ["a"]],
  ["has a fragment as its id", { $id: "#tool", type: "array", items: { $ref: "#" } }, [[]], [1]],
  ["has a subschema with an empty id", { items: { $id: "#", type: "string" } }, ["a"], [1]],
  ["counts in cents", { multipleOf: 0.01 }, 1_234_567.89, 19.995],
  ["counts in days", { multipleOf: 86_400 }, 172_800, 86_401],
  ["refers to itself by a relative id", { ...named("string"), items: { $ref: "tool#/$defs/a" } }, ["a"], [1]],
  ["has an id that is no valid URN", { $id: "urn:tool", type: "string" }, "a", 1],
  ["excludes its minimum as draft 4 does", { minimum: 0, exclusiveMinimum: true }, 1, 0],
  ["includes its maximum as draft 4 does", { maximum: 1, exclusiveMaximum: false }, 1, 2],
  ["is nullable without a type, as in OpenAPI", { nullable: true, allOf: [{ type: "string" }] }, null, 1],
  ["is recursive, as TypeBox writes it", { $id: "T0", type: "array", items: { $ref: "T0" } }, [[]], [1]],
  ["uses a draft's URL as its id", { $id: "https://json-schema.org/draft/2020-12/schema", type: "string" }, "a", 1],
  ["has a draft 4 id", { id: "tool", properties: { id: { id: "#id", type: "string" } } }, { id: "a" }, { id: 1 }],
  [
    "refers to its own draft 4 id",
    { id: "urn:jsonschema:Node", type: "array", items: { $ref: "urn:jsonschema:Node" } },
    [[]],
    [1]
  ],
  ["repeats a draft 4 id", { items: [{ id: "a", type: "string" }, { id: "a" }] }, ["a"], [1]],
  ["needs a repair and refers to its own id", { ...named("string"), minimum: 0, exclusiveMinimum: true }, ["a"], [1]],
  [
    "needs a repair and has data that looks like keywords",
    { id: "t", enum: [{ id: "a", nullable: true }] },
    { id: "a", nullable: true },
    {}
  ],
  [
    "has a property named like a keyword",
    { properties: { enum: { id: "e", type: "string" } } },
    { enum: "a" },
    { enum: 1 }
  ],
  ["has an asynchronous part", { items: { $async: true, type: "string" } }, ["a"], [1]],
  ["counts in microseconds", { multipleOf: 1_000 }, 1_790_000_000_000_000, 1_790_000_000_000_001],
  ["calls itself asynchronous", { $async: true, required: ["n"] }, { n: 1 }, {}]
])("a schema that %s tells valid from invalid values", (_, schema, valid, invalid) => {
  assert.deepStrictEqual([accepts(schema, valid), accepts(schema, invalid)], [true, false])
})

it("the ids inside one schema do not affect another", () => {
  accepts({ properties: { name: { $id: "#/$defs/to", type: "string" } } }, {})
  const other = {
    $defs: { to: { type: "number" } },
    properties: { name: { type: "string" }, to: { $ref: "#/$defs/to" } }
  }
  assert.deepStrictEqual([accepts(other, { to: 1 }), accepts(other, { to: "a" })], [true, false])
})

it("a schema that needs our repairs is not passed on to hosts", () => {
  for (const schema of [{ minimum: 0, exclusiveMinimum: true }, { $async: true }, { $id: "urn:tool" }, { id: "tool" }])
    assert.isFalse(isPortable(schema))
  assert.isTrue(isPortable({ items: { $ref: "#" } }))
})
