import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { readFileSync } from "node:fs"
import { suspended, toolsFor } from "./trip.ts"

const ofOld = Effect.sync(() => {
  const state = JSON.parse(readFileSync(new URL("7669f81.json", import.meta.url), "utf8"))
  return { ...state, snapshot: { ...state.snapshot, snapshot: crypto.randomUUID() } }
})
const ofThis = Effect.map(suspended([]), (end) => {
  assert(end._tag === "Suspended")
  expect(JSON.stringify(end)).not.toContain("snapshot")
  return JSON.parse(JSON.stringify(end.state))
})
const answersTo = (state: any) => ({ [state.snapshot.questions[0].id]: true })
const model = () => ScriptedModel.layer(["Done.", "Done."])

describe.each([
  ["7669f81", ofOld],
  ["this release", ofThis]
])("the state of an agent of %s", (_, stateOf) => {
  it.effect("continues with one result for each call, and repeats none", () =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const tools = toolsFor(ledger)
      const again = yield* Agent.resume(yield* stateOf, { tools })
      assert(again._tag === "Suspended")
      const end = yield* Agent.resume(again.state, { tools, answers: answersTo(again.state) })
      expect([end._tag, end.turns, ledger]).toEqual(["Answered", 2, ["pay"]])
      const results = end.history.content.flatMap((message) => (message.role === "tool" ? message.content : []))
      expect(results).toMatchObject([
        { result: "book Rome" },
        { result: "pay Rome" },
        { result: { outcome: "Refused" } }
      ])
    }).pipe(Effect.provide(model()))
  )

  it.effect("streams its events, and counts its earlier turns", () =>
    Effect.gen(function* () {
      const state = yield* stateOf
      const options = { tools: toolsFor([]), answers: answersTo(state), maxTurns: 1 }
      const events = yield* Stream.runCollect(Agent.resumeStream(state, options))
      expect(events.filter(({ _tag }) => _tag === "Settled")).toHaveLength(2)
      expect(events.at(-1)).toMatchObject({ _tag: "Ended", end: { _tag: "TurnsExceeded" } })
    }).pipe(Effect.provide(model()))
  )

  it.effect("is refused with other tools, when damaged, and the second time", () =>
    Effect.gen(function* () {
      const state = yield* stateOf
      const ledger: Array<string> = []
      const options = { tools: toolsFor(ledger), answers: answersTo(state) }
      const refusal = (state: unknown, tools = options.tools) =>
        Effect.map(Effect.flip(Agent.resume(state, { ...options, tools })), (error: any) => error.reason._tag)
      expect(yield* refusal(state, options.tools.slice(1))).toBe("OtherTools")
      expect(yield* refusal({ ...state, history: 1 })).toBe("BadState")
      yield* Agent.resume(state, options)
      expect([yield* refusal(state), ledger]).toEqual(["AlreadyClaimed", ["pay"]])
    }).pipe(Effect.provide(model()))
  )
})
