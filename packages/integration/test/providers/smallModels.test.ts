/**
 * The replies of llama-server with a small model. Their numbers and messages are those of the real server.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { type ChatsOptions, createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { jsonSchema, tool } from "ai"
import { Effect, ExecutionPlan, Fiber, Layer, Schema, Stream } from "effect"
import { Tool as AiTool, LanguageModel, Prompt, Toolkit } from "effect/ai"
import { TestClock } from "effect/testing"
import { onTestFinished, vi } from "vitest"
import { calling, endpoint, providers, refusal, type Reply, run, says } from "./endpoints.ts"

const offers = Array.from({ length: 150 }, (_, i) => `Offer ${i}: a lamp of brass with a green shade, ${49 + i} euros.`)
const Price = Tool.make("price", { contract: Contract.readOnly, handler: () => Effect.succeed(offers.join("\n")) })
const tools = [Price]

const input = (prompt_tokens: number, more?: object) => ({
  prompt_tokens,
  completion_tokens: 9,
  total_tokens: prompt_tokens + 9,
  ...more
})
const isAboutTools = (warning: string): boolean => warning.includes("cannot have seen its tools")
const description = "Adds a line to the notes of the user. ".repeat(40)
const add = AiTool.make("add", { description })

describe.each(providers)("a server that drops the tools, over %s", (provider) => {
  const warningsOf = async (reply: (count: number) => Reply, program: Effect.Effect<any, any, any>) => {
    const handlers = Toolkit.make(add).toLayer({ add: () => Effect.void })
    const model = endpoint((_, count) => reply(count)).layers[provider]
    const { error, warnings } = await run(program, Layer.merge(model, handlers))
    assert.isUndefined(error)
    return warnings.filter(isAboutTools).length
  }
  const clerk = Agent.make("clerk", { tools }).run("Add bread to my notes")
  const claims = () => says("Bread is added.", input(36))

  it("warns once, for an agent and under runCalls", async () => {
    const ownLoop = LanguageModel.generateText({ prompt: "Add bread", toolkit: Toolkit.make(add) })
    assert.strictEqual(await warningsOf(claims, Effect.andThen(clerk, clerk)), 1)
    assert.strictEqual(await warningsOf(claims, ownLoop.pipe(AiTools.runCalls())), 1)
  })

  it.each([
    ["a whole request", input(616)],
    ["cached input", input(616, { prompt_tokens_details: { cached_tokens: 604 } })],
    ["a cache outside the input", input(36, { prompt_tokens_details: { cached_tokens: 580 } })],
    ["a usage of zero", input(0)]
  ])("does not warn of %s", async (_, usage) => {
    assert.strictEqual(await warningsOf(() => says("Hello.", usage), clerk), 0)
  })

  it("does not warn of deferred tools, of a turn without calls, or after a call", async () => {
    const deferred = Toolkit.make(add.annotate(AiTool.DeferLoading, true))
    const lean = Agent.make("clerk", { tools: deferred, declares: { plans: false } }).run("Hello")
    const closing = Agent.make("clerk", { tools, beforeTurn: () => ({ toolChoice: "none" }) }).run("Hello")
    assert.strictEqual(await warningsOf(claims, Effect.andThen(lean, closing)), 0)
    assert.strictEqual(await warningsOf((count) => (count === 1 ? calling(["price", {}]) : claims()), clerk), 0)
  })
})

it.each<[string, Partial<ChatsOptions>, boolean]>([
  ["no active tool", { activeTools: [] }, false],
  ["a step that allows no call", { prepareStep: () => ({ toolChoice: "none" }) }, false],
  ["dropped tools", {}, true]
])("a chat judges the request that it has sent: %s", async (_, options, warns) => {
  const printed = vi.spyOn(console, "error").mockImplementation(() => {})
  onTestFinished(() => printed.mockRestore())
  const model = endpoint(() => says("Bread is added.", input(36))).sdkModel
  const own = { add: tool({ description, inputSchema: jsonSchema({ type: "object" }), execute: () => "added" }) }
  await using chats = await createChats({ model, tools: own, log: ":memory:", ...options })
  await chats.send("7", "Add bread", { owner: "ada", id: "first" })
  assert.strictEqual(isAboutTools(printed.mock.calls.join()), warns)
})

const full = () => refusal("request (4485 tokens) exceeds the available context size (2048 tokens), try increasing it")
const resultsIn = ({ messages }: any): Array<string> =>
  messages.filter(({ role }: any) => role === "tool").map(({ content }: any) => content)

/** Refuses more than `room` characters of results, and otherwise gives the next reply. */
const smallContext = (room: number, ...replies: Array<Reply>) =>
  endpoint((request) => (resultsIn(request).join("").length > room ? full() : (replies.shift() ?? says("49 euros."))))

describe.each(providers)("a result that does not fit the context, over %s", (provider) => {
  const resultLimits = { onOverflow: "cut" } as const
  const ask = (options?: object) => Agent.run({ prompt: "How much?", tools, resultLimits, ...options })

  it("fails the run by default, with an error that names the option", async () => {
    const { layers, requests } = smallContext(2_000, calling(["price", {}]))
    const { value } = await run(ask({ resultLimits: {} }), layers[provider])
    assert.deepStrictEqual([value._tag, requests.length], ["ModelFailed", 2])
    assert.match(value.error.message, /exceeds the available context size.*onOverflow: "cut"/s)
  })

  it("is cut, stays cut, and can be read on", async () => {
    const more = calling(["toolscope_read_more", { id: "call_0-cut", from: 8_400 }])
    const { layers, requests } = smallContext(2_000, calling(["price", {}]), more)
    const { value } = await run(ask(), layers[provider])
    assert.strictEqual(value.text, "49 euros.")
    const [excerpt, rest] = resultsIn(requests.at(-1))
    assert.deepStrictEqual([requests.length, excerpt], [5, resultsIn(requests[3])[0]])
    assert.match(excerpt!, /Offer 0:.*call_0-cut.*Offer 149:/s)
    assert.include(rest, "Offer 148:")
    assert.include(JSON.stringify(value.history), "Offer 75:")
  })

  it("ends the run after a few cuts", async () => {
    const { layers, requests } = smallContext(10, calling(["price", {}]))
    const { value } = await run(ask(), layers[provider])
    assert.deepStrictEqual([value._tag, requests.length], ["ModelFailed", 5])
  })

  it("goes whole to the next model of a fallback", async () => {
    const [small, large] = [smallContext(2_000, calling(["price", {}])), smallContext(Infinity)]
    const plan = ExecutionPlan.make({ provide: small.layers[provider] }, { provide: large.layers[provider] })
    await run(ask(), Agent.fallback(plan))
    assert.strictEqual(small.requests.length, 2)
    assert.include(resultsIn(large.requests[0])[0], "Offer 75:")
  })

  it("is not cut inside an ExecutionPlan of the application, whose next model may read it whole", async () => {
    const price = calling(["price", {}])
    const [small, large] = [smallContext(2_000, price), smallContext(Infinity, price)]
    const plan = ExecutionPlan.make({ provide: small.layers[provider] }, { provide: large.layers[provider] })
    await run(
      Effect.withExecutionPlan(Agent.make("clerk", { tools, resultLimits }).run("How much?"), plan),
      Layer.empty as Layer.Layer<any>
    )
    assert.strictEqual(small.requests.length, 2)
    assert.include(resultsIn(large.requests.at(-1))[0], "Offer 75:")
  })

  it("is not cut without resultLimits, and the model gets no tool to read on", async () => {
    const { layers, requests } = smallContext(2_000, calling(["price", {}]))
    const options = { resultLimits: { ...resultLimits, call: Infinity, turn: Infinity }, declares: { plans: false } }
    const { value } = await run(ask(options), layers[provider])
    assert.deepStrictEqual([value._tag, requests.length], ["ModelFailed", 2])
    assert.deepStrictEqual(
      requests[0].tools.map((one: any) => one.function.name),
      ["price"]
    )
  })
})

describe.each(providers)("calls that cannot be parsed, over %s", (provider) => {
  it("an agent tells the model what its server could not read", async () => {
    const message = 'Failed to parse input at pos 52: ; {"name": "price"}'
    const { layers, requests } = endpoint((_, count) => (count === 1 ? refusal(message, 500) : says("Sorry.")))
    const program = Effect.gen(function* () {
      const fiber = yield* Effect.forkChild(Agent.run({ prompt: "How much?", tools }))
      while (fiber.pollUnsafe() === undefined) {
        yield* Effect.promise(() => new Promise(setImmediate))
        yield* TestClock.adjust(100)
      }
      return yield* Fiber.join(fiber)
    })
    const { value } = await run(program, Layer.merge(layers[provider], TestClock.layer()))
    assert.match(
      JSON.stringify(requests[1].messages),
      /How much.*none of its calls ran: Failed to parse input at pos 52/
    )
    assert.notInclude(JSON.stringify(value.history), "Failed to parse")
  })

  const parameters = Schema.Struct({ room: Schema.optionalKey(Schema.String) })
  const dim = AiTool.make("dim", { parameters, needsApproval: ({ room }) => room !== "hall" })
  const toolkit = Toolkit.make(dim.annotate(AiTools.Contract, Contract.idempotent))
  const request = { prompt: "Dim the lights", toolkit }

  it.each([
    ["generateText", Effect.map(LanguageModel.generateText(request), ({ content }) => content)],
    ["streamText", Stream.runCollect(LanguageModel.streamText(request))]
  ])("%s under runCalls runs the good sibling, and gives both a result", async (_, generate) => {
    const dimmed: Array<unknown> = []
    const handlers = toolkit.toLayer({ dim: ({ room }) => Effect.sync(() => void dimmed.push(room)) })
    const { layers } = endpoint(() => calling(["dim", '{"room":"attic"}{"room":"cellar"}'], ["dim", { room: "hall" }]))
    const loop = (generate as Effect.Effect<any>).pipe(AiTools.runCalls())
    const { value } = await run(loop, Layer.merge(layers[provider], handlers))
    const [answer, results] = Prompt.fromResponseParts(value).content as Array<any>
    assert.deepStrictEqual(dimmed, ["hall"])
    assert.deepStrictEqual(
      answer.content.map(({ params }: any) => typeof params),
      ["object", "object"]
    )
    assert.deepStrictEqual(
      results.content.map(({ id, isFailure }: any) => [id, isFailure]),
      [
        ["call_0", true],
        ["call_1", false]
      ]
    )
    assert.include(JSON.stringify(results), "the arguments are not JSON")
  })
})

it.each(["data: [DONE]\n", "data: [DONE]"])("a stream that ends with %j is whole", async (end) => {
  const streamed = (reply: any): Response => {
    const choices = [
      { index: 0, delta: reply.message, finish_reason: reply.message.tool_calls ? "tool_calls" : "stop" }
    ]
    const body = `data: ${JSON.stringify({ id: "r", created: 1, model: "m", choices })}\n\n${end}`
    return new Response(body, { headers: { "content-type": "text/event-stream" } })
  }
  const model = () => endpoint((_, count) => streamed(count === 1 ? calling(["price", {}]) : says("49 euros.")))
  const { value } = await run(Agent.make("clerk", { tools }).run("How much?"), model().layers.compat)
  assert.strictEqual(value, "49 euros.")
  const toolkit = Toolkit.make(AiTool.make("price"))
  const parts = LanguageModel.streamText({ prompt: "How much?", toolkit }).pipe(AiTools.runCalls(), Stream.runCollect)
  const own = await run(parts, Layer.merge(model().layers.compat, toolkit.toLayer({ price: () => Effect.void })))
  assert.isTrue(own.value.some(({ type }: any) => type === "tool-result"))
})

describe("maxEqualTurns stops a stuck model", () => {
  it("in each message of a chat", async () => {
    let sent = 0
    const model = endpoint(() => calling(["mail", {}])).sdkModel
    const mail = tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => ++sent })
    await using chats = await createChats({ model, tools: { mail }, log: ":memory:", maxEqualTurns: 2 })
    const ends: Array<unknown> = []
    for (const id of ["first", "second"]) ends.push((await chats.send("7", "Mail the team", { owner: "ada", id })).end)
    assert.deepStrictEqual([ends, sent], [["LoopDetected", "LoopDetected"], 4])
  })

  it("in a sub-agent, whose caller reads why", async () => {
    let sent = 0
    const Mail = Tool.make("mail", { contract: Contract.command(), handler: () => Effect.sync(() => ++sent) })
    const Clerk = Agent.make("clerk", { tools: [Mail], maxEqualTurns: 2 })
    const { layers } = endpoint((request) => {
      if (request.tools.some((one: any) => one.function.name === "mail")) return calling(["mail", {}])
      const [result] = resultsIn(request)
      return result === undefined ? calling(["clerk", { task: "Mail the team" }]) : says(result)
    })
    const { value } = await run(Agent.make("boss", { tools: [Clerk] }).run("Tell the team"), layers.compat)
    assert.include(value, "kept making the same calls")
    assert.strictEqual(sent, 2)
  })
})
