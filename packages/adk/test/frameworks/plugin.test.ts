import { assert, describe, it } from "@effect/vitest"
import { AgentTool, BasePlugin, BaseTool, LlmAgent } from "@google/adk"
import { type Options, readMore, scoped, ToolscopePlugin } from "@toolscope/adk"
import { quorum } from "@toolscope/promise"
import { agentOf, logging, make, modelOf, play, rejection, sessionOf, slow } from "./support.ts"

const ours = (options: Options = {}) => [new ToolscopePlugin(options)]
const oneOf: Options["plan"] = (calls) =>
  quorum(
    1,
    calls.map(({ plan }) => plan)
  )

const unchanged: Record<string, (plugins: Array<any>) => Promise<unknown>> = {
  "a plugin that handles errors and changes responses": (plugins) => {
    const other = new (class extends BasePlugin {
      override onToolErrorCallback = async () => ({ handled: true })
      override afterToolCallback = async ({ result }: any) => ({ seen: result })
    })("other")
    return play(agentOf([make("a", () => Promise.reject(new Error("no"))), make("b", () => "text")]), [
      ...plugins,
      other
    ])
  },
  "an agent as a tool, a long-running tool, and a schema with if, not and contains": (plugins) => {
    const odd = new (class extends BaseTool {
      override _getDeclaration = () => ({
        name: "odd",
        parametersJsonSchema: { if: { not: { contains: {} } }, then: {} }
      })
      runAsync = async () => ({ error: "its own words" })
    })({ name: "odd", description: "odd" })
    const clerk = new AgentTool({ agent: agentOf([make("inner", () => 1)], { name: "clerk" }) })
    return play(agentOf([clerk, make("later", () => ({ status: "pending" }), { isLongRunning: true }), odd]), plugins)
  },
  "an agent that handles errors": (plugins) => {
    const onToolErrorCallback = ({ error }: any) => ({ handled: error.message })
    return play(agentOf([make("a", () => Promise.reject(new Error("no")))], { onToolErrorCallback }), plugins)
  },
  "a transfer": async (plugins) => {
    const model = modelOf([{ name: "transfer_to_agent", args: { agentName: "next" } }])
    return play(
      new LlmAgent({ name: "first", model, subAgents: [agentOf([make("a", () => 1)], { name: "next" })] }),
      plugins
    )
  }
}

it.each(Object.keys(unchanged))("works as ADK does alone: %s", async (name) => {
  const expected = await unchanged[name]!([])
  assert.deepStrictEqual(await unchanged[name]!(ours()), expected)
  assert.deepStrictEqual(
    await unchanged[name]!(ours({ contracts: { a: "irreversible", odd: "readOnly" }, concurrency: 1 })),
    expected
  )
})

it("runs tools without a contract in the order of the model, each right after its guard", async () => {
  const log: Array<string> = []
  const noting =
    (what: string) =>
    ({ tool }: any) =>
      void log.push(`${what} ${tool.name}`)
  const callbacks = { beforeToolCallback: noting("before"), afterToolCallback: noting("after") }
  await play(agentOf([logging(log, "a"), logging(log, "b")], callbacks), ours())
  assert.strictEqual(log.join(), "before a,a starts,a ends,before b,b starts,b ends,after a,after b")
})

it("lets a guard see what an earlier call did", async () => {
  const pay = (name: string) => make(name, ({ state }) => (state.set("paid", name), [name]))
  const beforeToolCallback = ({ context }: any) => (context.state.get("paid") ? { error: "once is enough" } : undefined)
  const session = await sessionOf(agentOf([pay("a"), pay("b")], { beforeToolCallback }), ours())
  await session.send()
  assert.deepStrictEqual(await session.responses(), { a: { results: ["a"] }, b: { error: "once is enough" } })
  assert.deepStrictEqual((await session.stored()).state, { paid: "a" })
})

it("runs reads together, in their place among the tools without a contract", async () => {
  const log: Array<string> = []
  await play(
    agentOf(["write", "a", "b", "last"].map((name) => logging(log, name))),
    ours({ contracts: { a: "readOnly", b: "readOnly" } })
  )
  assert.deepStrictEqual(log, [
    "write starts",
    "write ends",
    "a starts",
    "b starts",
    "a ends",
    "b ends",
    "last starts",
    "last ends"
  ])
})

it("runs the calls of a turn under one plan", async () => {
  assert.deepStrictEqual(
    await play(
      agentOf([make("a", () => 1), slow("b")]),
      ours({ contracts: { a: "readOnly", b: "readOnly" }, plan: oneOf })
    ),
    {
      a: { result: 1 },
      b: { error: "Stopped: 1 of 2 succeeded. Nothing was changed.", outcome: "Cancelled" }
    }
  )
})

describe("a confirmation", () => {
  it.each<Options>([{}, { contracts: { secret: "readOnly" } }])(
    "keeps the responses of its siblings, as callbacks changed them: %o",
    async (options) => {
      let runs = 0
      const afterToolCallback = ({ tool }: any) => (tool.name === "secret" ? { result: "hidden" } : undefined)
      const tools = [make("pay", () => ++runs, { requireConfirmation: true }), make("secret", () => "hunter2")]
      const session = await sessionOf(agentOf(tools, { afterToolCallback }), ours(options))
      await session.send()
      assert.deepStrictEqual([(await session.responses())["secret"], runs], [{ result: "hidden" }, 0])
      const [{ id, name }] = (await session.questions()) as [any]
      const yes = [{ functionResponse: { id, name, response: { confirmed: true } } }]
      await Promise.all([session.send(yes), session.send(yes)])
      assert.deepStrictEqual([(await session.responses())["pay"], runs], [{ result: 1 }, 1])
    }
  )

  it("does not win a quorum, and is withdrawn if it is not needed", async () => {
    const tools = [make("pay", () => 1, { requireConfirmation: true }), logging([], "look")]
    const session = await sessionOf(agentOf(tools), ours({ plan: oneOf }))
    await session.send()
    const { look, pay } = await session.responses()
    assert.deepStrictEqual([look, pay.outcome, await session.questions()], [{ result: "look" }, "Cancelled", []])
  })
})

it("with `scoped`, stores a true response for each call after an abort", async () => {
  const controller = new AbortController()
  const session = await sessionOf(agentOf([slow("pay", () => controller.abort()), slow("next")]), ours())
  await session.send(undefined, scoped(controller.signal))
  const { next, pay } = await session.responses()
  assert.deepStrictEqual([pay.outcome, next.outcome], ["Unknown", "Skipped"])
})

it("cuts a long response, and lets the model read on", async () => {
  const { long } = await play(
    agentOf([make("long", () => `${"x".repeat(9_000)}middle${"y".repeat(9_000)}`)]),
    ours({ resultLimits: { call: 2_000 } })
  )
  assert.isAtMost(JSON.stringify(long).length, 2_000)
  const model = modelOf([{ name: readMore.name, args: { id: /[\da-f-]{36}/.exec(long.result)![0], from: 9_000 } }])
  assert.match((await play(agentOf([readMore], { model }), ours()))[readMore.name].result, /^middle/)
})

it("refuses to run behind another plugin", async () => {
  const error = await rejection(
    play(agentOf([make("a", () => 1)]), [new (class extends BasePlugin {})("guard"), ...ours()])
  )
  assert.include(error.message, "put it before guard")
})
