/**
 * A long chat keeps its summaries and its loaded tools across processes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { AiError, Prompt } from "effect/ai"
import { bank, chatIn, said, suspendedBy, textOf } from "./chats.ts"

const down = AiError.make({ module: "t", method: "t", reason: new AiError.QuotaExhaustedError({}) })
const long = (word: string) => word.padEnd(60, ".")
const summary = (text: string) => `Summary of the conversation so far:\n\n${text}`

describe("a summary", () => {
  /** Summarises conversations of four messages or more, and notes them. */
  const counting = () => {
    const given: Array<ReadonlyArray<string>> = []
    const shorten = (history: Prompt.Prompt) =>
      said(history).length < 4
        ? Effect.succeed(history)
        : Effect.sync(() => Prompt.make(`summary ${given.push(said(history))}`))
    return { given, shorten }
  }

  it.effect("is made once, and the next one builds on it", () =>
    Effect.gen(function* () {
      const { given, shorten } = counting()
      const { model, post } = chatIn(Log.memory(), { tools: [], shorten }, ScriptedModel.make(["ok"]))
      for (const text of "abcd") yield* post(text)
      const { history } = yield* post("e")
      assert.deepStrictEqual(given, [
        ["a", "ok", "b", "ok", "c"],
        ["summary 1", "ok", "d", "ok", "e"]
      ])
      assert.deepStrictEqual(model.prompts().slice(2).map(said), [
        ["summary 1"],
        ["summary 1", "ok", "d"],
        ["summary 2"]
      ])
      assert.strictEqual(said(history).length, 10)
    })
  )

  it.effect("survives a suspension in the middle of an answer", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { given, shorten } = counting()
      const model = ScriptedModel.make(["ok", "ok", [{ call: "pay", params: { to: "Ada" } }], "Paid."])
      const { post, run } = chatIn(log, { tools: bank({ approval: "always" }).tools, shorten }, model)
      for (const text of "ab") yield* post(text)
      const [question] = suspendedBy(yield* Effect.flip(post("c")))
      yield* Session.answer(log, "chat-1", question!.id, true)
      assert.strictEqual(textOf(yield* run), "Paid.")
      assert.strictEqual(given.length, 1)
      assert.deepStrictEqual(said(model.prompts().at(-1)!), ["summary 1", "(results)"])
    })
  )

  it.effect("survives a failure of the model, and gets the instructions of the next process", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { given, shorten } = counting()
      const model = ScriptedModel.make(["ok", "ok", { fail: down }, "Back."])
      const { post } = chatIn(log, { tools: [], shorten }, model)
      for (const text of "ab") yield* post(text)
      assert.strictEqual(textOf(yield* post("c")), "ModelFailed")
      const prompt = [{ role: "system", content: "Be brief." }] as const
      assert.strictEqual(textOf(yield* chatIn(log, { prompt, tools: [], shorten }, model).run), "Back.")
      assert.strictEqual(given.length, 1)
      const read = model.prompts().at(-1)!
      assert.deepStrictEqual([read.content[0]!.content, ...said(read)], ["Be brief.", "summary 1"])
    })
  )
})

describe("Agent.summarize", () => {
  const prompt = ["one", "two", "three", "four"].map((word) => ({ role: "user", content: long(word) }) as const)
  const shorten = Agent.summarize({ above: 200, keep: 100 })

  it.effect("keeps the latest messages, and counts its tokens", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Numbers.", "Five."])
      const session = { budget: { costs: { tokens: 1_000 } } }
      const end = yield* Effect.provide(Agent.run({ prompt, tools: [], shorten, session }), model.layer)
      assert.deepStrictEqual(said(model.prompts()[1]!), [summary("Numbers."), long("four")])
      assert.include(said(model.prompts()[0]!)[0], "user: three")
      assert.deepStrictEqual([end.tokens.input, end.tokens.output, end.usage["tokens"]?.used], [20, 10, 30])
    })
  )

  it.effect("reads a conversation that is far too long in pieces, with a model of its own", () =>
    Effect.gen(function* () {
      const writer = ScriptedModel.make((_, turn) => `part ${turn}`)
      const model = ScriptedModel.make(["Fine."])
      const shorten = Agent.summarize({ above: 200, languageModel: writer.layer })
      yield* Effect.provide(Agent.run({ prompt: [...prompt, ...prompt, ...prompt], tools: [], shorten }), model.layer)
      assert.include(said(writer.prompts()[3]!)[0], "part 3")
      assert.deepStrictEqual(model.prompts().map(said), [[summary("part 4"), long("four")]])
    })
  )

  it.effect("keeps results with their calls, and shows no value that toModelOutput hides", () =>
    Effect.gen(function* () {
      const Look = Tool.make("look", {
        contract: Contract.readOnly,
        handler: () => Effect.succeed("secret"),
        toModelOutput: () => "shown".padEnd(120, ".")
      })
      const writer = ScriptedModel.make(["Looked."])
      const model = ScriptedModel.make([[{ call: "look" }], [{ call: "look" }], "Done."])
      const shorten = Agent.summarize({ above: 300, languageModel: writer.layer })
      yield* Effect.provide(Agent.run({ prompt: "Look", tools: [Look], shorten }), model.layer)
      const roles = model.prompts()[2]!.content.map(({ role }) => role)
      assert.deepStrictEqual(roles, ["user", "assistant", "tool"])
      assert.include(said(writer.prompts()[0]!)[0], "shown")
      assert.notInclude(said(writer.prompts()[0]!)[0], "secret")
    })
  )

  it.effect("does not keep half a summary", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.layer([{ text: "Numb", finish: "length" }])
      const end = yield* Effect.provide(Agent.run({ prompt, tools: [], shorten, model: { retries: 0 } }), model)
      assert.include(end._tag === "ModelFailed" ? end.error.message : "", "the summary was cut off (length)")
    })
  )

  it("refuses lengths that cannot work", () => {
    assert.throws(() => Agent.summarize({ above: Number.NaN }), /above must be/)
    assert.throws(() => Agent.summarize({ above: 100, keep: 90 }), /keep must be between 0 and 50/)
  })
})

describe("a loaded tool", () => {
  const pay = [{ call: "pay", params: { to: "Ada" } }]

  it.effect("runs once after an approval that the next process receives", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank({ approval: "always" })
      const model = ScriptedModel.layer([[{ call: "load" }], pay, "Done."])
      const run = Effect.suspend(() => {
        const agent = Agent.run({ prompt: "Pay Ada", tools: [Agent.loader("load", { tools })] })
        return Effect.provide(Session.run(agent, { id: "job", log }), model)
      })
      const [question] = suspendedBy(yield* Effect.flip(run))
      yield* Session.answer(log, "job", question!.id, true)
      assert.strictEqual(textOf(yield* run), "Done.")
      assert.strictEqual(payments.length, 1)
    })
  )

  it.effect("is unknown before, and stays for the rest of its conversation only", () =>
    Effect.gen(function* () {
      const { payments, tools } = bank()
      const options = { tools: [Agent.loader("load", { tools })] }
      const { post } = chatIn(
        Log.memory(),
        options,
        ScriptedModel.make([pay, [{ call: "load" }], "Ready.", pay, "Paid."])
      )
      yield* post("Get ready")
      assert.strictEqual(payments.length, 0)
      const { history } = yield* post("Pay")
      assert.strictEqual(payments.length, 1)
      yield* chatIn(Log.memory(), options, ScriptedModel.make([pay, "No."])).post("Pay")
      assert.strictEqual(payments.length, 1)
      yield* Effect.provide(Agent.run({ ...options, prompt: history }), ScriptedModel.layer([pay, "Paid."]))
      assert.strictEqual(payments.length, 2)
    })
  )

  it.effect("is chosen by select, also in a plan of a sub-agent", () =>
    Effect.gen(function* () {
      const { payments, tools } = bank()
      const Other = Tool.make("other", { contract: Contract.readOnly, handler: () => Effect.void })
      const Find = Agent.loader("find", {
        tools: [...tools, Other],
        parameters: Schema.Struct({ word: Schema.String }),
        select: ({ word }) => Effect.succeed([word])
      })
      const plan = { call: "fanout", params: { plan: { call: "find", params: { word: "pay" } } } }
      const inner = ScriptedModel.make([[plan], [...pay, { call: "other" }], "Paid."])
      const Clerk = Agent.asTool("clerk", { tools: [Find], languageModel: inner.layer })
      const model = ScriptedModel.layer([[{ call: "clerk", params: { task: "Pay" } }], "Done."])
      yield* Effect.provide(Agent.run({ prompt: "Pay", tools: [Clerk] }), model)
      assert.strictEqual(payments.length, 1)
      assert.include(JSON.stringify(inner.prompts().at(-1)), "Available tools: find, pay, fanout")
    })
  )

  it.effect("is refused in code mode", () =>
    Effect.gen(function* () {
      const agent = Agent.run({ prompt: "Pay", tools: [Agent.loader("load", bank())], code: (tools) => tools[0]! })
      const error = yield* Effect.flip(Effect.provide(agent, ScriptedModel.layer([])))
      assert.include(error.message, "a program cannot load tools")
    })
  )
})
