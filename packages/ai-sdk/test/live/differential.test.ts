/**
 * `createChats` beside `streamText`, on generated streams: the page, the history after a restart and the next request agree.
 */
import {
  dynamicTool,
  isStepCount,
  readUIMessageStream,
  streamText,
  tool,
  type ToolSet,
  toUIMessageStream,
  type UIMessage
} from "ai"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { assert, it } from "vitest"
import * as z from "zod"
import { isThorough } from "../../../../scripts/vitest/effort.ts"
import { fileOfLog, gate, open } from "./chats.ts"
import { claude, marked, plain, type Reply, type Script } from "./claude.ts"
import { call, playing, type RawPart } from "./streams.ts"

const inputSchema = z.object({})
const file = { mediaType: "image/png", data: { type: "data", data: "iVBORw0KGgo=" } } as const
const outputs = [
  { type: "text", value: "four" },
  { type: "json", value: "four" },
  { type: "json", value: { n: 4 }, providerOptions: { acme: { cache: true } } },
  { type: "error-text", value: "none" },
  {
    type: "content",
    value: [
      { type: "file", filename: "a.png", ...file },
      { type: "custom", providerOptions: { acme: { tool: "x" } } }
    ]
  }
]
const own: ToolSet = {
  plain: tool({ inputSchema, metadata: { group: "a" }, execute: () => ({ n: 4 }) }),
  dynamic: dynamicTool({ inputSchema, execute: () => "four" }),
  ...Object.fromEntries(
    outputs.map((output, i) => [
      `summed${i}`,
      tool({ inputSchema, execute: () => [4], toModelOutput: () => output as never })
    ])
  )
}
const tools = {
  ...own,
  search: { type: "provider", id: "acme.search", args: {}, isProviderExecuted: true, inputSchema }
} as ToolSet

interface Dice {
  readonly id: string
  readonly pick: <A>(all: ReadonlyArray<A>) => A
  /** Sometimes has metadata of the provider. */
  readonly more: () => object
}

type Make = (dice: Dice) => Array<RawPart>

const block =
  (kind: "reasoning" | "text"): Make =>
  ({ id, more, pick }) => [
    { type: `${kind}-start`, id, providerMetadata: { acme: { id } } },
    ...pick([["one"], ["one ", "two"]]).map((delta) => ({ type: `${kind}-delta`, id, delta, ...more() }) as const),
    { type: `${kind}-end`, id, ...more() }
  ]

const written = (id: string, toolName: string, more: object): Array<RawPart> => [
  { type: "tool-input-start", id, toolName, ...more },
  { type: "tool-input-delta", id, delta: "{}" },
  { type: "tool-input-end", id },
  call(id, toolName, more)
]

/** A new type of part in the SDK fails the type check here, until it has a generator or a reason. */
const makers: Record<RawPart["type"], Make | string> = {
  "text-start": block("text"),
  "reasoning-start": block("reasoning"),
  "tool-input-start": ({ id, more, pick }) => written(id, pick(Object.keys(own)), more()),
  "tool-call": ({ id, more, pick }) => [call(id, pick(Object.keys(own)), more())],
  "tool-result": ({ id, more, pick }) => {
    const result = { type: "tool-result", toolCallId: id, toolName: "search" } as const
    return [
      ...written(id, "search", { providerExecuted: true, ...more() }).slice(pick([0, 3])),
      ...pick([[], [{ ...result, result: "soon", preliminary: true }]]),
      {
        ...result,
        result: pick<string | { hits: number }>(["none", { hits: 2 }]),
        isError: pick([false, true]),
        ...more()
      }
    ]
  },
  source: ({ id, more, pick }) => [
    pick<RawPart>([
      { type: "source", sourceType: "url", id, url: "https://example.invalid/a", ...more() },
      { type: "source", sourceType: "document", id, title: "A", mediaType: "text/plain", filename: "a.txt", ...more() }
    ])
  ],
  file: ({ more }) => [{ type: "file", ...file, ...more() }],
  "reasoning-file": ({ more }) => [{ type: "reasoning-file", ...file, ...more() }],
  custom: ({ more }) => [{ type: "custom", kind: "acme.mark", ...more() }],
  "response-metadata": ({ id }) => [{ type: "response-metadata", id }],
  "stream-start": () => [{ type: "stream-start", warnings: [] }],
  ping: () => [{ type: "ping" }],
  raw: () => [{ type: "raw", rawValue: 1 }],
  "text-delta": "in a block",
  "text-end": "in a block",
  "reasoning-delta": "in a block",
  "reasoning-end": "in a block",
  "tool-input-delta": "in a call",
  "tool-input-end": "in a call",
  finish: "ends every answer",
  error: "its text is hidden on purpose",
  "tool-approval-request": "needs a reply: see hosted.test.ts"
}

/** Each answer has every kind of part, and neighbours overlap. Only the last has no calls of ours. */
const answersOf = (seed: number): Array<Array<RawPart>> => {
  const numbers = Effect.runSync(Random.withSeed(Effect.replicateEffect(Random.next, 2_000), seed))
  const below = (n: number) => Math.floor(numbers.pop()! * n)
  const pick: Dice["pick"] = (all) => all[below(all.length)]!
  const more = () => pick([{}, { providerMetadata: { acme: { [pick(["a", "b"])]: below(100) } } }])
  return [false, false, true].map((isLast) => {
    const runs: Array<Array<RawPart>> = []
    for (const [type, make] of Object.entries(makers))
      if (typeof make !== "string" && !(isLast && /^tool-(call|input)/.test(type)))
        runs.splice(below(runs.length + 1), 0, make({ id: `id_${String(below(1e15)).padStart(20, "0")}`, more, pick }))
    const parts: Array<RawPart> = []
    // our calls keep the order in which they begin, so they do not overlap each other
    const calls = runs.filter(([part]) => "toolName" in part! && part.toolName in own)
    for (let left = runs; left.length > 0; left = left.filter(({ length }) => length > 0))
      parts.push(pick(left.slice(0, calls.includes(left[0]!) && calls.includes(left[1]!) ? 1 : 2)).shift()!)
    return parts
  })
}

const json = (value: unknown): any =>
  JSON.parse(JSON.stringify(value, (key, u: unknown) => (key === "providerExecuted" && u === false ? undefined : u)))

/** Leaves out the deliberate differences: our marks on a call, and the ids of blocks. */
const partsOf = ({ parts }: UIMessage): unknown =>
  json(parts).map(
    ({ id: _, providerExecuted, toolMetadata: { outcome, ...toolMetadata } = {} as any, ...part }: any) => ({
      ...part,
      toolMetadata,
      isProviders: providerExecuted === true && outcome === undefined
    })
  )

it.each(Array.from({ length: isThorough ? 100 : 6 }, (_, seed) => (seed + 25) % 100))(
  "agrees with streamText on seed %i",
  async (seed) => {
    const answers = answersOf(seed)
    const control = playing(answers)
    const first = { role: "user", content: "One" } as const
    const result = streamText({ model: control, tools, messages: [first], stopWhen: isStepCount(5) })
    const stream = toUIMessageStream({ stream: result.stream, tools, sendSources: true })
    let wanted: unknown
    for await (const message of readUIMessageStream({ stream, terminateOnError: true })) wanted = partsOf(message)
    await streamText({
      model: control,
      tools,
      messages: [first, ...(await result.responseMessages), { role: "user", content: "Two" }]
    }).text

    const options = { log: fileOfLog(), model: playing(answers), tools, showValues: true, holdRepeats: false }
    const before = await open([], options)
    const page = before.useChat()
    await page.sendMessage({ text: "One" })
    assert.isUndefined(page.error)
    assert.deepStrictEqual(partsOf(page.messages[1]!), wanted)
    await before.chats.close()

    const after = await open([], options)
    const messages = await after.history()
    assert.deepStrictEqual(partsOf(messages[1]!), wanted)
    await after.useChat({ messages }).sendMessage({ text: "Two" })
    const [ours, theirs] = [options.model, control].map(({ doStreamCalls }) =>
      json(doStreamCalls.map(({ prompt }) => prompt))
    )
    assert.deepStrictEqual(ours, theirs)
  }
)

/** `ending` lets the slow call end once the model has given this reply. */
const withAsyncTools: Record<string, (ending: (reply: Reply) => Script[number]) => Script> = {
  "work and a wait beside a slow call": (ending) => [[["tests"], ["list"]], [["list"]], ending([["wait"]])],
  "an answer that comes too early": (ending) => [[["tests"]], ending("They run.")],
  "a wait that times out": (ending) => [[["tests"]], [["wait", { timeout_seconds: 0.01 }]], ending([["wait"]])],
  "a wait for nothing": () => [[["wait"]], [["list"]]],
  "a slow call at the limit of steps": (ending) => [[["tests"]], [["list"]], [["list"]], ending([["list"]])]
}

it.each(Object.keys(withAsyncTools))("agrees with streamText on %s", async (name) => {
  const setUp = () => {
    const tested = gate()
    const api = claude(withAsyncTools[name]!((reply) => () => (setTimeout(tested.open, 100), reply)))
    const tools = { tests: marked(() => tested.then(() => "green")), list: plain(() => "two"), wait: api.wait }
    const steps: Array<unknown> = []
    const namesIn = (all: Array<any>) => all.map(({ input, toolName }) => toolName + JSON.stringify(input)).sort()
    const onStepEnd = ({ stepNumber }: any) => void steps.push(stepNumber)
    const onEnd = (end: any) =>
      void steps.push(...end.steps.map(({ toolCalls, toolResults }: any) => [namesIn(toolCalls), namesIn(toolResults)]))
    return { api, steps, options: { model: api.model, tools, onEnd, onStepEnd } }
  }
  // the words of a wait are our own, and only `convertToModelMessages` reads the order of results
  const shown = (message: UIMessage) =>
    (partsOf(message) as Array<any>).map(({ lateToolCallIds: _, runningToolResults: __, ...part }) =>
      part.type === "tool-wait" ? { ...part, output: typeof part.output } : part
    )
  const requests = ({ bodies, read }: ReturnType<typeof claude>) => bodies.map((_, at) => read(at).sort())

  const theirs = setUp()
  const { stream } = streamText({ ...theirs.options, prompt: "One", stopWhen: isStepCount(4) })
  let wanted: unknown
  for await (const message of readUIMessageStream({
    stream: toUIMessageStream({ stream, tools: theirs.options.tools })
  }))
    wanted = shown(message)

  const ours = setUp()
  const app = await open([], {
    ...ours.options,
    stopWhen: isStepCount(4),
    contracts: { tests: "readOnly", list: "readOnly" }
  })
  const page = app.useChat()
  await page.sendMessage({ text: "One" })
  assert.deepStrictEqual(shown(page.messages[1]!), wanted)
  assert.deepStrictEqual(shown((await app.history())[1]!), wanted)
  assert.deepStrictEqual(requests(ours.api), requests(theirs.api))
  assert.deepStrictEqual(ours.steps, theirs.steps)
})
