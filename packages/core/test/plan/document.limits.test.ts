import { assert, describe, it } from "@effect/vitest"
import { PlanDocument, type PlanError } from "@toolscope/core"
import { documentLimits } from "@toolscope/core/internal/shared/plans"
import * as Effect from "effect/Effect"
import { good, plan, tools } from "../documents.ts"

const { bytes, calls, depth, nodes } = documentLimits

const nested = (levels: number): object => (levels === 0 ? good : { settled: nested(levels - 1) })
const wide = (length: number, node: object) => ({ all: Array.from({ length }, (_, i) => ({ id: `c${i}`, ...node })) })

const messagesOf = (decoded: Effect.Effect<unknown, PlanError.PlanError>) =>
  Effect.match(decoded, { onSuccess: () => [], onFailure: ({ faults }) => faults.map(({ message }) => message) })

describe("a document beyond a limit is refused with one short fault", () => {
  it.effect("depth, unless rules 1 apply or the limits are lifted", () =>
    Effect.gen(function* () {
      // the document, the call and its parameters are three levels
      const [deepest, tooDeep] = [plan(nested(depth - 3)), plan(nested(depth - 2))]
      const readers = [
        (document: object, options?: PlanDocument.Options) => PlanDocument.decode(document, tools, options),
        (document: object, options?: PlanDocument.Options) =>
          PlanDocument.parse(JSON.stringify(document), tools, options)
      ]
      for (const read of readers) {
        assert.deepStrictEqual(yield* messagesOf(read(deepest)), [])
        assert.deepStrictEqual(yield* messagesOf(read(tooDeep)), [
          "the document is nested too deeply: at most 2,500 levels"
        ])
        assert.deepStrictEqual(yield* messagesOf(read(tooDeep, { rules: 1 })), [])
        assert.deepStrictEqual(yield* messagesOf(read(tooDeep, { unlimited: true })), [])
      }
    })
  )

  it.effect("calls and nodes", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* messagesOf(PlanDocument.decode(plan(wide(calls + 1, { call: "nobody" })), tools)), [
        "the plan has too many calls: at most 100,000. Split it, or build it in code"
      ])
      assert.deepStrictEqual(yield* messagesOf(PlanDocument.decode(plan(wide(nodes, { all: [] })), tools)), [
        "the plan has too many nodes: at most 300,000. Split it, or build it in code"
      ])
    })
  )

  it.effect("bytes", () =>
    Effect.gen(function* () {
      const text = JSON.stringify(plan({ call: "read", params: { of: "ü".repeat(bytes / 2) } }))
      assert.match(
        (yield* messagesOf(PlanDocument.parse(text, tools))).join(),
        /^the document is too large: at most 32 MiB/
      )
    })
  )
})

it.effect("the text of a document may have comments, but no repeated key", () =>
  Effect.gen(function* () {
    const text = (more: string) => `\ufeff{ // the price\r\n"toolscope": 1, "plan": ${JSON.stringify(good)},${more}}`
    assert.deepStrictEqual(yield* messagesOf(PlanDocument.parse(text(""), tools)), [])
    assert.deepStrictEqual(yield* messagesOf(PlanDocument.parse(text('\n"plan": {"all": []}'), tools)), [
      'line 3, column 1: the key "plan" repeats the one at line 2, column 17: keep one of them'
    ])
  })
)
