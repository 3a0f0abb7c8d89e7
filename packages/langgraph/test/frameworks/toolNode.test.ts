import { assert, describe, it } from "@effect/vitest"
import { AIMessage, ToolMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { Command, getCurrentTaskInput, interrupt, MemorySaver, Send, StateGraph } from "@langchain/langgraph"
import { ToolNode as Stock } from "@langchain/langgraph/prebuilt"
import { currentContext, scoped, ToolNode } from "@toolscope/langgraph"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import {
  answering,
  asked,
  asking,
  graphOf,
  input,
  make,
  needing,
  rejection,
  resume,
  said,
  slow,
  State,
  thread,
  world
} from "./support.ts"

describe("parallel interrupts", () => {
  it("all appear, each gets its own answer, and a finished sibling runs once", async () => {
    const { acts, asks, log } = world()
    const [graph, config] = [graphOf(new ToolNode([asks("a"), asks("b"), asks("c"), acts("pay")])), thread()]
    const first = await graph.invoke(input("a", "b", "c", "pay"), config)
    assert.sameMembers(asked(first), ["a", "b", "c"])
    const second = await graph.invoke(answering(first, "b"), config)
    assert.sameMembers(asked(second), ["a", "c"])
    assert.deepStrictEqual(said(await graph.invoke(answering(second, "a", "c"), config)), ["a", "b", "c", "pay"])
    assert.deepStrictEqual(log, ["pay", "b=for b", "a=for a", "c=for c"])
  })

  it("refuse an answer without an id, also when the thread continues later", async () => {
    const { asks, log } = world()
    const [graph, config] = [graphOf(new ToolNode([asks("a"), asks("b"), asks("c")])), thread()]
    const first = await graph.invoke(input("a", "b", "c"), config)
    assert.strictEqual((await rejection(graph.invoke(resume(true), scoped(config)))).name, "UnknownInterruptError")
    assert.deepStrictEqual(log, [])
    const assertRefused = async (next: any) =>
      assert.include((await rejection(graph.invoke(next, config))).message, "Answer each by its id")
    await assertRefused(resume(true))
    await assertRefused(null)
    assert.deepStrictEqual(asked(await graph.invoke(answering(first, "a", "c"), config)), ["b"])
    await assertRefused(null)
    await graph.invoke(answering(first, "b"), config)
    assert.deepStrictEqual(log, ["a=for a", "c=for c", "b=for b"])
  })

  it.each([true, false])("do not give a used answer to the next question of a task (scoped: %s)", async (isScoped) => {
    const { asks, log } = world()
    const graph = graphOf(new ToolNode([asks("a"), asks("b")], { tasks: false }))
    const config = isScoped ? scoped(thread()) : thread()
    await graph.invoke(input("a", "b"), config)
    const second = await graph.invoke(resume(true), config)
    assert.include((await rejection(graph.invoke(null, config))).message, "Answer by its id")
    await graph.invoke(answering(second, "b"), config)
    assert.deepStrictEqual(log, ["a=true", "a=true", "b=for b"])
  })

  it("take one answer after the other without ids, if they differ", async () => {
    const form = make("form", () => `${String(interrupt("name"))} of ${String(interrupt("city"))}`)
    const [graph, config] = [graphOf(new ToolNode([form])), thread()]
    await graph.invoke(input("form"), config)
    await graph.invoke(resume("Ada"), config)
    assert.deepStrictEqual(said(await graph.invoke(resume("Lille"), config)), ["Ada of Lille"])
  })

  it.each([true, false])("take an answer without an id if only one is asked (scoped: %s)", async (isScoped) => {
    const { acts, asks, log } = world()
    const [graph, config] = [graphOf(new ToolNode([asks("a"), acts("pay")])), isScoped ? scoped(thread()) : thread()]
    await graph.invoke(input("a", "pay"), config)
    await graph.invoke(resume(true), config)
    assert.deepStrictEqual(log, ["pay", "a=true"])
  })

  it("do not win a quorum", async () => {
    const { asks } = world()
    const state = await graphOf(new ToolNode([asks("a"), slow("b", 100)], { plan: needing(1) })).invoke(
      input("a", "b"),
      thread()
    )
    assert.deepStrictEqual([asked(state), said(state)[1]], [[], "b"])
    assert.include(said(state)[0], "stopped while it waited for a person")
  })
})

/** Each case returns what a user can see. */
const unchanged: Record<string, (Node: any) => Promise<unknown>> = {
  "a Command with a Send, while another call waits": async (Node) => {
    const { asks, log } = world()
    const rename = make(
      "rename",
      ({ toolCallId }) =>
        new Command({
          update: { user: "Bob", messages: [new ToolMessage("renamed", toolCallId)] },
          goto: new Send("next", { x: 1 })
        })
    )
    const graph = new StateGraph(State)
      .addNode("tools", new Node([rename, asks("a")]), { ends: ["next"] })
      .addNode("next", (given: any) => (log.push(`next ${given.x}`), {}))
      .addEdge("__start__", "tools")
      .compile({ checkpointer: new MemorySaver() })
    const config = thread()
    const state = await graph.invoke(answering(await graph.invoke(input("rename", "a"), config), "a"), config)
    return [state.user, said(state), log]
  },
  "a handoff to the parent": async (Node) => {
    const { asks, log } = world()
    const handoff = make("handoff", () => new Command({ graph: Command.PARENT, goto: "next" }))
    const inner = new StateGraph(State)
      .addNode("tools", new Node([handoff, asks("a")]))
      .addEdge("__start__", "tools")
      .compile()
    const graph = new StateGraph(State)
      .addNode("inner", inner, { ends: ["next"] })
      .addNode("next", () => (log.push("next"), {}))
      .addEdge("__start__", "inner")
      .compile({ checkpointer: new MemorySaver() })
    const config = thread()
    await graph.invoke(answering(await graph.invoke(input("handoff", "a"), config), "a"), config)
    return log
  },
  "ToolRuntime and getCurrentTaskInput": async (Node) => {
    const look = make("look", (runtime) =>
      [runtime.state.user, runtime.context.tenant, runtime.toolCallId, getCurrentTaskInput<any>().user].join()
    )
    return said(
      await graphOf(new Node([look, world().acts("a")])).invoke(input("look", "a"), {
        ...thread(),
        context: { tenant: "t1" }
      })
    )
  },
  "stream modes other than updates": async (Node) => {
    const writes = make("writes", ({ writer }) => (writer("hello"), "written"))
    const streamMode = ["messages", "custom", "tools", "values"] as any
    const modes: Array<string> = []
    for await (const [mode] of (await graphOf(new Node([writes, world().acts("a")])).stream(input("writes", "a"), {
      ...thread(),
      streamMode
    })) as any)
      modes.push(mode)
    return modes.sort()
  },
  "a subgraph that asks, in a tool": async (Node) => {
    const inner = new StateGraph(State)
      .addNode("ask", () => ({ user: interrupt<string, string>("a") }))
      .addEdge("__start__", "ask")
      .compile()
    const tools = [make("a", async () => (await inner.invoke({ messages: [] })).user), world().acts("b")]
    const [graph, config] = [graphOf(new Node(tools)), thread()]
    return said(await graph.invoke(answering(await graph.invoke(input("a", "b"), config), "a"), config))
  },
  "a tool that runs the same node": async (Node) => {
    const node: any = new Node([
      world().acts("a"),
      make("outer", async () => said(await node.invoke(input("a"))).join())
    ])
    return said(await graphOf(node).invoke(input("outer", "a"), thread()))
  },
  "time travel": async (Node) => {
    const { acts, log } = world()
    const [graph, config] = [graphOf(new Node([acts("a"), acts("b", 20)])), thread()]
    await graph.invoke(input("a", "b"), config)
    for await (const state of graph.getStateHistory(config))
      if (state.next[0] === "tools") return [said(await graph.invoke(null, state.config)), log]
    throw new Error("no checkpoint")
  },
  "handleToolErrors: false with a retryPolicy": async (Node) => {
    let attempts = 0
    const flaky = make("flaky", () => (++attempts === 1 ? Promise.reject(new Error("once")) : "second try"))
    const retryPolicy = { initialInterval: 1, jitter: false, logWarning: false }
    return said(
      await graphOf(new Node([flaky, world().acts("a")], { handleToolErrors: false }), { retryPolicy }).invoke(
        input("flaky", "a"),
        thread()
      )
    )
  },
  "wrong input, an unknown tool, and a schema with if, not and contains": async (Node) => {
    const schema: any = {
      type: "object",
      properties: { tags: { type: "array", contains: { const: "x" }, not: { maxItems: 0 } } },
      if: { required: ["a"] },
      then: { required: ["b"] }
    }
    const calls = [{ tags: ["x"] }, { a: 1 }].map((args, i) => ({ id: String(i), name: "odd", args }))
    const node = new Node([tool(() => "ran", { name: "odd", schema })])
    return said({
      messages: await node.invoke([
        new AIMessage({ content: "", tool_calls: [...calls, { id: "2", name: "none", args: {} }] })
      ])
    })
  },
  "artifacts, generators and error messages of the tool": async (Node) => {
    const schema = z.object({})
    const tools = [
      tool(() => ["text", { big: 1 }], { name: "pair", schema, responseFormat: "content_and_artifact" }),
      tool(
        async function* () {
          yield 1
          return "last"
        },
        { name: "yields", schema }
      ),
      make(
        "own",
        ({ toolCallId }) => new ToolMessage({ content: "sold out", status: "error", tool_call_id: toolCallId })
      )
    ]
    return (await new Node(tools).invoke([asking("pair", "yields", "own")])).map(
      ({ artifact, content, status }: any) => [content, artifact, status]
    )
  }
}

it.each(Object.keys(unchanged))("works as LangGraph's own node does: %s", async (name) => {
  assert.deepStrictEqual(await unchanged[name]!(ToolNode), await unchanged[name]!(Stock))
})

it("runs the Sends of a step under one plan", async () => {
  const node = new ToolNode([world().acts("a"), slow("b")], { contracts: { b: "readOnly" }, plan: needing(1) })
  const graph = new StateGraph(State)
    .addNode("tools", node)
    .addConditionalEdges("__start__", (state: any) =>
      state.messages[0].tool_calls.map((call: any) => new Send("tools", { ...state, lg_tool_call: call }))
    )
  assert.deepStrictEqual(said(await graph.compile().invoke(input("a", "b"))), [
    "a",
    "Error: Stopped: 1 of 2 succeeded. Nothing was changed."
  ])
})

describe("an abort", () => {
  const aborting = () => {
    const controller = new AbortController()
    const { log } = world()
    const pay = make("pay", async () => (controller.abort(), await sleep(100), log.push("pay"), "paid"))
    const node = new ToolNode([slow("look"), pay, make("next", () => log.push("next"))], {
      contracts: { look: "readOnly" }
    })
    return { graph: graphOf(node), config: thread(), log, signal: controller.signal }
  }

  it("with `scoped` waits for the calls, and stores a true message for each", async () => {
    const { config, graph, log, signal } = aborting()
    await graph.invoke(input("look", "pay"), scoped({ ...config, signal }))
    const [look, pay] = said((await graph.getState(config)).values)
    assert.deepStrictEqual(log, ["pay"])
    assert.include(look, "Nothing was changed")
    assert.match(pay!, /The call answered after that.*\npaid$/)
  })

  it("without it makes the next message of the thread wait", async () => {
    const { config, graph, log, signal } = aborting()
    await rejection(graph.invoke(input("look", "pay"), { ...config, signal }))
    await graph.invoke(input("next"), config)
    assert.deepStrictEqual(log, ["pay", "next"])
  })

  it("does not make a call act twice when the thread continues", async () => {
    const { config, graph, log, signal } = aborting()
    await rejection(graph.invoke(input("pay", "next"), { ...config, signal }))
    assert.match(said(await graph.invoke(null, config))[0]!, /paid$/)
    assert.deepStrictEqual(
      log.filter((name) => name === "pay"),
      ["pay"]
    )
  })
})

it("keeps a budget over the steps of a thread, until the thread is ended", async () => {
  const { acts, log } = world()
  const node = new ToolNode([acts("a"), acts("b")], { budget: { attempts: 2 } })
  const [graph, config] = [graphOf(node), thread()]
  const again = (id: string) => ({
    messages: [
      new AIMessage({ content: "", tool_calls: ["a", "b"].map((name) => ({ id: id + name, name, args: {} })) })
    ]
  })
  await graph.invoke(again("1"), config)
  assert.include(said(await graph.invoke(again("2"), config)).at(-1), "Not started: budget exceeded")
  await node.drained()
  node.end(config.configurable.thread_id)
  await graph.invoke(again("3"), config)
  assert.lengthOf(log, 4)
})

it("advises a fix only if the call has changed nothing", async () => {
  const fails = (name: string) => make(name, () => Promise.reject(new Error("no")))
  const [read, write] = said(
    await new ToolNode([fails("read"), fails("write")], {
      contracts: { read: "readOnly", write: "irreversible" }
    }).invoke(input("read", "write"))
  )
  assert.strictEqual(read, "Error: no\n Please fix your mistakes.")
  assert.match(write!, /^Error: no. The error does not say whether anything was changed[^\n]*$/)
})

it("checks the answer itself, retries, and gives the tool its context", async () => {
  const count = make("count", () => (currentContext()!.attempt === 1 ? Promise.reject(new Error("busy")) : "5"))
  const settings = { count: { retry: 1, result: z.string() }, wrong: { result: z.number() } }
  const node = new ToolNode([count, make("wrong", () => "5")], { contracts: { count: "readOnly" }, settings })
  const [right, wrong] = said(await node.invoke(input("count", "wrong")))
  assert.strictEqual(right, "5")
  assert.match(wrong!, /^Error: .*expected number/)
})

it("cuts long results only if asked, and lets the model read on", async () => {
  const long = make("long", () => `${"x".repeat(60_000)}middle${"y".repeat(60_000)}`)
  assert.lengthOf(said(await new ToolNode([long]).invoke(input("long")))[0]!, 120_006)
  const node = new ToolNode([long], { resultLimits: { call: 2_000 } })
  const [short] = said(await node.invoke(input("long")))
  assert.isAtMost(short!.length, 2_000)
  const call = { id: "2", name: "toolscope_read_more", args: { id: /[\da-f-]{36}/.exec(short!)![0], from: 60_000 } }
  assert.match((await node.invoke([new AIMessage({ content: "", tool_calls: [call] })]))[0].content, /^middle/)
})

it("refuses a contract for a tool that it does not have", () => {
  assert.throws(
    () => new ToolNode([slow("look")], { contracts: { lok: "readOnly" } }),
    'unknown tool in contracts "lok"'
  )
})

it("starts nothing in a graph that lacks the private keys", async () => {
  const { acts, log } = world()
  const error = await rejection(new ToolNode([acts("a")]).invoke(input("a"), { metadata: { langgraph_node: "tools" } }))
  assert.match(error.message, /does not support this version of @langchain\/langgraph, which lacks __pregel_task_id/)
  assert.deepStrictEqual(log, [])
})

class ClientError extends Error {
  readonly status = 404
  readonly config = { method: "GET", url: "/?key=hunter2" }
}

it("a returned error of a client loses its request", async () => {
  const find = tool(() => ({ error: new ClientError("gone") }), { name: "find", schema: z.object({}) })
  const message = new AIMessage({ content: "", tool_calls: [{ id: "a", name: "find", args: {} }] })
  const { messages } = await new ToolNode([find]).invoke({ messages: [message] })
  assert.deepStrictEqual(JSON.parse(messages[0].content), { error: { name: "Error", message: "gone", status: 404 } })
})
