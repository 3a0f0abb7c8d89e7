/**
 * `npm run bench trips`: the round trips to PostgreSQL for which a request with stored writes waits, beside a workflow of DBOS.
 *
 * Trips that run side by side count once. Each figure is the least of nine requests, because load only adds.
 */
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { Contract } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import { contract, openLog } from "@toolscope/promise"
import { generateText, tool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { Effect, Layer, ManagedRuntime, Schema } from "effect"
import { LanguageModel, Tool, Toolkit } from "effect/ai"
import assert from "node:assert"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { startPostgres } from "../../durable/test/postgres.ts"
import { installPinned } from "../../eval/peers/install.ts"
import { countTripsInARow, startNetwork } from "../../proof/outside/once/network.ts"

interface Contender extends AsyncDisposable {
  /** Serves one request, which makes this many writes at once. */
  readonly serve: (writes: number) => Promise<unknown>
}

let orders = 0
let written = 0
const write = async (): Promise<number> => ++written
const newOrders = (count: number) => Array.from({ length: count }, () => ({ order: ++orders }))

const openRoute = async (url: string, pay: typeof contract.irreversible): Promise<Contender> => {
  const log = await openLog(url)
  const own = { pay: tool({ inputSchema: z.object({ order: z.number() }), execute: write }) }
  const usage = {
    inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 1, text: 1, reasoning: 0 }
  }
  const serve = async (writes: number) => {
    const content = newOrders(writes).map(
      (input) =>
        ({ type: "tool-call", toolCallId: `c${input.order}`, toolName: "pay", input: JSON.stringify(input) }) as const
    )
    const finishReason = { unified: "tool-calls", raw: undefined } as const
    const model = new MockLanguageModelV4({ doGenerate: { content, finishReason, usage, warnings: [] } })
    const { tools } = await toolscope(own, { conversation: "route", log, contracts: { pay } })
    return generateText({ model, tools, prompt: "Pay" })
  }
  return { serve, [Symbol.asyncDispose]: () => log.close() }
}

const openLoop = async (url: string, pay: Contract.Contract): Promise<Contender> => {
  const shape = { parameters: Schema.Struct({ order: Schema.Number }), success: Schema.Number }
  const toolkit = Toolkit.make(Tool.make("pay", shape).annotate(AiTools.Contract, pay))
  const app = ManagedRuntime.make(
    Layer.merge(toolkit.toLayer({ pay: () => Effect.promise(write) }), PostgresLog.layer(url))
  )
  const serve = (writes: number) =>
    LanguageModel.generateText({ prompt: "Pay", toolkit }).pipe(
      AiTools.runCalls(),
      AiTools.conversation("loop"),
      Effect.provide(ScriptedModel.layer(() => newOrders(writes).map((params) => ({ call: "pay", params })))),
      app.runPromise
    )
  return { serve, [Symbol.asyncDispose]: () => app.dispose() }
}

installPinned(new URL("peer/", import.meta.url), "DBOS")
const { openDbos } = await import(new URL("peer/dbos.mjs", import.meta.url).href)

const contenders: Record<string, (url: string) => Promise<Contender>> = {
  "a route on the AI SDK": (url) => openRoute(url, contract.request({ identity: ["order"] })),
  "the same with `once`": (url) => openRoute(url, contract.once(["order"])),
  "a loop with `runCalls`": (url) => openLoop(url, Contract.request({ identity: ["order"] })),
  "that loop with `once`": (url) => openLoop(url, Contract.once(["order"])),
  "a workflow of DBOS": (url) => openDbos(url, write)
}

await using postgres = await startPostgres()
console.log("| | one write | five writes |\n| --- | ---: | ---: |")
for (const [name, open] of Object.entries(contenders)) {
  using network = await startNetwork(postgres.newDatabase(), 25)
  await using contender = await open(network.url)
  const count = async (writes: number): Promise<number> => {
    const chains: Array<number> = []
    for (let request = 0; request < 12; request++) {
      await sleep(100)
      const [start, before] = [performance.now(), written]
      await contender.serve(writes)
      assert.strictEqual(written - before, writes)
      chains.push(countTripsInARow(network.trips.filter((trip) => trip.start >= start)))
    }
    // the first requests open connections, and prepare statements
    return Math.min(...chains.slice(3))
  }
  console.log(`| ${name} | ${await count(1)} | ${await count(5)} |`)
}
