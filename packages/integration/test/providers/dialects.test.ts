/**
 * The dialects of compatible endpoints, through the real `@effect/ai-openai-compat`. The responses are model-written.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Chat } from "effect/ai"
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"

type Loop = (tools: ReadonlyArray<Tool.Any>) => Effect.Effect<unknown, unknown, any>

const ownLoop =
  (ask: (chat: Chat.Chat, toolkit: any) => ReturnType<Loop>): Loop =>
  (tools) => {
    const { layer, toolkit } = AiTools.toToolkit(tools)
    const twice = Effect.flatMap(Chat.fromPrompt("Go"), (chat) => Effect.replicateEffect(ask(chat, toolkit), 2))
    return twice.pipe(AiTools.runCalls({ early: true }), Effect.provide(layer))
  }

const agent: Loop = (tools) => Agent.run({ prompt: "Go", tools })
const streaming: Record<string, Loop> = {
  "an agent": agent,
  "an agent inside runCalls": (tools) => AiTools.runCalls()(agent(tools)),
  streamText: ownLoop((chat, toolkit) => Stream.runDrain(chat.streamText({ prompt: [], toolkit })))
}
const generateText = ownLoop((chat, toolkit) => chat.generateText({ prompt: [], toolkit }))

const body = (choice: object) => ({ id: "r", created: 1, model: "m", choices: [{ index: 0, ...choice }] })

const respond = (isStreamed: boolean, deltas: ReadonlyArray<object> | string): Response => {
  if (typeof deltas === "string") return new Response(deltas)
  if (!isStreamed) return Response.json(body({ message: Object.assign({}, ...deltas), finish_reason: "stop" }))
  const chunks = [...deltas.map((delta) => body({ delta })), body({ delta: {}, finish_reason: "stop" })]
  return new Response(
    [...chunks.map((one) => JSON.stringify(one)), "[DONE]"].map((one) => `data: ${one}\r\n\r\n`).join("")
  )
}

/** Returns the calls that ran, and the model's first answer as the endpoint got it back. */
const play = async (
  loop: Loop,
  deltas: ReadonlyArray<object> | string,
  refuse?: (answer: any) => string | undefined
) => {
  const seen = { ran: [] as Array<string>, answer: undefined as any }
  const tools = ["ping", "pong"].map((name) =>
    Tool.make(name, {
      parameters: Schema.Struct({ to: Schema.optionalKey(Schema.String) }),
      success: Schema.Number,
      contract: Contract.command(),
      handler: ({ to = "" }) => Effect.sync(() => seen.ran.push(`${name}(${to})`))
    })
  )
  const serve = ({ messages, stream }: any): Response => {
    if (messages.length === 1) return respond(stream, deltas)
    const message = refuse?.(messages[1])
    if (message !== undefined) return Response.json({ error: { message } }, { status: 400 })
    seen.answer = messages[1]
    return respond(stream, [{ content: "Done." }])
  }
  const client = HttpClient.make((request) => {
    const sent = new TextDecoder().decode((request.body as { body: Uint8Array }).body)
    return Effect.succeed(HttpClientResponse.fromWeb(request, serve(JSON.parse(sent))))
  })
  const model = OpenAiLanguageModel.layer({ model: "m" }).pipe(
    Layer.provide(OpenAiClient.layer({ apiUrl: "http://model.invalid" })),
    Layer.provide(Layer.succeed(HttpClient.HttpClient, client))
  )
  await Effect.runPromise(Effect.ignore(Effect.provide(loop(tools), model)) as Effect.Effect<void>)
  return seen
}

const piece = (name: string | null, text: string, id?: string, index?: number) => ({
  tool_calls: [{ id, index, function: { name, arguments: text } }]
})
const together = (...all: Array<ReturnType<typeof piece>>) => ({ tool_calls: all.flatMap((one) => one.tool_calls) })
const a = '{"to":"ä"}'
const b = '{"to":"b"}'
const two = [piece("ping", a, "1"), piece("ping", b, "2")]

const cases: ReadonlyArray<readonly [string, ReadonlyArray<object>, ran: string]> = [
  ["no index", two, "ping(ä) ping(b)"],
  ["no index and no id", [piece("ping", a), piece("ping", b)], "ping(ä) ping(b)"],
  [
    "one index, in pieces",
    [piece("ping", a, "1", 0), piece("ping", "", "2", 0), piece(null, '{"to"', "", 0), piece(null, ':"b"}', "", 0)],
    "ping(ä) ping(b)"
  ],
  ["no arguments", [piece("ping", "", "1"), piece("pong", "", "2")], "ping() pong()"],
  [
    "pieces that only ids tell apart",
    [piece("ping", "", "1"), piece("pong", "", "2"), piece(null, a, "1"), piece(null, b, "2")],
    "ping(ä) pong(b)"
  ],
  [
    "proper indexes, interleaved",
    [piece("ping", "", "1", 0), piece("pong", b, "2", 1), piece(null, a, "", 0)],
    "ping(ä) pong(b)"
  ],
  ["proper indexes, and equal calls", [piece("ping", a, "1", 0), piece("ping", a, "2", 1)], "ping(ä) ping(ä)"],
  [
    "a new id and the name in each piece",
    [piece("ping", '{"to"', "1"), piece("ping", ':"b"}', "2"), piece("ping", "", "3")],
    "ping(b)"
  ],
  ["copies of a call", [piece("ping", b, "1"), piece("ping", b), piece("ping", '{ "to": "b" }', "2")], "ping(b)"],
  ["all calls again at the end", [...two, together(piece("ping", a, "3"), piece("ping", b, "4"))], "ping(ä) ping(b)"],
  ["two versions of one call", [piece("ping", a, "1"), piece("ping", b, "1")], ""],
  ["a placeholder before the arguments", [piece("ping", "{}", "1"), piece("ping", b)], ""],
  ["a placeholder after the arguments", [piece("ping", b, "1", 0), piece("ping", "{}", undefined, 0)], ""]
]

for (const [name, loop] of Object.entries(streaming))
  it.each(cases)(`${name} runs no call twice, and all that are clear, of a stream with %s`, async (_, deltas, ran) => {
    assert.strictEqual((await play(loop, deltas)).ran.join(" "), ran)
  })

for (const [name, loop] of Object.entries({ ...streaming, generateText }))
  describe(name, () => {
    const call = piece("ping", b, "1", 0)

    it("reads Magistral's text", async () => {
      const content = [
        { type: "thinking", thinking: [{ type: "text", text: "Hm." }] },
        { type: "text", text: "At once." }
      ]
      const { answer, ran } = await play(loop, [{ content, ...call }])
      assert.deepStrictEqual([answer.content, ran], ["At once.", ["ping(b)"]])
    })

    it("returns Gemini's signature to OpenRouter", async () => {
      const reasoning_details = [{ type: "reasoning.encrypted", format: "google-gemini-v1", data: "c2lnbmVk" }]
      const { answer } = await play(loop, [call, { reasoning_details }])
      assert.deepStrictEqual(
        [answer.reasoning_details, answer.tool_calls[0].extra_content],
        [reasoning_details, undefined]
      )
    })

    it("leaves that signature out for a provider that refuses it", async () => {
      const reasoning_details = [{ type: "reasoning.encrypted", format: "google-gemini-v1", data: "c2lnbmVk" }]
      const refuse = (answer: unknown) => /reasoning_details|extra_content/.exec(JSON.stringify(answer))?.[0]
      const { answer, ran } = await play(loop, [call, { reasoning_details }], refuse)
      assert.deepStrictEqual([answer?.role, ran], ["assistant", ["ping(b)"]])
    })

    it("gives DeepSeek a reasoning where it had none", async () => {
      const refuse = ({ reasoning_content }: any) =>
        reasoning_content ? undefined : "Missing `reasoning_content` field"
      const { answer, ran } = await play(loop, [{ reasoning_content: "", ...call }], refuse)
      assert.deepStrictEqual([answer.reasoning_content, ran], [" ", ["ping(b)"]])
    })
  })

const line = (delta: object, finish_reason?: string) => `data: ${JSON.stringify(body({ delta, finish_reason }))}\n\n`
const finished = line(piece("ping", b, "1", 0), "tool_calls")

for (const [name, loop] of Object.entries(streaming))
  it.each([
    ["after its finish reason", line(piece("ping", b, "1", 0)) + line({}, "tool_calls"), "ping(b)"],
    ["after a call without arguments has finished", line(piece("ping", "", "1", 0)) + line({}, "stop"), "ping()"],
    ["after a comment and an empty chunk", `${finished}: alive\n\n${line({}).trim()}`, "ping(b)"],
    ["before any finish reason", line(piece("ping", b, "1", 0)), ""],
    ["after the name of a second call", finished + line(piece("pong", "", "2", 1)), ""],
    ["after a name with a finish reason", line(piece("ping", "", "1", 0), "tool_calls"), ""],
    ["inside arguments with a finish reason", finished + line(piece("pong", '{"to":"b', "2", 1), "tool_calls"), ""],
    ["inside a line", `${finished}data: {"id`, ""],
    ["after an error", `${finished}data: {"error":{"message":"down"}}\n\n`, ""]
  ])(`${name} runs all calls or none of a stream that ends without [DONE] %s`, async (_, stream, ran) => {
    assert.strictEqual((await play(loop, stream)).ran.join(" "), ran)
  })
