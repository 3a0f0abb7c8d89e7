/**
 * The descriptions and schemas of plans for models, and the list under `settled`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, PlanDocument, Tool } from "@toolscope/core"
import { Ajv2020 } from "ajv/dist/2020.js"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const handler = () => Effect.void
const undoable = Contract.compensable({ compensate: handler })
const Read = Tool.make("read", {
  description: "Reads",
  parameters: Schema.Struct({ settled: Schema.optionalKey(Schema.Array(Schema.Int)) }),
  contract: Contract.readOnly,
  handler
})
const Mail = Tool.make("mail", { description: "Sends a mail", contract: Contract.irreversible, handler })
const Book = Tool.make("book", { description: "Books a room.", contract: undoable, handler })
const tools = [Read, Mail, Book]

const decode = (plan: unknown, options?: PlanDocument.Options) =>
  PlanDocument.decode({ toolscope: 1, plan }, tools, options)
const faultsOf = (plan: unknown, options?: PlanDocument.Options) =>
  Effect.map(Effect.flip(decode(plan, options)), ({ faults }) => faults)

const keysIn = (schema: unknown): ReadonlyArray<string> =>
  typeof schema !== "object" || schema === null
    ? []
    : [...Object.keys(Object(schema).properties ?? {}), ...Object.values(schema).flatMap(keysIn)]

const [a, b] = [
  { id: "a", call: "read", params: {} },
  { id: "b", call: "mail", params: {} }
]

describe.each(["full", "inline", "compact"] as const)("the %s schema for a model", (form) => {
  const schema = PlanDocument.jsonSchemaOf([Mail, Book, Tool.make("read", { contract: Contract.readOnly })], {
    author: "model",
    form
  })

  it("offers and describes every key of the format, except those that are left out on purpose", () => {
    const forEditors = ["$schema", "toolscope"]
    const forApplications = ["idempotencyKey", "totalTimeout", "drain", "undo", "budget"]
    const inBudget = ["calls", "attempts", "cohorts", "wallClock", "costs"]
    const own = (keys: ReadonlyArray<string>) => [...new Set(keys)].filter((key) => !forEditors.includes(key)).sort()
    const wanted = own(keysIn(PlanDocument.jsonSchema())).filter(
      (key) => ![...forApplications, ...inBudget].includes(key)
    )
    assert.deepStrictEqual(own(keysIn(schema)), wanted)
    for (const key of wanted) assert.match(PlanDocument.description, new RegExp(`\\b${key}\\b`))
  })

  it("allows a list under settled, and a deadline below a group", () => {
    const validate = new Ajv2020({ strict: false }).compile(schema)
    const nested = [
      { id: "x", settled: [a, b] },
      { id: "y", deadline: "1 second", of: { call: "mail" } }
    ]
    for (const plan of [{ settled: [a, b] }, { all: nested }]) assert.isTrue(validate({ toolscope: 1, plan }))
  })
})

it("the description of a tool with side effects says whether it can be undone", () => {
  assert.deepStrictEqual(tools.map(PlanDocument.descriptionOf), [
    "Reads",
    "Sends a mail. Cannot be undone.",
    "Books a room. Can be undone."
  ])
})

describe("a list under settled", () => {
  it.effect("is all with each child settled, at any depth, and leaves parameters alone", () =>
    Effect.gen(function* () {
      const odd = { call: "read", params: { settled: [1] } }
      const late = { id: "late", advisory: odd, grace: 5 }
      const short = { deadline: 9, of: { settled: [{ id: "a", ...odd }, late, { id: "more", settled: [b] }] } }
      const more = { id: "more", all: [{ id: "b", settled: { call: "mail", params: {} } }] }
      const long = { deadline: 9, of: { all: [{ id: "a", settled: odd }, late, more] } }
      const before = structuredClone(short)
      const encoded = (plan: unknown) => Effect.flatMap(decode(plan), ({ plan }) => PlanDocument.encode(plan))
      assert.deepStrictEqual(yield* encoded(short), yield* encoded(long))
      assert.deepStrictEqual(short, before)
      assert.isTrue(new Ajv2020({ strict: false }).compile(PlanDocument.jsonSchema())({ toolscope: 1, plan: short }))
    })
  )

  it.effect("has its faults where they were written", () =>
    Effect.gen(function* () {
      const children = [
        { call: "read" },
        { ...a, params: { settled: ["x"] } },
        { id: "c", atomic: { settled: [b] } },
        7
      ]
      const faults = yield* faultsOf({ settled: children })
      assert.deepStrictEqual(
        faults.map(({ pointer }) => pointer),
        [
          "/plan/settled/0/id",
          "/plan/settled/1/params/settled/0",
          "/plan/settled/2/atomic/settled/0/call",
          "/plan/settled/3"
        ]
      )
      assert.include(faults[2]!.message, "the node at /plan/settled/2 may")
    })
  )

  it.effect("is refused under rules 1", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* faultsOf({ settled: [a] }, { rules: 1 }))[0]?.pointer, "/plan/settled")
    })
  )
})

it.effect("a fault advises a developer to change the contract, and a model never", () =>
  Effect.gen(function* () {
    for (const plan of [{ atomic: { all: [b] } }, { firstSuccess: [a, b] }, { call: "mail", retry: 1 }]) {
      const adviceFor = (author: "model" | "application") =>
        Effect.map(faultsOf(plan, { author }), ([fault]) => fault!.message.split(": ").at(-1)!)
      assert.include(yield* adviceFor("application"), "contract")
      assert.notInclude(yield* adviceFor("model"), "contract")
    }
  })
)
