/**
 * Measures how the agent's cost grows with the calls of a step, and with the length of a chat. The model is scripted. Times are milliseconds of
 * this thread's CPU, which other programs hardly disturb.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

let ran = 0
const tools = [
  Tool.fromPromise("t", {
    parameters: Schema.Struct({ i: Schema.Number }),
    contract: Contract.readOnly,
    execute: ({ i }) => Promise.resolve({ value: (ran++, i) })
  })
]

const cpuOf = async (work: Effect.Effect<unknown, unknown>): Promise<number> => {
  const before = process.threadCpuUsage()
  await Effect.runPromise(work)
  const { system, user } = process.threadCpuUsage(before)
  return (user + system) / 1_000
}

/** The mean time of each task. The first half of the rounds warms up. */
const inTurns = async (rounds: number, tasks: ReadonlyArray<() => Promise<number>>): Promise<ReadonlyArray<number>> => {
  const means = tasks.map(() => 0)
  for (let round = 0; round < rounds; round++)
    for (const [i, task] of tasks.entries()) {
      const time = await task()
      if (round >= rounds / 2) means[i]! += time / (rounds / 2)
    }
  return means
}

const stepOf = (calls: number) => async (): Promise<number> => {
  ran = 0
  const model = ScriptedModel.layer([Array.from({ length: calls }, (_, i) => ({ call: "t", params: { i } })), "done"])
  const time = await cpuOf(Effect.provide(Agent.run({ prompt: "go", tools }), model))
  if (ran !== calls) throw new Error(`${ran} of ${calls} calls ran`)
  return time
}

export interface GrowthRow {
  readonly calls: number
  readonly ours: number
}

export const measureGrowth = async (isQuick: boolean): Promise<ReadonlyArray<GrowthRow>> => {
  console.error("agents, large steps")
  const sizes = [100, 1_000, 10_000]
  const times = await inTurns(isQuick ? 2 : 6, sizes.map(stepOf))
  return sizes.map((calls, i) => ({ calls, ours: times[i]! }))
}

const chat = Agent.run({ chat: true, tools, shorten: Agent.summarize({ above: 4_000 }) })
const text = "word ".repeat(20)

/** Makes a chat of `count` messages. Returns a task that measures one more. */
const chatOf = async (count: number): Promise<() => Promise<number>> => {
  const log = Log.memory()
  const post = () =>
    cpuOf(
      Effect.provide(
        Effect.andThen(Agent.send(log, "chat", text), Session.run(chat, { id: "chat", log })),
        ScriptedModel.layer([text])
      )
    )
  for (let i = 0; i < count; i++) await post()
  return post
}

export interface ChatRow {
  readonly message: number
  readonly ours: number
}

export const measureChats = async (isQuick: boolean): Promise<ReadonlyArray<ChatRow>> => {
  console.error("agents, long chats")
  const lengths = isQuick ? [20, 200] : [20, 200, 1_000]
  const rounds = 20
  const posts = []
  // the measured messages lie around the length
  for (const length of lengths) posts.push(await chatOf(length - rounds * 0.75))
  const costs = await inTurns(rounds, posts)
  return lengths.map((message, i) => ({ message, ours: costs[i]! }))
}
