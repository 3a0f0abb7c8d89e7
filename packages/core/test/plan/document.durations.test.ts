import { assert, describe, it } from "@effect/vitest"
import { Contract, PlanDocument, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })

/** A document with this duration in every place that takes one. */
const everywhere = (time: unknown) => ({
  toolscope: 1,
  plan: {
    deadline: time,
    of: {
      all: [
        { id: "a", advisory: { call: "look", params: {}, timeout: time, totalTimeout: time }, grace: time },
        { id: "b", firstSuccess: [{ id: "c", call: "look", params: {} }], stagger: time }
      ]
    }
  },
  drain: time,
  undo: time,
  budget: { wallClock: time }
})

const written = (document: unknown, options?: PlanDocument.Options) =>
  Effect.flatMap(PlanDocument.decode(document, [Look], options), ({ plan, settings }) =>
    PlanDocument.encode(plan, settings)
  )

const tagsOf = (document: unknown, options?: PlanDocument.Options) =>
  Effect.map(Effect.flip(PlanDocument.decode(document, [Look], options)), ({ faults }) => faults.map((f) => f._tag))

describe("a duration in a document", () => {
  const spellings = {
    "300 ms": 300,
    "300ms": 300,
    "500 milliseconds": 500,
    "5s": 5_000,
    "5 sec.": 5_000,
    " 5\u00a0Seconds ": 5_000,
    ".5s": 500,
    "2 Minutes": 120_000,
    "2m": 120_000,
    "2 MIN": 120_000,
    "1.1h": 3_960_000,
    "1h30m": 5_400_000,
    "1 hour, 30 minutes and 1 second": 5_401_000,
    "2d": 172_800_000,
    "1500µs": 1.5,
    PT1M30S: 90_000,
    P1DT1H: 90_000_000
  }
  for (const [text, millis] of Object.entries(spellings))
    it.effect(`may be "${text}", except under rules 1`, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* written(everywhere(text)), yield* written(everywhere(millis)))
        assert.deepStrictEqual(yield* tagsOf(everywhere(text), { rules: 1 }), Array(8).fill("BadDuration"))
      })
    )

  const unclear = [
    "",
    "30",
    "1M",
    "P1M",
    "P",
    "PT",
    "1 month",
    "1,5 s",
    "1,500 ms",
    "1 500 ms",
    "-5s",
    "5s 5s",
    "1m30",
    "5s!"
  ]
  for (const text of unclear)
    it.effect(`is refused as "${text}"`, () =>
      Effect.map(tagsOf(everywhere(text)), (tags) => assert.deepStrictEqual(tags, Array(8).fill("BadDuration")))
    )

  it.effect("keeps a spelling that a log may hold", () =>
    Effect.gen(function* () {
      const document = everywhere("2 seconds")
      assert.deepStrictEqual(yield* written(document), yield* written(document, { rules: 1 }))
      assert.deepNestedInclude(yield* written(document), { "plan.deadline": "2 seconds" })
    })
  )
})

it.effect("a document may name its $schema, except under rules 1", () =>
  Effect.gen(function* () {
    const document = { $schema: "./plan.schema.json", ...everywhere(5) }
    assert.deepStrictEqual(yield* written(document), yield* written(everywhere(5)))
    assert.deepStrictEqual(yield* tagsOf(document, { rules: 1 }), ["BadShape"])
  })
)
