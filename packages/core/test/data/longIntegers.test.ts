/**
 * An integer that JavaScript cannot hold reaches a tool exactly, or not at all.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, PlanDocument, Question, Questions, Session, Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as z from "zod"

const id = 4100200300400500601n

/** Returns the parameters that the handler got, or the faults. */
const given = (parameters: any, params: string, rules: 1 | 2 = 2) => {
  let got: unknown
  const handler = (params: unknown) => Effect.sync(() => void (got = params))
  const tool = Tool.make("t", { parameters, contract: Contract.readOnly, handler })
  const document = ExactJson.parse(`{"toolscope":1,"plan":{"call":"t","params":${params}}}`)
  return PlanDocument.decode(document, [tool], { rules }).pipe(
    Effect.flatMap(({ plan }) => Fanout.run(plan)),
    Effect.map(() => got),
    Effect.catchTag("PlanError", ({ faults }) =>
      Effect.succeed(faults.map((f) => `${f.pointer} ${f.message}`).join("\n"))
    )
  ) as Effect.Effect<any>
}

const struct = (schema: Schema.Top) => Schema.Struct({ id: schema })
class Row extends Schema.Class<Row>("Row")({ id: Schema.NumberFromString }) {}

describe("a long list of long integers", () => {
  const ids = `[${Array.from({ length: 10_001 }, () => id).join()}]`

  it.effect("is refused by its first items", () =>
    Effect.gen(function* () {
      let seen = 0
      const counted = z.custom((u) => (seen++, typeof u === "number"))
      assert.match(yield* given(z.array(counted), ids), /^\/plan\/params\/0 .*cannot hold/)
      assert.isBelow(seen, 100)
    })
  )

  it.effect("is accepted whole by a schema that would refuse a part of it", () =>
    Effect.map(given(z.array(z.string()).min(100), ids), (got) => assert.lengthOf(got, 10_001))
  )
})

describe("a long integer in a plan", () => {
  const exact: ReadonlyArray<readonly [string, unknown, unknown]> = [
    ["Schema.BigInt", struct(Schema.BigInt), id],
    ["Schema.String", struct(Schema.String), `${id}`],
    ["Schema.Json", struct(Schema.Json), `${id}`],
    ["a number or text", struct(Schema.Union([Schema.Number, Schema.String])), `${id}`],
    ["Schema.Unknown", Schema.Unknown, id],
    ["z.bigint", z.object({ id: z.bigint() }), id],
    ["z.coerce.bigint", z.object({ id: z.coerce.bigint() }), id],
    ["z.string", z.object({ id: z.string() }), `${id}`],
    ["a union of objects", z.union([z.object({ id: z.string() }), z.object({ name: z.string() })]), `${id}`]
  ]
  for (const [name, schema, expected] of exact)
    it.effect(`reaches a tool with ${name} exactly`, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* given(schema, `{"id":${id}}`), { id: expected })
      })
    )

  const refusing = {
    "Schema.Number": struct(Schema.Number),
    "Schema.Int": struct(Schema.Int),
    "Schema.NumberFromString": Row,
    "z.number": z.object({ id: z.number() }),
    "z.coerce.number": z.object({ id: z.coerce.number() })
  }
  for (const [name, schema] of Object.entries(refusing))
    it.effect(`is refused with its place by a tool with ${name}`, () =>
      Effect.gen(function* () {
        assert.include(
          yield* given(schema, `{"id":${id}}`),
          `/plan/params/id "t": a JavaScript number cannot hold ${id}`
        )
      })
    )

  it.effect("takes another form at each place, and stays a number if no digit changes", () =>
    Effect.gen(function* () {
      const schema = z.object({ big: z.bigint(), texts: z.array(z.string()), kg: z.number(), wei: z.number() })
      const params = `{"big":${id},"texts":["a",${id}],"kg":5972000000000000000000000,"wei":1000000000000000000}`
      assert.deepStrictEqual(yield* given(schema, params), { big: id, texts: ["a", `${id}`], kg: 5.972e24, wei: 1e18 })
    })
  )

  it.effect("is not blamed for the faults of other parameters", () =>
    Effect.gen(function* () {
      const schema = Schema.Struct({ id: Schema.String, name: Schema.String })
      assert.strictEqual(yield* given(schema, `{"id":${id},"name":1}`), '/plan/params/name "t": Expected string')
    })
  )

  it.effect("is not turned into text under rules 1", () =>
    Effect.gen(function* () {
      assert.include(yield* given(struct(Schema.String), `{"id":${id}}`, 1), "Expected string")
    })
  )
})

describe("a long integer in an answer", () => {
  const asking = (schema: any) =>
    Plan.call(
      Tool.make("ask", {
        success: Schema.String,
        contract: Contract.readOnly,
        handler: () => Effect.map(Question.ask({ prompt: "Which?", schema }), (got) => `${typeof got} ${String(got)}`)
      }),
      {}
    )

  it.effect("comes through the mailbox as text, and reaches a schema that wants a bigint", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Session.run(Fanout.run(asking(z.bigint())), { id: "s", log })
      yield* Effect.flip(run)
      const [question] = yield* Session.questions(log, "s")
      yield* Session.answer(log, "s", question!.id, `${id}`)
      assert.strictEqual(yield* run, `bigint ${id}`)
    })
  )

  it.effect("is refused if the question wants a number, which stays open", () =>
    Effect.gen(function* () {
      let refusal = ""
      const person = Questions.answering((question, { answer }) =>
        Effect.gen(function* () {
          refusal = (yield* Effect.flip(answer(question.id, id))).message
          yield* answer(question.id, 7)
        })
      )
      assert.strictEqual(yield* Effect.provide(Fanout.run(asking(Schema.Number)), person), "number 7")
      assert.include(refusal, `cannot hold ${id}`)
    })
  )
})
