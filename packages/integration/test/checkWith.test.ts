/**
 * A model may look a write up, and then repeat it once. The same scripts run under an agent and under both kinds of adapters.
 */
import { Turns } from "@toolscope/adapter"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { CodeMode } from "@toolscope/code"
import { Contract, Inbox, Log, Session, Tool } from "@toolscope/core"
import { generateText, isStepCount, tool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { Effect, Logger, Record } from "effect"
import { describe, expect, it } from "vitest"
import * as z from "zod"
import { inThisThread } from "../../code/test/world.ts"

type Script = ReadonlyArray<ReadonlyArray<string>>

const makeDesk = (landsWithin = 5_000) => {
  const did: Array<string> = []
  const times: Array<number> = []
  const does = (name: string, answer: () => unknown) => async () => (did.push(name), times.push(Date.now()), answer())
  const down = () => Promise.reject(Object.assign(new Error("down"), { status: 503 }))
  const answers = { file: down, search: () => [], broken: down, weather: () => "rain" }
  const checkWith = ["search", "broken"]
  const contracts = Record.map(answers, (_, name) =>
    name === "file" ? ({ effect: "additive", checkWith, landsWithin } as const) : ({ effect: "none" } as const)
  )
  const executes = Record.map(answers, (answer, name) => does(name, answer))
  const tools = Record.collect(executes, (name, execute) =>
    Tool.fromPromise(name, { contract: Contract.make(contracts[name]), execute })
  )
  return { did, times, contracts, executes, tools }
}
type Desk = ReturnType<typeof makeDesk>

const run = <A, E>(effect: Effect.Effect<A, E>) => Effect.runPromise(Effect.provide(effect, Logger.layer([])))
const playing = (script: Script) =>
  ScriptedModel.byPlace([...script.map((turn) => turn.map((call) => ({ call, after: 1 }))), "Done."])
const agent =
  (options: object) =>
  async ({ tools }: Desk, script: Script) =>
    JSON.stringify(
      (await run(Effect.provide(Agent.run({ prompt: "File it", tools, ...options }), playing(script)))).history
    )

/** Each returns all that the model has read. */
const loops = {
  agent: agent({}),
  "agent with early reads": agent({ early: true }),
  "AI SDK": async ({ contracts, executes }: Desk, script: Script) => {
    await using ts = await toolscope(
      Record.map(executes, (execute) => tool({ inputSchema: z.object({}), execute })),
      { contracts }
    )
    const doGenerate = [...script, []].map((turn, i) => ({
      content: turn.map((toolName, j) => ({ type: "tool-call", toolCallId: `c${i}_${j}`, toolName, input: "{}" })),
      finishReason: { unified: "tool-calls" },
      usage: { inputTokens: {}, outputTokens: {} },
      warnings: []
    }))
    const model = new MockLanguageModelV4({ doGenerate: async () => doGenerate.shift() as never })
    return JSON.stringify(
      (await generateText({ model, tools: ts.tools, prompt: "File it", stopWhen: isStepCount(9) })).responseMessages
    )
  },
  "a framework that runs the calls of a response one by one": async ({ contracts, executes }: Desk, script: Script) => {
    const [turns, read] = [new Turns("test", { contracts }), [] as Array<unknown>]
    for (const turn of script)
      for (const name of turn) {
        const request = { conversation: "7", turn, id: `c${read.length}`, tool: name, input: {} }
        read.push((await turns.join({ ...request, run: executes[name as "file"] })).message)
      }
    return read.join()
  }
}

const parse = (text: string): Script => text.split(" ").map((turn) => turn.split("+"))
const filings = ({ did }: Desk) => did.filter((name) => name === "file").length

describe.each(Object.entries(loops))("%s", (_, loop) => {
  it.each([
    ["file search file", 2],
    ["file file search file", 2],
    ["file search file file", 2],
    ["file search file+file", 2],
    ["file search file search file", 3],
    ["search file file", 1],
    ["file weather file", 1],
    ["file broken file", 1],
    ["file search+file", 1]
  ])("%s files %i times", async (script, count) => {
    const desk = makeDesk()
    expect(await loop(desk, parse(script))).toMatch(/look with search or broken; if it is not there/i)
    expect(filings(desk)).toBe(count)
  })

  it("only the named read waits until the write can no longer land", async () => {
    const desk = makeDesk()
    await loop(desk, parse("file weather search"))
    expect(desk.times.map((time) => Math.floor((time - desk.times[0]!) / 1_000))).toEqual([0, 0, 5])
  })

  it("a read that would wait over a minute is not advised, runs at once, and does not count", async () => {
    const desk = makeDesk(90_000)
    expect(await loop(desk, parse("file search file"))).not.toMatch(/look with/i)
    expect([desk.did, desk.times[1]! - desk.times[0]! < 1_000]).toEqual([["file", "search"], true])
  })
})

it("a look allows no further repeat after one that has succeeded", async () => {
  const desk = makeDesk()
  const File = Tool.fromPromise("file", {
    contract: Contract.make(desk.contracts.file),
    execute: async () => (filings(desk) === 0 ? desk.executes.file() : desk.did.push("file"))
  })
  await loops.agent({ ...desk, tools: [File, ...desk.tools.slice(1)] }, parse("file search file file"))
  expect(filings(desk)).toBe(2)
})

it("the third failure advises no further repeat, which the session would refuse", async () => {
  expect(await loops.agent(makeDesk(), parse("file search file search file"))).toContain("It keeps failing")
})

it("the inbox entry stays open, and names the read", async () => {
  const log = Log.memory()
  const job = Session.run(Agent.run({ prompt: "File it", tools: makeDesk().tools }), { id: "s", log })
  await run(Effect.provide(job, playing(parse("file search file"))))
  expect((await run(Inbox.list(log))).items.map(({ repeatedAfter }) => repeatedAfter).sort()).toEqual([
    "search",
    undefined
  ])
})

it("a replayed look allows no repeat, and a new one does", async () => {
  const [desk, log] = [makeDesk(), Log.memory()]
  const Ask = Tool.make("ask", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })
  const job = Session.run(Agent.run({ prompt: "File it", tools: [...desk.tools, Ask] }), { id: "s", log }).pipe(
    Effect.provide(playing(parse("file search ask file search file")))
  )
  await run(Effect.flip(job))
  await run(Session.answer(log, "s", (await run(Session.questions(log, "s")))[0]!.id, true))
  await run(job)
  expect(desk.did).toEqual(["file", "search", "search", "file"])
})

it("the search of a sub-agent or of a program allows its caller no repeat", async () => {
  const desk = makeDesk()
  const Scout = Agent.asTool("scout", { tools: desk.tools, languageModel: playing([["search"]]) })
  const looks = [
    { call: "scout", params: { task: "Look" } },
    { call: "run_code", params: { code: "await tools.search({})" } }
  ]
  const job = Agent.run({ prompt: "File it", tools: [...desk.tools, Scout, CodeMode.tool(desk.tools)] })
  await run(
    inThisThread()(Effect.provide(job, ScriptedModel.layer([[{ call: "file" }], looks, [{ call: "file" }], "Done."])))
  )
  expect(desk.did).toEqual(["file", "search", "search"])
})

it("an adapter refuses a name that is no read", async () => {
  const contracts = { file: { effect: "additive", checkWith: ["serach"] }, search: "readOnly" } as const
  const one = tool({ inputSchema: z.object({}), execute: () => 1 })
  expect(() => new Turns("test", { contracts })).toThrow("write one of search")
  await expect(toolscope({ file: one, search: one }, { contracts })).rejects.toThrow("write one of search")
})

it("a read that is withheld from the model is not advised", async () => {
  const desk = makeDesk()
  const readWith = (...names: ReadonlyArray<string>) =>
    agent({ tools: Effect.succeed(desk.tools.filter(({ name }) => names.includes(name))) })(desk, parse("file file"))
  expect(await readWith("file")).not.toMatch(/look with/i)
  expect(await readWith("file", "search")).toContain("Look with search;")
})
