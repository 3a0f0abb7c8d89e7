import type { Question } from "@toolscope/core"
import * as Schema from "effect/Schema"
import { assert, describe, it } from "vitest"
import { hint } from "../src/internal/terminal/answer.ts"

const described = (schema: unknown) => hint({ kind: "question", schema } as Question.Question)
const jsonOf = (schema: Schema.Top) => Schema.toJsonSchemaDocument(schema).schema

describe("the description of an answer", () => {
  it("names the fields of an object", () => {
    const address = Schema.Struct({ street: Schema.String, zip: Schema.Int, note: Schema.optionalKey(Schema.String) })
    assert.strictEqual(described(jsonOf(address)), "a JSON object with street, zip, note (optional)")
    assert.strictEqual(described({ type: "object" }), "an object, as JSON")
  })

  it("gives the range of a number, but not the limits of its type", () => {
    const stars = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 5 }))
    assert.strictEqual(described(jsonOf(stars)), "a whole number from 1 to 5")
    assert.strictEqual(described({ type: "number", minimum: 0 }), "a number of at least 0")
    assert.strictEqual(described(jsonOf(Schema.Int)), "a whole number")
  })

  it("names the format of a text", () => {
    assert.strictEqual(described({ type: "string", format: "email" }), "text (email)")
  })
})
