/**
 * Answers on the command line, checked against the JSON Schema of their question.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Question } from "@toolscope/core"
import * as Schema from "effect/Schema"
import { readAnswers } from "../src/internal/sessions/answers.ts"

const faultsOf = (schema: object, text: string) =>
  readAnswers([{ id: "q", kind: "question", state: "open", schema } as Question.Question], {
    answer: [`q=${text}`],
    deny: []
  }).faults.map(({ _tag, message }) => `${_tag}: ${message}`)

const jsonSchemaOf = (schema: Schema.Top) => {
  const { definitions, schema: root } = Schema.toJsonSchemaDocument(Schema.toCodecJson(schema))
  return { ...root, $defs: definitions }
}

const Guest = Schema.Struct({
  name: Schema.String,
  age: Schema.Int.check(Schema.isGreaterThanOrEqualTo(18))
}).annotate({ identifier: "Guest" })

describe("an answer on the command line", () => {
  it("is refused with every mistake that the schema finds", () => {
    assert.deepStrictEqual(faultsOf(jsonSchemaOf(Guest), '{"age":7}'), [
      "MalformedAnswer: --answer q: name: Missing key; age: Expected a value greater than or equal to 18"
    ])
  })

  it("is refused without being shown, because it may be secret", () => {
    for (const schema of [{ type: "string", minLength: 9 }, { type: "number" }, { enum: ["a", "b"] }]) {
      const [fault] = faultsOf(schema, '"hunter2"')
      assert.include(fault, "MalformedAnswer")
      assert.notInclude(fault, "hunter2")
    }
  })

  it("is passed on to the tool if the JSON Schema cannot rule it out", () => {
    const text = (pattern: string) => ({ type: "string", pattern })
    for (const [schema, answer] of [
      [jsonSchemaOf(Guest), '{"name":"Ada","age":36,"extra":1}'],
      [jsonSchemaOf(Schema.Number), "NaN"],
      [jsonSchemaOf(Schema.String.check(Schema.isMinLength(4))), "🎉🎉"],
      [jsonSchemaOf(Schema.Finite.check(Schema.isMultipleOf(0.01))), "19.99"],
      [text("^ada$"), "ADA"],
      [{ oneOf: [text("^a"), text("^b")] }, "ada"],
      [{ type: "object", patternProperties: { "^a": { type: "number" } } }, '{"b":"text"}'],
      [{ $ref: "https://example.org/guest" }, "1"],
      [{}, "anything"]
    ] as const)
      assert.deepStrictEqual(faultsOf(schema, answer), [], answer)
  })
})
