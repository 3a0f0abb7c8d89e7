/**
 * A model reads every description that the user has written, also of a value that has another form in JSON.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as StrictSchema from "@toolscope/core/internal/shared/strictSchema"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { Effect, Schema as S } from "effect"

const description = "in cents"
const Cents = S.Number.annotate({ description })
class Price extends S.Class<Price>("Price")({ amount: S.Int }, { description }) {}
class Line extends S.Class<Line>("Line")({ amount: Cents }) {}
const treeOf = (amount: S.Top) => {
  const Tree: S.Top = S.Struct({ amount, parts: S.Array(S.suspend(() => Tree)) }).annotate({ identifier: "Tree" })
  return Tree
}

const schemaOf = (field: S.Top, strict = false) => {
  const parameters = S.Struct({ field: field as S.Codec<unknown> })
  const tool = Tool.make("pay", { parameters, contract: Contract.readOnly, handler: () => Effect.void })
  return strict ? StrictSchema.make([tool]).parameters("pay") : parametersJsonSchemaOf(tool)
}

const withoutTexts = (json: unknown) =>
  JSON.parse(JSON.stringify(json, (key, value) => (key === "description" ? undefined : value)))

it.each<readonly [string, S.Top]>([
  ["a number", Cents],
  ["a number that is checked afterwards", Cents.check(S.isGreaterThan(0))],
  ["a checked number", S.Number.check(S.isGreaterThan(0)).annotate({ description })],
  ["an optional number", S.optional(Cents)],
  ["an optional key", S.optionalKey(Cents)],
  ["a nullable number", S.NullOr(Cents)],
  ["the items of a list", S.Array(Cents)],
  ["an Option", S.Option(Cents)],
  ["a date", S.Date.annotate({ description })],
  ["the key of a date", S.DateFromString.annotateKey({ description })],
  ["a bigint", S.BigInt.annotate({ description })],
  ["a class", Price],
  ["the field of a class", Line],
  ["a recursive struct", treeOf(Cents)],
  ["a text", S.String.annotate({ description })]
])("%s has its description once, also in strict mode", (_, field) => {
  for (const strict of [false, true]) assert.lengthOf(JSON.stringify(schemaOf(field, strict)).split(description), 2)
})

it.each<readonly [string, (amount: S.Top) => S.Top]>([
  ["a tuple", (amount) => S.Tuple([S.String, amount]).check(S.isMinLength(2))],
  ["a record", (amount) => S.Record(S.String, amount)],
  ["optional keys", (amount) => S.Struct({ a: S.optionalKey(amount), b: amount })],
  ["a nullable number", (amount) => S.Struct({ a: S.optional(amount), b: S.NullOr(amount) })],
  ["a recursive struct", treeOf],
  [
    "a class that is used twice",
    (amount) => {
      class Item extends S.Class<Item>("Item")({ amount }) {}
      return S.Struct({ a: Item, b: S.optionalKey(Item), c: S.Array(Item) })
    }
  ]
])("a description changes nothing else in %s", (_, around) => {
  assert.include(JSON.stringify(schemaOf(around(Cents))), description)
  assert.deepStrictEqual(withoutTexts(schemaOf(around(Cents))), schemaOf(around(S.Number)))
})
