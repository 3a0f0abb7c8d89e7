/**
 * Results that are too long for a conversation.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Prompt, Tool as AiTool, Toolkit } from "effect/ai"
import { calls, type Part, resultsIn } from "./support.ts"

const log = Array.from({ length: 20_000 }, (_, i) => `line ${i}`).join("\n")
const returning = (name: string, value: unknown) =>
  Tool.make(name, { contract: Contract.readOnly, handler: () => Effect.succeed(value) })
const tools: ReadonlyArray<Tool.Any> = [
  returning("read", log),
  returning("shell", { exitCode: 1, stdout: log, stderr: "not found" }),
  returning("list", Array.from(log.slice(0, 100_000))),
  returning("emoji", "😀".repeat(100_000)),
  returning(
    "numbers",
    Array.from({ length: 50_000 }, (_, i) => i)
  ),
  returning("parts", { parts: log.split("\n") }),
  returning("short", "all of it"),
  Tool.make("build", { failure: Schema.String, contract: Contract.readOnly, handler: () => Effect.fail(log) }),
  Tool.fromPromise("throw", { contract: Contract.readOnly, execute: () => Promise.reject(new Error(log)) })
]
const run = (script: ScriptedModel.Script, options: Partial<Agent.Options<ReadonlyArray<Tool.Any>>> = {}) =>
  Effect.map(
    Effect.provide(Agent.run({ prompt: "go", tools, strict: false, ...options }), ScriptedModel.layer(script)),
    ({ history }) => resultsIn(history)
  )

/** Returns how many characters of a turn the model reads. */
const lengthOf = (results: ReadonlyArray<Part>) =>
  results
    .map(({ modelOutput, result }) =>
      modelOutput === undefined
        ? Excerpt.lengthOf(result)
        : (modelOutput as ReadonlyArray<{ readonly text?: string }>).reduce(
            (sum, { text = "" }) => sum + text.length,
            0
          )
    )
    .reduce((sum, length) => sum + length, 0)

const note = /toolscope_read_more\(\{ "id": "(.+?)", "from": (\d+) \}\)/

describe("a long result", () => {
  it.effect("is cut in the middle, whatever its shape, and keeps the fields around it", () =>
    Effect.gen(function* () {
      const names = ["read", "shell", "list", "emoji", "build", "throw", "short"]
      const all = yield* run([names.map((call) => ({ call })), "Done."], { resultLimits: { turn: Infinity } })
      for (const one of all) assert.isAtMost(lengthOf([one]), 50_000)
      const [read, shell, , emoji, build, thrown, short] = all.map(({ result }) => result)
      assert.match(String(read), /^line 0\n[^]*Characters \d+ to \d+ of \d+ are left out[^]*line 19999$/)
      assert.deepInclude(shell, { exitCode: 1, stderr: "not found" })
      assert.notMatch(String(emoji), /\p{Surrogate}/u)
      assert.match(String(build.message), /^Failed: line 0\n[^]*line 19999\. Nothing was changed\.$/)
      assert.deepStrictEqual(Object.keys(thrown), ["outcome", "message"])
      assert.strictEqual(short, "all of it")
    })
  )

  it.effect("is cut at the default limit if its limit is undefined", () =>
    Effect.gen(function* () {
      const resultLimits = { call: undefined, turn: undefined } as never
      assert.isAtMost(lengthOf(yield* run([calls(["r", "read"]), "Done."], { resultLimits })), 50_000)
    })
  )

  it.effect("can be read from a plan that the model wrote", () =>
    Effect.gen(function* () {
      const plan = { call: "toolscope_read_more", params: { id: "r", from: log.length - 10 } }
      const [, more] = yield* run([calls(["r", "read"]), calls(["p", "fanout", { toolscope: 1, plan }]), "Done."])
      assert.strictEqual(more!.result.calls[0].value, "line 19999")
    })
  )

  it.effect("can be read to its end, also after the next message of a person", () =>
    Effect.gen(function* () {
      let text = ""
      const reader: ScriptedModel.Script = ({ content }) => {
        const last = content.at(-1)
        if (last?.role === "user" && text === "") return calls(["r", "read"])
        const results = resultsIn(Prompt.fromMessages(content)).map(({ result }) => String(result))
        const found = note.exec(results.at(-1)!)
        if (last?.role === "tool") text += found === null ? results.at(-1)! : results.at(-1)!.split("\n[Characters")[0]!
        if (found === null || (last?.role === "tool" && results.length === 3)) return "Done."
        return calls([`more${results.length}`, "toolscope_read_more", { id: found[1], from: Number(found[2]) }])
      }
      const options = { prompt: "go", tools, strict: false, maxTurns: 100 }
      const layer = ScriptedModel.layer(reader)
      const first = yield* Effect.provide(Agent.run(options), layer)
      assert.isBelow(text.length, log.length)
      // applications keep conversations as JSON
      const stored = yield* Schema.decodeEffect(Prompt.Prompt)(
        JSON.parse(JSON.stringify(yield* Schema.encodeEffect(Prompt.Prompt)(first.history)))
      )
      const prompt = Prompt.concat(stored, "And the rest?")
      yield* Effect.provide(Agent.run({ ...options, prompt }), layer)
      assert.isTrue(text === log)
    })
  )
})

describe("all results of a turn", () => {
  it.effect("together stay within their limit, whatever their kinds are", () =>
    Effect.gen(function* () {
      const names = tools.map(({ name }) => name)
      for (const turn of [20_000, 100_000]) {
        const script = [names.map((call) => ({ call })), "Done."] as const
        const results = yield* run([...script], { resultLimits: { turn } })
        assert.isAtMost(lengthOf(results), turn)
        assert.strictEqual(results.find(({ name }) => name === "short")!.result, "all of it")
      }
    })
  )

  it.effect("leave room for each other, if the model reads on in several", () =>
    Effect.gen(function* () {
      const more = Array.from(
        { length: 9 },
        (_, i) => [`m${i}`, "toolscope_read_more", { id: "r", from: i * 1_000 }] as const
      )
      const results = yield* run([calls(["r", "read"]), calls(...more), "Done."], { resultLimits: { turn: 60_000 } })
      assert.isAtMost(lengthOf(results.slice(1)), 60_000)
      for (const [i, { result }] of results.slice(1).entries())
        assert.isTrue(String(result).startsWith(log.slice(i * 1_000, i * 1_000 + 5_000)))
    })
  )
})

describe("the parts that a tool shows to the model", () => {
  it.effect("are cut if they are text, however many, and kept if they are files", () =>
    Effect.gen(function* () {
      const image = "A".repeat(100_000)
      const Shoot = AiTool.make("shoot", {
        success: Schema.String,
        toModelOutput: (text: string) => [
          ...text.split("\n").map((text) => Prompt.textPart({ text })),
          Prompt.filePart({ mediaType: "image/png", data: image })
        ]
      }).annotate(AiTools.Contract, Contract.readOnly)
      const kit = Toolkit.make(Shoot)
      const end = yield* Agent.run({ prompt: "go", tools: kit }).pipe(
        Effect.provide(kit.toLayer({ shoot: () => Effect.succeed(log) })),
        Effect.provide(ScriptedModel.layer([[{ call: "shoot" }], "Done."]))
      )
      const [text, file] = resultsIn(end.history)[0]!.modelOutput as ReadonlyArray<{ text: string; data: string }>
      assert.match(text!.text, /are left out/)
      assert.isAtMost(text!.text.length, 50_000)
      assert.strictEqual(file!.data, image)
    })
  )
})

describe("a tool that is added while the agent runs", () => {
  it.effect("can be called in the next turn", () =>
    Effect.gen(function* () {
      const Weather = returning("weather", "sunny")
      const list: Array<Tool.Any> = []
      const Install = Tool.make("install", {
        contract: Contract.readOnly,
        handler: () => Effect.sync(() => void list.push(Weather))
      })
      list.push(Install)
      const results = yield* run([calls(["1", "install"]), calls(["2", "weather"]), "Done."], { tools: list })
      assert.strictEqual(results[1]!.result, "sunny")
    })
  )
})
