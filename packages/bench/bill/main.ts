/**
 * `npm run bench bill`: what a task costs on Claude, beside `streamText`. The requests are those that `@ai-sdk/anthropic` really
 * builds, but the bill is computed (`price.ts`), with OpenAI's tokenizer o200k_base in place of Claude's.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { isStepCount, streamText, tool, type ToolSet } from "ai"
import * as Effect from "effect/Effect"
import assert from "node:assert"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { installPinned } from "../../eval/peers/install.ts"
import { type Model, playTask } from "./model.ts"
import { computeBill, type CountTokens, type Exchange, textOfBlock, textOfTools } from "./price.ts"
import { makeCodingTask, type Task, tinyTask } from "./tasks.ts"

installPinned(new URL("peer/", import.meta.url), "a tokenizer")
const tokenizer = (await import(new URL("peer/tokenizer.mjs", import.meta.url).href)) as { countTokens: CountTokens }

// Each request repeats the texts of the one before.
const tokensByText = new Map<string, number>()
const countTokens: CountTokens = (text) =>
  tokensByText.get(text) ?? tokensByText.set(text, tokenizer.countTokens(text)).get(text)!

const asyncAfter = "1 second"
const slowCallMillis = 2_000
const caching = { providerOptions: { anthropic: { cacheControl: { type: "ephemeral" } } } }

type Settings = Partial<typeof caching>
type Run = (task: Task, model: Model) => PromiseLike<unknown>

const makeExecute =
  ({ turns }: Task, name: string) =>
  async (input: unknown): Promise<string> => {
    const { isSlow, result } = turns.flat().find((call) => call.name === name && isDeepStrictEqual(call.input, input))!
    if (isSlow === true) await sleep(slowCallMillis)
    return result
  }

const makeSdkTools = (task: Task): ToolSet =>
  Object.fromEntries(
    task.tools.map(({ description, name, parameters }) => [
      name,
      tool({ description, inputSchema: parameters, execute: makeExecute(task, name) })
    ])
  )

const instructionsOf = ({ instructions }: Task) => (instructions === undefined ? {} : { instructions })

const onStreamText =
  (settings: Settings): Run =>
  (task, model) =>
    streamText({
      model,
      ...instructionsOf(task),
      prompt: task.prompt,
      tools: makeSdkTools(task),
      stopWhen: isStepCount(20),
      ...settings
    }).text

const onAgent =
  (settings: Settings, options: { readonly asyncAfter?: typeof asyncAfter } = {}): Run =>
  (task, model) => {
    const tools = task.tools.map(({ contract, description, name, parameters }) =>
      Tool.fromPromise(name, {
        description,
        parameters,
        contract: Contract[contract],
        execute: makeExecute(task, name)
      })
    )
    const agent = Agent.make("coder", { ...instructionsOf(task), tools, ...options })
    return Effect.runPromise(Effect.provide(agent.run(task.prompt), AiSdkModel.layer(model, settings)))
  }

const onChat: Run = async (task, model) => {
  const contracts = Object.fromEntries(task.tools.map(({ contract, name }) => [name, contract]))
  await using chats = await createChats({
    model,
    ...instructionsOf(task),
    tools: makeSdkTools(task),
    contracts,
    log: ":memory:",
    ...caching
  })
  await chats.send("chat", task.prompt, { owner: "ada", id: "first" })
}

/** The first is the baseline. */
const ways: ReadonlyArray<{ readonly name: string; readonly run: Run; readonly isAsync?: boolean }> = [
  { name: "`streamText`", run: onStreamText(caching) },
  { name: "`Agent.make`", run: onAgent(caching) },
  { name: "`createChats`", run: onChat },
  { name: "`Agent.make` with `asyncAfter`", run: onAgent(caching, { asyncAfter }), isAsync: true },
  { name: "`streamText` without `cacheControl`", run: onStreamText({}) },
  { name: "`Agent.make` without `cacheControl`", run: onAgent({}) }
]

/** A way that skips a turn or loses a result would look cheap, so this throws for it. */
const assertWholeTask = ({ turns }: Task, exchanges: ReadonlyArray<Exchange>, isAsync: boolean): void => {
  const calls = turns.flat()
  const waits = isAsync ? calls.filter(({ isSlow }) => isSlow).length : 0
  assert.strictEqual(exchanges.length, turns.length + 1 + waits, "the number of requests")
  const lastPrompt = exchanges
    .at(-1)!
    .body.messages.flatMap(({ content }) => content.map(textOfBlock))
    .join("\n")
  for (const { name, result } of calls)
    assert(
      lastPrompt.includes(result) || lastPrompt.includes(JSON.stringify(result)),
      `the model has not read a result of ${name}`
    )
}

for (const task of [makeCodingTask(countTokens), tinyTask]) {
  const rows = []
  for (const { isAsync = false, name, run } of ways) {
    const { exchanges, model } = playTask(task)
    await run(task, model)
    assertWholeTask(task, exchanges, isAsync)
    rows.push({ name, exchanges, ...computeBill(exchanges, countTokens) })
  }
  const baseline = rows[0]!
  const toolTokens = countTokens(textOfTools(baseline.exchanges[0]!.body))
  console.log(
    `\n${countTokens(task.instructions ?? "")} tokens of instructions, and ${task.tools.length} tools of ${toolTokens} tokens:\n`
  )
  console.log(`| ${task.title} | requests | input tokens | bill, as a multiple |\n| --- | ---: | ---: | ---: |`)
  for (const { exchanges, inputTokens, name, price } of rows)
    console.log(
      `| ${name} | ${exchanges.length} | ${inputTokens.toLocaleString("en")} | ${(price / baseline.price).toFixed(2)} |`
    )
}
