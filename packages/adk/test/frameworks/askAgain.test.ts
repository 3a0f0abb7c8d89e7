import { assert, describe, it } from "@effect/vitest"
import {
  BaseLlm,
  BasePlugin,
  type Event,
  FunctionTool,
  getFunctionCalls,
  LlmAgent,
  type LlmRequest,
  ParallelAgent as Stock
} from "@google/adk"
import { type Options, ParallelAgent, ToolscopePlugin } from "@toolscope/adk"
import { contract, openLog } from "@toolscope/promise"
import * as z from "zod"
import { sessionOf } from "./support.ts"

const name = "adk_request_confirmation"

/** Each agent's model asks for its orders at once, and keeps the responses that it reads. */
const shop = () => {
  const paid: Array<string> = []
  const requests: Record<string, Array<Array<unknown>>> = {}
  const pay = new FunctionTool({
    name: "pay",
    description: "Pays",
    parameters: z.object({ order: z.string().regex(/^\w+$/) }) as never,
    requireConfirmation: true,
    execute: ({ order }: any) => (paid.push(order), `paid ${order}`)
  })
  const clerk = (name: string, orders: Array<string>, more: object = {}) => {
    const own: Array<Array<unknown>> = (requests[name] = [])
    const model = new (class extends BaseLlm {
      async *generateContentAsync({ contents }: LlmRequest): AsyncGenerator<any, void> {
        const responses = contents.flatMap(({ parts = [] }) => parts.flatMap((part) => part.functionResponse ?? []))
        own.push(responses.map(({ response }) => response?.["result"] ?? "refused"))
        const calls = orders.map((order) => ({ functionCall: { name: "pay", args: { order } } }))
        yield { content: { role: "model", parts: own.length === 1 ? calls : [{ text: "done" }] } }
      }
      connect(): never {
        throw new Error("not live")
      }
    })({ model: "scripted" })
    return new LlmAgent({ name, model, tools: [pay], ...more })
  }
  return { clerk, paid, requests }
}

const ordersIn = (event: Event) =>
  getFunctionCalls(event).flatMap((call): Array<[string, string]> =>
    call.name === name ? [[Object(call.args).originalFunctionCall.args.order, call.id!]] : []
  )

/** Each method returns the orders whose confirmations its run shows. Decisions use the ids that were shown first. */
const chatWith = async (agent: object, options: Options = {}, others: Array<BasePlugin> = []) => {
  const plugin = new ToolscopePlugin({ contracts: { pay: "irreversible" }, askAgain: true, ...options })
  const session = await sessionOf(agent, [plugin, ...others])
  const ids = new Map<string, string>()
  const send = async (parts: Array<object>) => {
    const shown: Array<[string, string]> = []
    for await (const event of session.events(parts)) shown.push(...ordersIn(event))
    for (const [order, id] of shown) if (!ids.has(order)) ids.set(order, id)
    return shown.map(([order]) => order).sort()
  }
  const decide = (confirmed: boolean, orders: Array<string>) =>
    send(orders.map((order) => ({ functionResponse: { id: ids.get(order) ?? order, name, response: { confirmed } } })))
  return {
    session,
    say: (text = "go") => send([{ text }]),
    allow: (...orders: Array<string>) => decide(true, orders),
    deny: (...orders: Array<string>) => decide(false, orders)
  }
}

it("shows the open confirmations after each decision, and asks the model after the last", async () => {
  const { clerk, paid, requests } = shop()
  const { allow, deny, say } = await chatWith(clerk("clerk", ["1", "2", "3"]))
  assert.deepStrictEqual(
    [await say(), await allow("unknown"), await allow("1"), await allow("1"), await deny("3"), await allow("2")],
    [["1", "2", "3"], ["1", "2", "3"], ["2", "3"], ["2", "3"], ["2"], []]
  )
  assert.deepStrictEqual([paid, requests], [["1", "2"], { clerk: [[], ["paid 1", "refused", "paid 2"]] }])
})

it("is off by default, so ADK asks the model", async () => {
  const { clerk, requests } = shop()
  const { allow, say } = await chatWith(clerk("clerk", ["1", "2"]), { askAgain: undefined })
  await say()
  assert.deepStrictEqual([await allow("1"), requests], [[], { clerk: [[], ["paid 1"]] }])
})

it("lets the user leave the confirmations behind with another message", async () => {
  const { clerk, paid, requests } = shop()
  const { allow, say } = await chatWith(clerk("clerk", ["1", "2", "3"]))
  await say()
  await allow("1")
  assert.deepStrictEqual([await say("Never mind"), await allow("unknown")], [[], []])
  assert.deepStrictEqual([paid, requests["clerk"]!.length], [["1"], 3])
})

it("ends the run as ADK's own question does, and shows it to the other plugins", async () => {
  const seen: Array<Event> = []
  const other = new (class extends BasePlugin {
    override onEventCallback = async ({ event }: { event: Event }) => void seen.push(event)
  })("other")
  let ends = 0
  const agent = shop().clerk("clerk", ["1"], { afterAgentCallback: () => void ends++ })
  const { allow, say, session } = await chatWith(agent, {}, [other])
  await say()
  await allow("unknown")
  const { events } = await session.stored()
  const asking = (all: Array<Event>) =>
    all
      .filter((event) => ordersIn(event).length > 0)
      .map(({ actions, author, content, customMetadata, longRunningToolIds }) =>
        JSON.parse(JSON.stringify({ actions, author, content, customMetadata, longRunningToolIds }))
      )
  const [first] = asking(events)
  assert.deepStrictEqual(asking(events), [first, first])
  assert.deepStrictEqual([asking(seen), ends], [[first, first], 0])
})

it("pays once if two decisions cross, and both are sent again", async () => {
  await using log = await openLog()
  const { clerk, paid, requests } = shop()
  const { allow, say } = await chatWith(clerk("clerk", ["1", "2"]), { log })
  await say()
  await Promise.all([allow("1"), allow("2")])
  assert.deepStrictEqual([await allow("1", "2"), paid.toSorted()], [[], ["1", "2"]])
  assert.sameMembers(requests["clerk"]!.at(-1)!, ["paid 1", "paid 2"])
})

it("works with `once`", async () => {
  await using log = await openLog()
  const { clerk, paid } = shop()
  const { allow, say } = await chatWith(clerk("clerk", ["1", "2"]), {
    contracts: { pay: contract.once(["order"]) },
    log
  })
  await say()
  assert.deepStrictEqual([await allow("2"), await allow("1"), paid], [["1"], [], ["2", "1"]])
})

describe.each([
  ["our", ParallelAgent],
  ["ADK's", Stock]
])("under %s ParallelAgent", (_, Parallel) => {
  it("each branch shows its own confirmations, and its model waits only for those", async () => {
    const { clerk, paid, requests } = shop()
    const subAgents = [clerk("x", ["1", "2"]), clerk("y", ["3"])]
    const { allow, say, session } = await chatWith(new Parallel({ name: "both", subAgents }))
    // ADK continues only the branch to which a decision belongs
    assert.deepStrictEqual(
      [await say(), await allow("unknown"), await allow("1"), requests],
      [["1", "2", "3"], ["1", "2", "3"], ["2"], { x: [[]], y: [[]] }]
    )
    assert.deepStrictEqual([await allow("3"), requests], [[], { x: [[]], y: [[], ["paid 3"]] }])
    assert.deepStrictEqual([await allow("2"), requests["x"], paid], [[], [[], ["paid 1", "paid 2"]], ["1", "3", "2"]])
    const { events } = await session.stored()
    const places = events.flatMap((event) => ordersIn(event).map(([order]) => `${order} ${event.branch}`))
    assert.sameMembers([...new Set(places)], ["1 both.x", "2 both.x", "3 both.y"])
  })
})

it("must be a boolean", () =>
  assert.throws(
    () => new ToolscopePlugin({ askAgain: "yes" as never }),
    TypeError,
    'new ToolscopePlugin(): askAgain must be true or false, got "yes"'
  ))
