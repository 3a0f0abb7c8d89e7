import { assert, describe, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { Effect, Random, Result, Schema, SchemaTransformation } from "effect"
import { LikenessIndex } from "../src/internal/duplicates/likenessIndex.ts"
import { likenessOf, makePendingCall } from "../src/internal/duplicates/sameness.ts"
import { canonicalParamsOf, type Write } from "../src/internal/duplicates/writes.ts"
import type { CallSpec } from "../src/internal/plan/node.ts"

const values: ReadonlyArray<Schema.Json> = [
  ...[null, 1, 2, "1", "ada", "please send it today", "kindly send it now"],
  ...[[], [1], [2], [1, 2], [null, 2], ["please send it today"]],
  ...[{}, { id: 1 }, { id: 2 }, { id: 1, nonce: 1 }, { id: 1, nonce: 2 }, { id: null }]
]

const parameters = Schema.Struct({
  to: Schema.String.pipe(Schema.decode(SchemaTransformation.toLowerCase())),
  a: Schema.optionalKey(Schema.Json),
  b: Schema.optionalKey(Schema.Json),
  requestId: Schema.optionalKey(Schema.Json)
})
type Params = typeof parameters.Encoded

const pick = <A>(options: ReadonlyArray<A>) => Effect.map(Random.next, (x) => options[Math.floor(x * options.length)]!)

const randomParams = Effect.gen(function* () {
  const params: Record<string, Schema.Json> = { to: yield* pick(["ada", "ADA", "bob"]) }
  for (const name of ["a", "b", "requestId"]) if (yield* Random.nextBoolean) params[name] = yield* pick(values)
  return params as Params
})

const makeMail = (contract: Contract.Contract) =>
  Tool.make("mail", { parameters, contract, handler: () => Effect.void }) as Tool.Any

const writeOf = (paramsJson: Params) => ({ params: canonicalParamsOf({ paramsJson }) }) as Write

const callOf = (tool: Tool.Any, paramsJson: Params) => {
  const spec = { tool, contract: tool.contract, paramsJson, params: Schema.decodeSync(parameters)(paramsJson) }
  return Result.getOrThrow(makePendingCall(spec as unknown as CallSpec, "owner"))
}

describe("the index of alike writes", () => {
  it.effect.each([
    ["no identity", Contract.request(), "owner", ["equal", "same", "near"]],
    ["an identity", Contract.once(["to"]), "owner", ["equal", "same"]],
    ["an identity and another owner", Contract.once(["to"]), "other", ["same"]]
  ] as const)("finds every write that the rule finds alike, with %s", ([, contract, owner, expected]) =>
    Effect.gen(function* () {
      const tool = makeMail(contract)
      const index = new LikenessIndex(tool, owner, [])
      const writes: Array<Write> = []
      const likenesses = new Set<string>()
      for (let i = 0; i < 100; i++) {
        const params = yield* randomParams
        const call = callOf(tool, params)
        const ids = index.search(call)
        for (const [id, write] of writes.entries()) {
          const likeness = likenessOf(call, write, owner)
          if (likeness === undefined) continue
          likenesses.add(likeness)
          assert.isTrue(ids.has(String(id)), `${call.params} is ${likeness} to ${write.params}`)
        }
        index.unindexed.set(String(i), writeOf(params))
        writes.push(writeOf(params))
      }
      assert.sameMembers([...likenesses], [...expected])
    }).pipe(Random.withSeed("likeness"))
  )

  it("leaves out the writes that differ in a firm parameter", () => {
    const tool = makeMail(Contract.request())
    const mailOf = (id: number, text: string): Params => ({ to: "ada", a: [{ id }], b: `${text} pay this invoice` })
    const writes = Array.from({ length: 100 }, (_, id) => [String(id), writeOf(mailOf(id, "please"))] as const)
    const index = new LikenessIndex(tool, "owner", writes)
    assert.deepStrictEqual([...index.search(callOf(tool, mailOf(7, "kindly")))], ["7"])
  })
})
