/**
 * Measures Toolscope's own agent for `npm run bench`, and prints JSON: a whole step beside the frameworks, the growth of a step with its calls, and a
 * message to a long chat. Contenders take turns in one process. Times are milliseconds of CPU, which other programs hardly disturb.
 */
import { createRequire } from "node:module"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { cpuOf, each, execute, frameworks, type Step } from "./frameworkSteps.ts"

const isQuick = process.argv.includes("--quick")

// the copy that the agent uses
const require = createRequire(new URL("../../agent/", import.meta.url))
const [Effect, Schema] = [require("effect/Effect"), require("effect/Schema")]

const parameters = Schema.Struct({ i: Schema.Number })
const tools = [Tool.fromPromise("t", { parameters, contract: Contract.readOnly, execute: execute as never })]
const ours: Step = (calls) => {
  const model = ScriptedModel.layer([each(calls, (i) => ({ call: "t", params: { i } })), "done"])
  return Effect.runPromise(Effect.provide(Agent.run({ prompt: "go", tools }), model))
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

const peers = ["ai-sdk", "langgraph", "openai-agents"]
const contenders = [ours]
for (const name of peers) contenders.push((await frameworks[name]!())[0])
const steps = []
for (const calls of [5, 100]) {
  console.error(`agents, ${calls} calls`)
  const tasks = contenders.map((step) => () => cpuOf(step, calls))
  const [own, ...others] = await inTurns(isQuick ? 10 : 40, tasks)
  steps.push({ calls, ours: own, peers: Object.fromEntries(peers.map((name, i) => [name, others[i]])) })
}

console.error("agents, large steps")
const sizes = [100, 1_000, 10_000]
const times = await inTurns(
  isQuick ? 2 : 6,
  sizes.map((calls) => () => cpuOf(ours, calls))
)
const growth = sizes.map((calls, i) => ({ calls, ours: times[i] }))

console.error("agents, long chats")
const lengths = isQuick ? [20, 200] : [20, 200, 1_000]
const chat = Agent.run({ chat: true, tools, shorten: Agent.summarize({ above: 4_000 }) })
const text = "word ".repeat(20)

/** Makes a chat of `count` messages. Returns a task that measures one more. */
const chatOf = async (count: number): Promise<() => Promise<number>> => {
  const log = Log.memory()
  const post = (): Promise<unknown> =>
    Effect.runPromise(
      Effect.provide(
        Effect.andThen(Agent.send(log, "chat", text), Session.run(chat, { id: "chat", log })),
        ScriptedModel.layer([text])
      )
    )
  for (let i = 0; i < count; i++) await post()
  return async () => {
    const before = process.threadCpuUsage()
    await post()
    const { system, user } = process.threadCpuUsage(before)
    return (user + system) / 1_000
  }
}
const rounds = 20
const posts = []
// the measured messages lie around the length
for (const length of lengths) posts.push(await chatOf(length - rounds * 0.75))
const costs = await inTurns(rounds, posts)

console.log(JSON.stringify({ steps, growth, chats: lengths.map((message, i) => ({ message, ours: costs[i] })) }))
