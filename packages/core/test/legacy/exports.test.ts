import { describe, expect, it } from "@effect/vitest"
import { Budget, Contract, Decision, Fanout, Journal, Plan, PlanDocument, Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Look = Tool.make("look", {
  parameters: Schema.Struct({ at: Schema.String, near: Schema.optionalKey(Schema.String) }),
  contract: Contract.readOnly,
  handler: ({ at }) => Effect.succeed(at)
})

describe("the names of 7669f81", () => {
  it("write and read strict schemas", () => {
    expect(Tool.parametersJsonSchema(Look, { strict: true })).toMatchObject({ required: ["at", "near"] })
    expect(PlanDocument.jsonSchemaOf([Look], { strict: true })).toMatchObject({
      $defs: { params_look: { required: ["at", "near"] } }
    })
    const params = { at: "door", near: null }
    expect(Tool.parametersFromStrict(Look, params)).toEqual({ at: "door" })
    expect(PlanDocument.fromStrict({ toolscope: 1, drain: null, plan: { call: "look", params } }, [Look])).toEqual({
      toolscope: 1,
      plan: { call: "look", params: { at: "door" } }
    })
  })

  it.effect("check reports, events and budgets", () =>
    Effect.gen(function* () {
      const journal = Journal.memory()
      const started = Fanout.start(Plan.call(Look, { at: "door" }), { budget: { calls: 1 } })
      const report = yield* (yield* Effect.provideService(started, Journal.Current, journal)).report
      expect(Schema.is(Report.Json)(Report.toJson(report))).toBe(true)
      expect(Schema.is(Budget.Entry)(report.budget["calls"])).toBe(true)
      expect(journal.events.filter((event) => !Schema.is(Journal.Event)(event))).toEqual([])
    })
  )

  it("say that the keys of a decision state are gone", () => {
    expect(() => Decision.key(undefined as never)).toThrow("Decision.key read the state of an earlier engine")
  })
})
