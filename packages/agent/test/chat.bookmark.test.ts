/**
 * A process skips the answers that it has replayed before. Nobody can tell that from a replay in a new process.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import { Encryption, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { AiError, type LanguageModel, Prompt } from "effect/ai"
import { readFileSync } from "node:fs"
import { bank, chatIn, said } from "./chats.ts"
import { withSeededIds } from "../../core/test/seeded.ts"

const down = AiError.make({ module: "t", method: "t", reason: new AiError.QuotaExhaustedError({}) })

const Read = Tool.make("read", {
  success: Schema.String,
  contract: Contract.readOnly,
  handler: () => Effect.succeed("line\n".repeat(2_000))
})

/** A chat with summaries, cut results, repeated keys, a failed model and changing instructions. Returns all that anybody has seen. */
const talk = (logOf: () => Log.Log) =>
  Effect.gen(function* () {
    let hasFailed = false
    const model = ScriptedModel.make((prompt) => {
      const last = said(prompt).at(-1)
      if (last === "read") return [{ id: "r", call: "read" }]
      if (last === "more") return [{ id: "m", call: Excerpt.toolName, params: { id: "r", from: 100 } }]
      return last === "fail" && !hasFailed ? ((hasFailed = true), { fail: down }) : `About ${last?.slice(0, 9)}.`
    })
    const shorten = (history: Prompt.Prompt) =>
      Effect.succeed(history.content.length < 8 ? history : Prompt.fromMessages(history.content.slice(-3)))
    const seen: Array<unknown> = []
    for (const [i, text] of ["a", "read", "b", "c", "a", "fail", "d", "more", "read", "b", "e"].entries()) {
      const options = {
        chat: true,
        tools: [Read],
        prompt: Prompt.make(Array.from({ length: i % 3 }, () => ({ role: "system", content: `rule ${i}` }))),
        resultLimits: { call: 1_000 },
        session: { budget: { costs: { tokens: 10_000 }, calls: 100, cohorts: 100 } },
        shorten
      }
      const log = logOf()
      yield* Agent.send(log, "c", text, text.length === 1 ? { key: text } : {})
      const agent: Effect.Effect<unknown, unknown, LanguageModel.LanguageModel> =
        i % 4 === 3 ? Stream.runCollect(Agent.stream(options)) : Agent.run(options)
      seen.push(yield* withSeededIds(1)(Effect.provide(Session.run(agent, { id: "c", log }), model.layer)))
    }
    return JSON.parse(JSON.stringify({ seen, prompts: model.prompts(), ticks: yield* logOf().read("c") }))
  })

describe("a chat that skips its earlier answers", () => {
  const encryption = Encryption.make([new Uint8Array(32)])
  for (const [name, make] of [
    ["memory", Effect.sync(Log.memory)],
    ["an encrypted database", SqliteLog.make(":memory:", { encryption })]
  ] as const)
    it.effect(`gives the same ends, events, requests and log in ${name}`, () =>
      Effect.gen(function* () {
        const [warm, cold] = [yield* make, yield* make]
        const skipping = yield* talk(() => warm)
        assert.deepStrictEqual(skipping, yield* talk(() => ({ ...cold })))
        assert.match(JSON.stringify(skipping.prompts.at(-1)), /"e"/)
        assert.notInclude(JSON.stringify(skipping.prompts), '"isFailure":true')
      })
    )

  it.effect("reads as many ticks for its thirtieth message as for its fifth", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const read: Array<number> = []
      const counted = (opened: Effect.Effect<Log.Opened, Log.LogError>) =>
        Effect.tap(opened, ({ ticks }) => Effect.sync(() => read.push(ticks.length)))
      const without = (id: string, gap: Log.Gap) => counted(memory.open.without!(id, gap))
      const log = { ...memory, open: Object.assign((id: string) => counted(memory.open(id)), { without }) }
      const { post } = chatIn(log, { tools: [] }, ScriptedModel.make(["ok"]))
      for (let i = 1; i < 30; i++) yield* post(`${i}`)
      assert.strictEqual(said((yield* post("30")).history).length, 60)
      assert.deepStrictEqual([read.length, read[29]], [30, read[4]])
    })
  )

  it.effect("continues a chat that 0e67a7d4 stored", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const ticks = JSON.parse(readFileSync(new URL("golden/0e67a7d4/chat.json", import.meta.url), "utf8"))
      ticks.forEach((yield* memory.open("golden")).append)
      let skips = 0
      const without = (id: string, gap: Log.Gap) => (skips++, memory.open.without!(id, gap))
      const log = { ...memory, open: Object.assign((id: string) => memory.open(id), { without }) }
      const agent = Effect.provide(Agent.run({ chat: true, tools: [], prompt: "go" }), ScriptedModel.layer(["ok"]))
      const ends = yield* Effect.forEach("dae".split(""), (key) =>
        Effect.andThen(Agent.send(log, "golden", key, { key }), Session.run(agent, { id: "golden", log }))
      )
      assert.deepStrictEqual(said(ends[2]!.history), ["go", ..."abcde".split("").flatMap((text) => [text, "ok"])])
      assert.deepStrictEqual([skips, (yield* log.read("golden")).slice(0, ticks.length)], [2, ticks])
    })
  )

  it.effect("keeps the tools that a skipped answer has loaded", () =>
    Effect.gen(function* () {
      const { payments, tools } = bank()
      const script = [[{ call: "load" }], "ok", "ok", "ok", [{ call: "pay", params: { to: "Ada" } }], "Paid."]
      const { post } = chatIn(Log.memory(), { tools: [Agent.loader("load", { tools })] }, ScriptedModel.make(script))
      for (const text of "abcd") yield* post(text)
      assert.strictEqual(payments.length, 1)
    })
  )

  it.effect("knows nothing of a deleted chat with the same id", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { post } = chatIn(log, { tools: [] }, ScriptedModel.make(["ok"]))
      for (const text of "abcd") yield* post(text)
      yield* log.remove("chat-1")
      assert.deepStrictEqual(said((yield* post("x")).history), ["x", "ok"])
    })
  )
})
