/**
 * The JSON Schema for plans of given tools allows exactly what their contracts allow.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, PlanDocument, Tool } from "@toolscope/core"
import { Ajv2020 } from "ajv/dist/2020.js"
import * as Effect from "effect/Effect"
import { good, type Node, plan, randomNode, Read, tools, Write } from "../documents.ts"
import { prng, reading } from "../support.ts"

const handler = () => Effect.succeed("done")
const ajv = () => new Ajv2020({ strict: false, allErrors: true })
const validatorOf = (of: ReadonlyArray<Tool.Any>) => ajv().compile(PlanDocument.jsonSchemaOf(of))
const undo = Contract.compensable({ compensate: () => Effect.void })
const Book = Tool.make("book", { contract: undo, handler })
const Pay = Tool.make("pay", { contract: Contract.irreversible, handler })

/** A race with only one child may contain any tool, but the schema does not count children. */
const hasSoleRival = (json: unknown): boolean => {
  if (typeof json !== "object" || json === null) return false
  const { firstSuccess, stagger } = json as Node
  const isSole = Array.isArray(firstSuccess) && firstSuccess.length === 1 && stagger !== "infinity"
  return isSole || Object.values(json).some(hasSoleRival)
}

/** Faults that follow from a contract or a shape. Only a whole plan shows the others. */
const ruled = ["BadShape", "UnknownTool", "RetryForbidden", "OverlapForbidden", "UndoForbidden", "Empty"]

/** A random node that ignores the contracts of its tools. */
const recklessNode = (random: ReturnType<typeof prng>, of: ReadonlyArray<Tool.Any>, depth: number): Node => {
  const inner = () => recklessNode(random, of, depth - 1)
  const children = (): ReadonlyArray<Node> =>
    Array.from({ length: random.int(3) }, (_, i) => ({ id: `c${i}`, ...inner() }))
  switch (depth === 0 ? 0 : random.int(7)) {
    case 1:
      return { all: [...children(), ...(random.next() < 0.3 ? [{ id: "adv", advisory: inner() }] : [])] }
    case 2:
      return { quorum: 1, of: children(), ...(random.next() < 0.5 ? { surplus: random.pick(["keep", "undo"]) } : {}) }
    case 3:
      return { firstSuccess: children(), ...(random.next() < 0.5 ? { stagger: random.pick(["infinity", 50]) } : {}) }
    case 4:
      return { settled: inner() }
    case 5:
      return { atomic: inner() }
    case 6:
      return { deadline: "1 second", of: inner() }
    default: {
      const call = random.pick([...of.map(({ name }) => name), ...(random.next() < 0.02 ? ["ghost"] : [])])
      const params = call === "read" ? { params: { of: "x" } } : {}
      return { call, ...params, ...(random.next() < 0.2 ? { retry: 1 } : {}) }
    }
  }
}

describe("the JSON Schema for plans of given tools", () => {
  it.effect("accepts every document with these tools that the decoder accepts", () =>
    Effect.gen(function* () {
      const validate = validatorOf(tools)
      for (let seed = 1; seed <= 300; seed++) {
        const document = plan(randomNode(prng(seed), 4), { drain: "1 second" })
        yield* PlanDocument.decode(document, tools)
        assert.isTrue(validate(document) || hasSoleRival(document), `seed ${seed}: ${JSON.stringify(document)}`)
      }
    })
  )

  it.effect("accepts no plan that breaks a contract, and refuses only plans that the decoder refuses, too", () =>
    Effect.gen(function* () {
      let accepted = 0
      const sets: ReadonlyArray<ReadonlyArray<Tool.Any>> = [tools, [Read, Book], [Write, Pay], [Read, Book, Pay]]
      for (const of of sets) {
        const validate = validatorOf(of)
        for (let seed = 1; seed <= 400; seed++) {
          const document = plan(recklessNode(prng(seed), of, 3))
          const faults = yield* PlanDocument.decode(document, of).pipe(
            Effect.as([]),
            Effect.catch((error) => Effect.succeed(error.faults))
          )
          if (!validate(document)) {
            // the schema also rejects an atomic without children, although there is nothing to undo
            const isNarrower = hasSoleRival(document) || JSON.stringify(document).includes("[]")
            assert.isTrue(faults.length > 0 || isNarrower, `seed ${seed}: ${JSON.stringify(document)}`)
            continue
          }
          accepted++
          assert.deepStrictEqual(
            faults.filter(({ _tag }) => ruled.includes(_tag)),
            [],
            `seed ${seed}: ${JSON.stringify(document)}`
          )
        }
      }
      assert.isAbove(accepted, 300)
    })
  )

  it("allows a retry, a race or an undo only where the contracts allow it", () => {
    const validate = validatorOf([Read, Book, Pay])
    const pay = { call: "pay" }
    const book = { call: "book" }
    const refused = [
      { ...pay, retry: 1 },
      {
        firstSuccess: [
          { id: "a", ...good },
          { id: "b", ...pay }
        ]
      },
      {
        firstSuccess: [
          { id: "a", ...good },
          { id: "b", all: [{ id: "c", ...pay }] }
        ],
        stagger: "50 millis"
      },
      { atomic: { settled: pay } },
      { quorum: 1, of: [{ id: "a", ...pay }], surplus: "undo" },
      { advisory: good },
      { call: "ghost" },
      { call: "read" },
      { call: "read", params: { of: "x", off: 1 } }
    ]
    for (const node of refused) assert.isFalse(validate(plan(node)), JSON.stringify(node))
    const accepted = [
      { ...good, retry: 1 },
      {
        firstSuccess: [
          { id: "a", ...good },
          { id: "b", ...book }
        ]
      },
      {
        firstSuccess: [
          { id: "a", ...pay },
          { id: "b", ...pay }
        ],
        stagger: "infinity"
      },
      {
        atomic: {
          all: [
            { id: "a", ...book },
            { id: "b", advisory: book, grace: 5 }
          ]
        }
      },
      { quorum: 1, of: [{ id: "a", ...book }], surplus: "undo" },
      { quorum: 1, of: [{ id: "a", ...pay }], agree: true }
    ]
    for (const node of accepted) assert.isTrue(validate(plan(node)), JSON.stringify(node))
  })

  it("keeps the definitions of tools apart, even if they have the same names or refer to themselves", () => {
    const recursive = (type: string) => ({
      "~standard": {
        version: 1 as const,
        vendor: "test",
        validate: (value: unknown) => ({ value }),
        jsonSchema: {
          input: () => ({
            type: "object",
            properties: { x: { $ref: "#/$defs/X" }, self: { $ref: "#" }, old: { $ref: "#/properties/x" } },
            $defs: { X: { type } }
          })
        }
      }
    })
    const a = Tool.make("a b", { parameters: recursive("string"), contract: reading, handler })
    const b = Tool.make("a_b", { parameters: recursive("number"), contract: reading, handler })
    const validate = validatorOf([a, b])
    const call = (tool: Tool.Any, x: unknown) => plan({ call: tool.name, params: { x, old: x, self: { x } } })
    assert.isTrue(validate(call(a, "text")) && validate(call(b, 1)))
    assert.isFalse(validate(call(a, 1)) || validate(call(b, "text")))
  })
})
