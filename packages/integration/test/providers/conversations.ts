/**
 * Seeded chats with odd text, names, files and stream errors.
 */
import { assert } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { type LanguageModel, Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Answer } from "./completions.ts"
import { brokenPicture, forbiddenText } from "./providerRules.ts"

/** A server of one API, and the provider package in front of it. */
export interface Provider {
  readonly start: (
    answer: (request: any) => Answer
  ) => Effect.Effect<Layer.Layer<LanguageModel.LanguageModel>, never, Scope.Scope>
  readonly toolsIn: (request: any) => ReadonlyArray<string>
  /** The documented rules that a request breaks. */
  readonly faultsOf: (request: any) => Iterable<string>
  /** Rules that no client can know in advance. Each chat meets two. */
  readonly ownRules: ReadonlyArray<(request: any) => Answer | undefined>
}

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

const oddAnswer = (pick: Pick, tools: ReadonlyArray<string>): Answer => {
  const offered = tools.filter((name) => name !== "pay")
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

export const converse = (seed: number, { faultsOf, ownRules, start, toolsIn }: Provider) =>
  Effect.gen(function* () {
    const pick = picker(seed)
    const [paid, faults]: [Array<string>, Array<string>] = [[], []]
    let isCalm = false
    const own = [pick(ownRules), pick(ownRules)]
    const model = yield* start((request) => {
      const found = [...faultsOf(request)]
      faults.push(...found)
      if (found.length > 0) return { status: 400 }
      return (
        own[0]!(request) ?? own[1]!(request) ?? (isCalm ? { text: "Still here." } : oddAnswer(pick, toolsIn(request)))
      )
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
      Effect.andThen(Agent.send(log, "chat", message), Effect.provide(Session.run(agent, { id: "chat", log }), model))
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
