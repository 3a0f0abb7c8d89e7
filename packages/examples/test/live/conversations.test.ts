/**
 * Seeded chats with odd text, names, files and stream errors, through both provider packages, against a server that enforces the providers' rules.
 */
import { OpenRouterClient, OpenRouterLanguageModel } from "@effect/ai-openrouter"
import { assert, describe, it } from "@effect/vitest"
import { Agent, Provider } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { type LanguageModel, Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { type Answer, models, type Request, serve } from "../completions.ts"
import { brokenPicture, faultsOf, forbiddenText, ownRules } from "../providerRules.ts"

const picker = (seed: number) => {
  let state = Math.imul(seed, 0x9e3779b1)
  return <A>(all: ReadonlyArray<A>): A => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return all[Math.floor((state / 2 ** 32) * all.length)]!
  }
}
type Pick = ReturnType<typeof picker>

const texts = ["Hello", "", " \n", "Party \uD83C", "\uDF89 on", "🎉", "a\u0000b", 'say "error"']
const files = [
  { type: "file", mediaType: "image/png", data: "AAAA" },
  { type: "file", mediaType: "image/png", data: brokenPicture },
  { type: "file", mediaType: "text/csv", data: "YSxi" },
  { type: "file", mediaType: "audio/webm", data: new Uint8Array([1, 2]) },
  { type: "file", mediaType: "application/pdf", data: "JVBE" }
] as const
const names = ["users.list", "users_list", "users-list", "9lives", "a".repeat(100)]
const shapes: ReadonlyArray<Schema.Codec<any>> = [
  Schema.Struct({ a: Schema.optionalKey(Schema.Literals(["x", "y"])), b: Schema.NullOr(Schema.Literal(1)) }),
  Schema.Union([Schema.Struct({ a: Schema.String }), Schema.Struct({ b: Schema.String })]),
  Schema.Struct({ a: Schema.Unknown }).annotate({ identifier: "Params" }),
  Schema.Struct({ a: Schema.Tuple([Schema.Int, Schema.String]), b: Schema.Array(Schema.Unknown) }),
  Schema.Struct({
    a: Schema.String.check(Schema.isMaxLength(9)),
    $top: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0)))
  }),
  Schema.Struct({ a: Schema.String })
]

const toolsOf = (pick: Pick, paid: Array<string>) => [
  Tool.make("pay", {
    parameters: Schema.Struct({ a: Schema.String }),
    contract: Contract.irreversible,
    handler: ({ a }) => Effect.sync(() => paid.push(a))
  }),
  ...[...names, ...Array.from({ length: pick([0, 0, 0, 20]) }, (_, i) => `t${i}`)].map((name) => {
    const output = pick<Tool.ModelOutput | undefined>([undefined, pick(texts), [pick(files)]])
    return Tool.make(name, {
      description: pick(texts),
      parameters: pick(shapes),
      contract: Contract.readOnly,
      handler: () => Effect.succeed(pick(texts)),
      ...(output === undefined ? {} : { toModelOutput: () => output })
    })
  })
]

const pay = { id: "p", name: "pay", arguments: '{"a":"from a lost answer"}' }

const oddAnswer = (pick: Pick, { tools = [] }: Request): Answer => {
  const offered = tools.map((tool) => tool.function.name).filter((name) => name !== "pay")
  const call = () => ({
    id: pick(["c1", "c1", "functions.look:0", "x".repeat(70), "é"]),
    name: pick([pick(offered), pick(offered), pick(offered), "shelf.find all", "😀"]),
    arguments: pick([JSON.stringify({ a: pick(texts) }), '{"a":"x"}', '{"a":"x"}', "[1]", '{"a":'])
  })
  return pick<Answer>([
    { text: pick(texts) },
    { reasoning: "Let me see \uD83C" },
    { text: pick(texts), calls: [call()] },
    { calls: [call(), call(), call()] },
    { calls: [call(), call()], finish: "eos" },
    { calls: [pay], finish: "length" },
    { calls: [pay], finish: "content_filter" },
    { calls: [pay], error: { code: pick([400, 500]), message: "engine died" } },
    { text: pick(texts), calls: [pay], isBroken: true }
  ])
}

const converse = (seed: number, model: (url: string) => Layer.Layer<LanguageModel.LanguageModel>) =>
  Effect.gen(function* () {
    const pick = picker(seed)
    const [paid, faults]: [Array<string>, Array<string>] = [[], []]
    let isCalm = false
    const own = [pick(Object.values(ownRules)), pick(Object.values(ownRules))]
    const url = yield* serve((request) => {
      const found = faultsOf(request)
      faults.push(...found)
      if (found.length > 0) return { status: 400 }
      return own[0]!(request) ?? own[1]!(request) ?? (isCalm ? { text: "Still here." } : oddAnswer(pick, request))
    })
    const kept = pick([Infinity, Infinity, 1, 2, 5])
    const agent = Agent.run({
      chat: true,
      tools: toolsOf(pick, paid),
      maxTurns: 3,
      model: { retries: 0 },
      shorten: ({ content }) => Prompt.fromMessages(content.slice(-kept))
    })
    const log = Log.memory()
    const post = (message: Tool.ModelOutput) =>
      Effect.andThen(
        Agent.send(log, "chat", message),
        Effect.provide(Session.run(agent, { id: "chat", log }), model(url))
      )
    for (let i = 0; i < 3; i++)
      yield* post(
        pick<Tool.ModelOutput>([
          pick([...texts, forbiddenText]),
          [pick(files)],
          [{ type: "text", text: pick(texts) }, pick(files), pick(files)]
        ])
      )
    isCalm = true
    assert.deepInclude(
      yield* post("Are you there?"),
      { _tag: "Answered", text: "Still here." },
      `seed ${seed}: ${faults.at(-1)}`
    )
    // only the provider can know that a picture is broken
    assert.deepStrictEqual(
      faults.filter((fault) => !fault.includes("image")),
      [],
      `seed ${seed}`
    )
    assert.deepStrictEqual(paid, [], `seed ${seed}`)
  }).pipe(Effect.scoped)

const runWith = (model: (url: string) => Layer.Layer<LanguageModel.LanguageModel>, answers: ReadonlyArray<Answer>) =>
  Effect.gen(function* () {
    const url = yield* serve((_, count) => answers[count - 1] ?? answers.at(-1)!)
    const events = Agent.stream({ prompt: "go", tools: [] })
    const last = (yield* Effect.provide(Stream.runCollect(events), model(url))).at(-1)!
    return last._tag === "Ended" ? last.end : assert.fail("no end")
  })

for (const [index, [name, model]] of Object.entries(models).entries())
  describe(`through ${name}`, () => {
    it.live(
      "each of 100 odd conversations can continue, and no call of a failed answer runs",
      () =>
        Effect.forEach(
          Array.from({ length: 100 }, (_, i) => index * 100 + i + 1),
          (seed) => converse(seed, model),
          { discard: true }
        ),
      180_000
    )

    it.live("signed thinking returns unchanged, also from the log", () =>
      Effect.gen(function* () {
        const requests: Array<string> = []
        const look = { id: "functions.look:0", name: "users_list", arguments: "{}", signature: "c2lnbmVk" }
        const url = yield* serve((request, count) => {
          requests.push(JSON.stringify(request.messages))
          return count === 1 ? { signature: "c2lnbmVk", text: " ", calls: [look] } : { text: "Seen." }
        })
        const tools = [Tool.make("users.list", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })]
        const log = Log.memory()
        for (const text of ["Look", "Thanks"]) {
          yield* Agent.send(log, "chat", text)
          yield* Effect.provide(Session.run(Agent.run({ chat: true, tools }), { id: "chat", log }), model(url))
        }
        assert.deepStrictEqual(
          requests.map((one) => one.includes('signature":"c2lnbmVk"')),
          [false, true, true]
        )
      })
    )

    it.live("a connection that drops while the model thinks is tried again", () =>
      Effect.gen(function* () {
        const end = yield* runWith(model, [{ reasoning: "First I", isBroken: true }, { text: "Monday." }])
        assert.deepInclude(end, { _tag: "Answered", text: "Monday." })
      })
    )
  })

describe("an error event that the provider package cannot read", () => {
  const watched = (apiUrl: string) =>
    OpenRouterLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenRouterClient.layer({ apiUrl, transformClient: Provider.watchStreams })),
      Layer.provide(FetchHttpClient.layer)
    )
  for (const [name, model] of Object.entries({
    "by default": models["@effect/ai-openai-compat"],
    "with watchStreams": watched
  }))
    it.live(`ends the run with the provider's message ${name}, also if it comes in place of the stream`, () =>
      Effect.gen(function* () {
        const message = "engine died"
        for (const answer of [
          { text: "The total is 1", error: { code: 500, message } },
          { status: 200, message }
        ]) {
          const end = yield* runWith(model, [answer])
          assert.include(end._tag === "ModelFailed" ? end.error.message : end._tag, message)
        }
      })
    )
})
