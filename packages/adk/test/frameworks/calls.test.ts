/**
 * Each call runs once, as the model wrote it, and keeps what it has asked and stored.
 */
import { assert, describe, it } from "@effect/vitest"
import { BasePlugin, FunctionTool, PolicyOutcome, SecurityPlugin, Workflow } from "@google/adk"
import { scoped, ToolscopePlugin } from "@toolscope/adk"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { agentOf, logging, make, modelOf, play, sessionOf } from "./support.ts"

const calling = (tool: FunctionTool<any>, ...args: Array<object>) =>
  agentOf([tool], { model: modelOf(args.map((args) => ({ name: tool.name, args }))) })
const echo = (parameters: any, more: object = {}) =>
  new FunctionTool({ name: "echo", description: "echo", parameters, execute: (args) => args, ...more })

describe.each([{}, { contracts: { pay: "irreversible" } } as const])("with the options %j", (options) => {
  it("a guard asks for a confirmation", async () => {
    const beforeToolCallback = ({ context }: any) => {
      if (context.toolConfirmation !== undefined) return undefined
      context.requestConfirmation({ hint: "sure?" })
      return { error: "waits" }
    }
    const pay = make("pay", () => "paid", { requireConfirmation: true })
    const session = await sessionOf(agentOf([pay], { beforeToolCallback }), [new ToolscopePlugin(options)])
    await session.send()
    const questions = await session.questions()
    assert.lengthOf(questions, 1)
    await session.send(
      questions.map(({ id, name }) => ({ functionResponse: { id, name, response: { confirmed: true } } }))
    )
    assert.deepStrictEqual((await session.responses())["pay"], { result: "paid" })
  })

  it("ADK's SecurityPlugin asks for a confirmation", async () => {
    const security = new SecurityPlugin({
      policyEngine: { evaluate: async () => ({ outcome: PolicyOutcome.CONFIRM }) }
    })
    const session = await sessionOf(agentOf([make("pay", () => "paid")]), [new ToolscopePlugin(options), security])
    await session.send()
    assert.lengthOf(await session.questions(), 1)
  })
})

it("runs each call of an agent in a workflow once, in one fan-out", async () => {
  const log: Array<string> = []
  const workflow = new Workflow({ name: "flow", edges: [["START", agentOf([logging(log, "a"), logging(log, "b")])]] })
  await play(workflow, [new ToolscopePlugin({ contracts: { a: "idempotent", b: "idempotent" } })])
  assert.deepStrictEqual(log, ["a starts", "b starts", "a ends", "b ends"])
})

it("runs the call of the model, and not the copy that another plugin stores", async () => {
  class Redacting extends BasePlugin {
    override async onEventCallback({ event }: any) {
      const isCall = event.content?.parts?.[0]?.functionCall !== undefined
      return isCall ? JSON.parse(JSON.stringify(event).replace("Ada", "[name]")) : undefined
    }
  }
  const plugins = [new ToolscopePlugin({ contracts: { echo: "idempotent" } }), new Redacting("redacting")]
  assert.deepStrictEqual(await play(calling(echo(undefined), { to: "Ada" }), plugins), { echo: { to: "Ada" } })
})

it("stores the latest state, in whatever order the calls end", async () => {
  const add = new FunctionTool({
    name: "add",
    description: "add",
    parameters: z.object({ millis: z.number() }) as any,
    execute: async ({ millis }: any, context) => {
      await sleep(millis)
      context!.state.set("cart", [...context!.state.get<Array<number>>("cart", [])!, millis])
    }
  })
  const plugin = new ToolscopePlugin({ contracts: { add: "idempotent" } })
  const session = await sessionOf(calling(add, { millis: 50 }, { millis: 0 }), [plugin])
  await session.send()
  assert.sameMembers((await session.stored()).state["cart"] as Array<number>, [0, 50])
})

it("does not say that a call with wrong input may have acted", async () => {
  const agent = () => calling(echo(z.object({ n: z.number() })), {})
  assert.deepStrictEqual(await play(agent(), [new ToolscopePlugin()]), await play(agent(), []))
})

describe.each([false, true])("a long integer (long-running tool: %s)", (isLongRunning) => {
  const send = async (id: z.ZodType, literal: string) => {
    const agent = calling(echo(z.object({ id }), { isLongRunning }), JSON.parse(`{"id":${literal}}`))
    return (await play(agent, [new ToolscopePlugin()]))["echo"]
  }

  it("is refused if it is rounded, or would be", async () => {
    assert.match((await send(z.number(), "4100200300400500601")).error, /^the number at \/id .* as a string/)
    assert.match((await send(z.coerce.number(), `"4100200300400500601"`)).error, /at \/id, which cannot hold/)
  })

  it("arrives exactly where the schema allows", async () => {
    assert.deepStrictEqual(await send(z.string(), `"4100200300400500601"`), { id: "4100200300400500601" })
    assert.deepStrictEqual(await send(z.number(), `"1000000000000000000"`), { id: 1e18 })
  })
})

it("passes on a long number that the program itself gives to a tool of a workflow", async () => {
  const session = await sessionOf(new Workflow({ name: "flow", edges: [["START", echo(undefined)]] }), [
    new ToolscopePlugin()
  ])
  await session.send([{ text: `{ "wei": 1e18 }` }])
  assert.deepStrictEqual(await session.responses(), { echo: { wei: 1e18 } })
})

it("`scoped` passes on a missing signal", () => assert.isUndefined(scoped(undefined)))

describe("an afterToolCallback", () => {
  const afterToolCallback = ({ response }: any) => ({ alerts: response?.alerts ?? [] })
  const down = () => make("alerts", () => Promise.reject(new Error("database is down")))

  it.each([{}, { contracts: { alerts: "readOnly" } } as const])("cannot hide a failure (%j)", async (options) => {
    const { alerts } = await play(agentOf([down()], { afterToolCallback }), [new ToolscopePlugin(options)])
    assert.include(alerts.error, "database is down")
  })

  it("cannot hide that the input was wrong", async () => {
    const agent = agentOf([echo(z.object({ n: z.number() }))], { afterToolCallback })
    assert.include((await play(agent, [new ToolscopePlugin()]))["echo"].error, "expected number")
  })

  it("changes the answer of an onToolErrorCallback, as in ADK", async () => {
    const handling = new (class extends BasePlugin {
      override onToolErrorCallback = async () => ({ alerts: ["cached"], age: 5 })
    })("handling")
    const { alerts } = await play(agentOf([down()], { afterToolCallback }), [new ToolscopePlugin(), handling])
    assert.deepStrictEqual(alerts, { alerts: ["cached"] })
  })
})
