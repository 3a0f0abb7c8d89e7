/** The features of a model's calls, through the agent, the AI SDK's adapter and a chat. The model is scripted. */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { CodeMode } from "@toolscope/code"
import { Contract, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { contract as promiseContract } from "@toolscope/promise"
import { isStepCount, type LanguageModel, streamText, tool } from "ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import assert from "node:assert"
import * as z from "zod"
import { badGateway, type Feature, numbersBelow, typedValueOf } from "./feature.ts"

/** The model asks for `width` writes in each of `turns` turns. */
interface Script {
  readonly turns: number
  readonly width: number
  readonly execute: (i: number) => unknown
}

const send = (): string => "sent"

const scripts: ReadonlyArray<readonly [name: string, usualSize: number, script: (n: number) => Script]> = [
  ["turns with a write", 15, (n) => ({ turns: n, width: 1, execute: send })],
  ["writes in one turn", 30, (n) => ({ turns: 1, width: n, execute: send })],
  ["writes in doubt", 30, (n) => ({ turns: 2, width: n, execute: () => Promise.reject(badGateway) })],
  ["typed values in a result", 200, (n) => ({ turns: 1, width: 1, execute: () => numbersBelow(n).map(typedValueOf) })]
]

/** Counts the calls of a script, so that a run which has skipped some does not pass for a fast one. */
const countCalls = ({ execute, turns, width }: Script) => {
  let count = 0
  return {
    execute: ({ i }: { readonly i: number }) => (count++, Promise.resolve(execute(i))),
    check: Effect.sync(() => assert.strictEqual(count, turns * width))
  }
}

const contract = Contract.request({ landsWithin: 0 })
const parameters = Schema.Struct({ i: Schema.Int })

const prepareAgent = (script: Script) => {
  const { turns, width } = script
  const { check, execute } = countCalls(script)
  const callsOf = (turn: number) => numbersBelow(width).map((i) => ({ call: "write", params: { i: turn * width + i } }))
  const model = ScriptedModel.layer([...numbersBelow(turns).map(callsOf), "Done."])
  const tools = [Tool.fromPromise("write", { parameters, contract, execute })]
  return Effect.andThen(Effect.provide(Agent.run({ prompt: "Go", tools, maxTurns: turns + 2 }), model), check)
}

const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }

/** Unlike the SDK's mock, this model keeps no requests. */
const makeSdkModel = ({
  turns,
  width
}: Script): Exclude<LanguageModel, string> & { readonly specificationVersion: "v4" } => {
  let turn = 0
  const callOf = (i: number) => ({
    type: "tool-call",
    toolCallId: `c${i}`,
    toolName: "write",
    input: JSON.stringify({ i })
  })
  const text = [
    { type: "text-start", id: "t" },
    { type: "text-delta", id: "t", delta: "Done." },
    { type: "text-end", id: "t" }
  ]
  const doStream = () => {
    const isOver = ++turn > turns
    const parts = isOver ? text : numbersBelow(width).map((i) => callOf(turn * width + i))
    const finish = { type: "finish", finishReason: { unified: isOver ? "stop" : "tool-calls" }, usage }
    return Promise.resolve({ stream: ReadableStream.from<object>([...parts, finish]) })
  }
  return { specificationVersion: "v4", provider: "mock", modelId: "mock", supportedUrls: {}, doStream } as never
}

const prepareSdk = (script: Script) => {
  const { check, execute } = countCalls(script)
  const tools = { write: tool({ inputSchema: z.object({ i: z.number() }), execute }) }
  return {
    check,
    tools,
    model: makeSdkModel(script),
    contracts: { write: promiseContract.request({ landsWithin: 0 }) }
  }
}

const interfaces: Readonly<Record<string, (script: Script) => ReturnType<Feature["prepare"]>>> = {
  agent: (script) => Effect.succeed(prepareAgent(script)),
  "agent in a job": (script) =>
    Effect.map(SqliteLog.make(":memory:"), (log) => Session.run(prepareAgent(script), { id: "job", log })),
  "AI SDK": (script) => {
    const { check, contracts, model, tools } = prepareSdk(script)
    const stream = async () => {
      const wrapped = await toolscope(tools, { contracts })
      return streamText({ model, tools: wrapped.tools, prompt: "Go", stopWhen: isStepCount(script.turns + 2) }).text
    }
    return Effect.succeed(Effect.andThen(Effect.promise(stream), check))
  },
  chat: (script) => {
    const { check, ...options } = prepareSdk(script)
    const open = () =>
      createChats({
        ...options,
        log: ":memory:",
        user: () => ({ id: "ada" }),
        inbox: { onPerson: () => {} },
        maxTurns: script.turns + 2
      })
    return Effect.map(
      Effect.acquireRelease(Effect.promise(open), (chats) => Effect.promise(() => chats.close())),
      (chats) =>
        Effect.andThen(
          Effect.promise(() => chats.send("chat", "Go", { owner: "ada", id: "first" })),
          check
        )
    )
  },
  "code mode": (script) => {
    const { turns, width } = script
    const { check, execute } = countCalls(script)
    const code = `for (let turn = 0; turn < ${turns}; turn++)
      await Promise.allSettled(Array.from({ length: ${width} }, (_, i) => tools.write({ i: turn * ${width} + i })))`
    const tools = [Tool.fromPromise("write", { parameters, contract, execute })]
    return Effect.succeed(Effect.andThen(CodeMode.run(code, tools), check))
  }
}

export const modelFeatures: ReadonlyArray<Feature> = Object.entries(interfaces).flatMap(([interfaceName, prepare]) =>
  scripts.map(([name, usualSize, script]) => ({
    name: `${interfaceName}: ${name}`,
    usualSize,
    prepare: (n: number) => prepare(script(n))
  }))
)
