/**
 * The end of an answer decides whether its calls run, and how the run ends.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { LanguageModel, type Response } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { TestClock } from "effect/testing"
import { readFileSync } from "node:fs"
import { continueGolden } from "./golden.ts"
import { resultsIn } from "./support.ts"

type Parts = ReadonlyArray<Response.StreamPartEncoded>

const finish = (inputTokens: object = { total: 1 }): Parts => [
  { type: "finish", reason: "stop", usage: { inputTokens, outputTokens: { total: 1 } } }
]
const written = (type: "text" | "reasoning", delta: string) =>
  [
    { type: `${type}-start`, id: type },
    { type: `${type}-delta`, id: type, delta },
    { type: `${type}-end`, id: type }
  ] as Parts
const thought = written("reasoning", "Let me see.")
const said = [...written("text", "Monday."), ...finish()]

/** The last answer repeats. */
const streaming = (...answers: ReadonlyArray<Parts>) => {
  const seen = { requests: 0 }
  const streamText = () => Stream.suspend(() => Stream.fromIterable(answers[seen.requests++] ?? answers.at(-1)!))
  const layer = Layer.effect(
    LanguageModel.LanguageModel,
    LanguageModel.make({ generateText: () => Effect.never, streamText })
  )
  return { layer, seen }
}

const counted = () => {
  const ran: Array<string> = []
  const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.sync(() => ran.push("look")) })
  return { ran, tools: [Look] }
}

/** Streams a run, and lets the pauses between attempts pass. */
const endOf = (layer: Layer.Layer<LanguageModel.LanguageModel>, tools = counted().tools) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(
      Effect.provide(Stream.runCollect(Agent.stream({ prompt: "go", tools })), layer)
    )
    for (let i = 0; i < 10; i++) yield* TestClock.adjust("1 second")
    const last = (yield* Fiber.join(fiber)).at(-1)!
    return last._tag === "Ended" ? last.end : assert.fail("no end")
  })

describe("the calls of an answer", () => {
  for (const [finish, runs] of [
    ["other", 0],
    ["unknown", 0],
    ["stop", 1],
    ["length", 0],
    ["content-filter", 0],
    ["error", 0]
  ] as const)
    it.effect(`${runs === 1 ? "run" : "do not run"} after the finish reason ${finish}`, () =>
      Effect.gen(function* () {
        const { ran, tools } = counted()
        yield* endOf(ScriptedModel.layer([{ calls: [{ call: "look" }], finish }, "Done."]), tools)
        assert.lengthOf(ran, runs)
      })
    )

  it.effect("are not repaired if they end too early, and their answer was cut off", () =>
    Effect.gen(function* () {
      const { ran, tools } = counted()
      const model = ScriptedModel.layer([{ calls: [{ call: "look", params: '{"a":' }], finish: "length" }, "Done."])
      yield* Effect.provide(Agent.run({ prompt: "go", tools, repair: () => ({}) }), model)
      assert.lengthOf(ran, 0)
    })
  )

  for (const [code, requests] of [
    [400, 1],
    [503, 3]
  ] as const)
    it.effect(`do not run after an error ${code} in the stream, whose message ends the run`, () =>
      Effect.gen(function* () {
        const { ran, tools } = counted()
        const { layer, seen } = streaming([
          { type: "tool-call", id: "1", name: "look", params: {} },
          { type: "error", error: { code, message: "engine died" } },
          ...finish()
        ])
        const end = yield* endOf(layer, tools)
        assert.include(end._tag === "ModelFailed" ? end.error.message : "", "engine died")
        assert.deepStrictEqual([ran, seen.requests], [[], requests])
      })
    )
})

describe("an answer without text", () => {
  it.effect("is asked for again if it has only thinking, but only once", () =>
    Effect.gen(function* () {
      const thinking = [...thought, ...written("text", "\n"), ...finish()]
      assert.deepInclude(yield* endOf(streaming(thinking, said).layer), { _tag: "Answered", text: "Monday." })
      assert.deepInclude(yield* endOf(streaming(thinking).layer), { _tag: "CutOff", reason: "only-thinking", turns: 2 })
    })
  )

  it.effect("is asked for again if the connection drops, unlike one whose text was shown", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* endOf(streaming(thought, said).layer))._tag, "Answered")
      assert.strictEqual(
        (yield* endOf(streaming([...written("text", "Mon"), ...thought], said).layer))._tag,
        "ModelFailed"
      )
    })
  )
})

describe("a budget", () => {
  it.effect("sees cached tokens", () =>
    Effect.gen(function* () {
      const { layer } = streaming([...written("text", "Hi."), ...finish({ total: 100, cacheRead: 80, cacheWrite: 10 })])
      const agent = Agent.run({
        prompt: "go",
        tools: [],
        session: { budget: { costs: { cents: 1_000 } } },
        model: {
          ceiling: { cents: 500 },
          charge: ({ cacheReadTokens = 0, cacheWriteTokens = 0, inputTokens }) => ({
            cents: inputTokens - cacheReadTokens + cacheWriteTokens
          })
        }
      })
      assert.strictEqual((yield* Effect.provide(agent, layer)).usage["cents"]?.used, 30)
    })
  )
})

describe("a session of 0e67a7d4", () => {
  it.effect("still refuses its calls after the finish reasons other and unknown", () =>
    Effect.gen(function* () {
      const { ran, tools } = counted()
      const end = yield* continueGolden("0e67a7d4/finishOther", tools)
      assert.deepStrictEqual(
        resultsIn(end.history).map(({ result }) => result.outcome ?? result),
        ["Refused", "Refused", "confirmed"]
      )
      assert.lengthOf(ran, 0)
    })
  )

  it.effect("still ends with its answer of nothing but thinking", () =>
    Effect.gen(function* () {
      const file = new URL("golden/0e67a7d4/onlyThinking.json", import.meta.url)
      const log = Log.memory()
      const ticks = JSON.parse(readFileSync(file, "utf8")) as Array<Schema.Json>
      ticks.forEach((yield* log.open("golden")).append)
      const { layer, seen } = streaming(said)
      const end = yield* Effect.provide(
        Session.run(Agent.run({ prompt: "go", tools: [] }), { id: "golden", log }),
        layer
      )
      assert.deepStrictEqual([end._tag, seen.requests], ["Answered", 0])
    })
  )
})
