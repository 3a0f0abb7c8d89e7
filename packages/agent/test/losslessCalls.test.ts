/**
 * A call means what the model meant: a tool is strict only if every valid call can be written, and reads back unchanged.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as StrictSchema from "@toolscope/core/internal/shared/strictSchema"
import { Ajv2020 } from "ajv/dist/2020.js"
import { Effect, Layer, Random, Schema, Stream } from "effect"
import { Tool as AiTool, LanguageModel } from "effect/ai"
import * as z from "zod"

type Json = { readonly [key: string]: any }

const toolOf = (parameters: any, name = "tool", handler = (_: any) => Effect.void): Tool.Any =>
  Tool.make(name, { parameters, contract: Contract.idempotent, handler })

const toolOfJson = (schema: Json): Tool.Any => {
  const jsonSchema = { input: () => schema, output: () => schema }
  return toolOf({ "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }), jsonSchema } })
}

/** A schema, and a source of its values: each as the model means it, and as it has to write it in strict mode. */
interface Sample {
  readonly schema: Json
  readonly draw: () => readonly [meant: unknown, written: unknown]
  /** The annotations in the schema. */
  readonly texts: ReadonlyArray<string>
}

const makeSampler = (random: () => number) => {
  const $defs: Record<string, Json> = {}
  const pick = <A>(...choices: ReadonlyArray<A>): A => choices[Math.floor(random() * choices.length)]!
  const leaf = (schema: Json, ...values: ReadonlyArray<unknown>): Sample => ({
    schema,
    draw: (value = pick(...values)) => [value, value],
    texts: []
  })
  const object = (depth: number): Sample => {
    const fields = ["a", "b", "c"]
      .filter(() => random() < 0.6)
      .map((key) => ({ key, isRequired: random() < 0.6, ...annotated(depth - 1) }))
    const isOpen = random() < 0.05
    return {
      schema: {
        type: "object",
        properties: Object.fromEntries(fields.map(({ key, schema }) => [key, schema])),
        required: fields.filter(({ isRequired }) => isRequired).map(({ key }) => key),
        additionalProperties: isOpen
      },
      draw: () => {
        const [meant, written]: Array<Record<string, unknown>> = isOpen ? [{ other: 1 }, { other: 1 }] : [{}, {}]
        for (const { draw, isRequired, key } of fields)
          if (isRequired || random() < 0.5) [meant![key], written![key]] = draw()
          else written![key] = null
        return [meant, written]
      },
      texts: fields.flatMap(({ texts }) => texts)
    }
  }
  const union = (...members: ReadonlyArray<Sample>): Sample => ({
    schema: { anyOf: members.map(({ schema }) => schema) },
    draw: () => pick(...members).draw(),
    texts: members.flatMap(({ texts }) => texts)
  })
  const list = ({ draw, schema, texts }: Sample): Sample => ({
    schema: { type: "array", items: schema },
    draw: ([meant, written] = draw()) => [[meant], [written]],
    texts
  })
  const named = (sample: Sample): Sample => {
    const name = `d${Object.keys($defs).length}`
    $defs[name] = sample.schema
    return { ...sample, schema: { $ref: `#/$defs/${name}` } }
  }
  const plain = (depth: number): Sample => {
    const tag = pick("x", "y")
    if (depth <= 0 || random() < 0.3)
      return random() < 0.15
        ? pick(leaf({ type: ["string", "null"] }, "s", null), leaf({ type: "string", nullable: true }, "s", null))
        : pick(leaf({ type: "integer" }, 1), leaf({ const: tag }, tag), leaf({ enum: ["x", "y"] }, "x", "y"))
    return pick(
      () => object(depth),
      () => union(object(depth), object(depth)),
      () => union(plain(depth - 1), plain(depth - 1)),
      () => list(plain(depth - 1)),
      () => named(plain(depth - 1))
    )()
  }
  const annotated = (depth: number): Sample => {
    const sample = plain(depth)
    const [keyword, text] = [pick("description", "title", "default", "examples"), `text ${random()}`]
    const schema = { ...sample.schema, [keyword]: keyword === "examples" ? [text] : text }
    return { ...sample, schema, texts: [...sample.texts, text] }
  }
  return { $defs, root: object(3) }
}

it.effect("a strict tool can write every valid call, reads it back unchanged, and keeps every annotation", () =>
  Effect.gen(function* () {
    const generator = yield* Random.Random
    const ajv = new Ajv2020({ strict: false, validateSchema: false, code: { optimize: false } })
    const counts = { strict: 0, loose: 0 }
    for (let i = 0; i < 400; i++) {
      const { $defs, root } = makeSampler(() => generator.nextDoubleUnsafe())
      const schemas = StrictSchema.make([toolOfJson({ ...root.schema, $defs })])
      const declared = schemas.parameters("tool")
      counts[declared === undefined ? "loose" : "strict"]++
      const validate = declared && ajv.compile(declared)
      const declaredText = JSON.stringify(declared)
      if (declared !== undefined) for (const text of root.texts) assert.include(declaredText, text)
      for (let j = 0; j < 12; j++) {
        const [meant, written] = root.draw()
        assert.isTrue(validate?.(written) ?? true, declaredText)
        assert.deepStrictEqual(schemas.readParameters("tool", declared === undefined ? meant : written), meant)
      }
    }
    assert.isAbove(Math.min(counts.strict, counts.loose), 100)
  }).pipe(Random.withSeed("lossless"))
)

/** The tools as a provider gets them. */
const declare = Effect.fnUntraced(function* (tools: ReadonlyArray<Tool.Any>) {
  let offered: ReadonlyArray<AiTool.Any> = []
  const model = LanguageModel.make({
    generateText: () => Effect.die("unused"),
    streamText: (request) => ((offered = request.tools), Stream.empty)
  })
  const run = Agent.run({ prompt: "Hi", tools, model: { retries: 0 } })
  yield* Effect.provide(run, Layer.effect(LanguageModel.LanguageModel, model))
  return offered.map((tool) => ({ isStrict: AiTool.getStrictMode(tool), schema: (tool as Json)["jsonSchema"] }))
})

const received = Effect.fnUntraced(function* (parameters: unknown, call: object, options: object = {}) {
  const all: Array<unknown> = []
  const tools = [toolOf(parameters, "tool", (params) => Effect.sync(() => void all.push(params)))]
  yield* Effect.provide(Agent.run({ prompt: "Hi", tools, ...options }), ScriptedModel.layer([[call as never], "Done."]))
  return all
})

const Text = Schema.String
const clearable = Schema.optionalKey(Schema.NullOr(Text))

describe("a tool", () => {
  const tagged = (tag: string, name: Schema.Top) => Schema.Struct({ tag: Schema.Literal(tag), name })
  it.effect.each([
    ["an optional, nullable key", Schema.Struct({ a: clearable }), false],
    ["the same under Schema.optional", Schema.Struct({ a: Schema.optional(Schema.NullOr(Text)) }), false],
    ["an open object", z.object({ a: z.looseObject({ b: z.string() }) }), false],
    [
      "an ambiguous union",
      Schema.Struct({ a: Schema.Union([tagged("x", Text), tagged("x", Schema.optionalKey(Text))]) }),
      false
    ],
    [
      "a tagged union",
      Schema.Struct({ a: Schema.Union([tagged("x", Text), tagged("y", Schema.optionalKey(Text))]) }),
      true
    ],
    ["a required, nullable key", Schema.Struct({ a: Schema.NullOr(Text) }), true],
    ["Schema.optional", Schema.Struct({ a: Schema.optional(Schema.Number), b: Schema.optional(Schema.Date) }), true],
    ["an object of zod", z.object({ a: z.string().optional() }), true]
  ] as const)("with %s is strict or loose, also in a toolkit", ([, parameters, isStrict]) =>
    Effect.map(declare([toolOf(parameters)]), ([tool]) => {
      assert.strictEqual(tool!.isStrict, isStrict)
      const { tools } = AiTools.toToolkit([toolOf(parameters)]).toolkit as Json
      assert.strictEqual(AiTool.getStrictMode(tools["tool"]) ?? true, isStrict)
    })
  )

  it.effect("beyond the limits of providers gets its own schema", () =>
    Effect.gen(function* () {
      const parameters = Schema.Struct({ id: Text, note: Schema.optional(Text.annotate({ description: "Why" })) })
      const tools = yield* declare(Array.from({ length: 17 }, (_, i) => toolOf(parameters, `tool${i}`)))
      expect(tools[15]).toMatchObject({ isStrict: true, schema: { required: ["id", "note"] } })
      expect(tools[16]).toMatchObject({ isStrict: false, schema: { required: ["id"] } })
      assert.deepStrictEqual(tools[16]!.schema["properties"].note, { type: "string", description: "Why" })
    })
  )
})

describe("a null for a key of Schema.optional", () => {
  class Address extends Schema.Class<Address>("Address")({ city: Text, zip: Schema.optional(Schema.Int) }) {}
  const fields = { email: Schema.optional(Text), homes: Schema.Array(Address) }
  const params = { email: null, homes: [{ city: "Lille", zip: null }] }
  const call = { call: "tool", params }

  it.effect.each([
    ["a strict tool", fields, call, {}],
    ["a loose tool", { ...fields, assignee: clearable }, call, {}],
    ["an agent without strict mode", fields, call, { strict: false }],
    ["a plan", fields, { call: "fanout", params: { plan: call } }, { declares: { plans: true } }]
  ] as const)("leaves the key out in %s", ([, struct, written, options]) =>
    Effect.map(received(Schema.Struct(struct), written, options), (all) =>
      expect(all).toStrictEqual([{ homes: [new Address({ city: "Lille" })] }])
    )
  )

  const Home = Schema.Struct({ zip: Schema.optional(Schema.Int), note: clearable })
  const [written, meant] = [{ zip: null, note: null }, { note: null }]
  it.effect.each([
    ["a record", Schema.Record(Text, Home), { a: written }, { a: meant }],
    [
      "a record with patterned keys",
      Schema.Record(Schema.TemplateLiteral(["a", Text]), Home),
      { a: written },
      { a: meant }
    ],
    ["a tuple", Schema.Tuple([Schema.Null, Home]), [null, written], [null, meant]],
    [
      "a tuple with a rest",
      Schema.TupleWithRest(Schema.Tuple([Schema.Struct({ zip: Schema.Null })]), [Home]),
      [{ zip: null }, written],
      [{ zip: null }, meant]
    ]
  ] as const)("leaves the key out in %s", ([, homes, given, expected]) =>
    Effect.map(received(Schema.Struct({ homes }), { call: "tool", params: { homes: given } }), (all) =>
      expect(all).toStrictEqual([{ homes: expected }])
    )
  )

  it.effect("stays if the key is nullable too", () =>
    Effect.gen(function* () {
      const parameters = Schema.Struct({
        a: Schema.optional(Schema.NullOr(Text)),
        b: Schema.optional(Schema.Json),
        c: fields.email
      })
      const all = yield* received(parameters, { call: "tool", params: { a: null, b: null, c: null } })
      expect(all).toStrictEqual([{ a: null, b: null }])
    })
  )
})
