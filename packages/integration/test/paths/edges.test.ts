/**
 * Cases that concern one path, or two paths side by side, and so have no row in the table.
 */
import { Client } from "@modelcontextprotocol/client"
import { InMemoryTransport } from "@modelcontextprotocol/server"
import { afterEach, assert, it, vi } from "@effect/vitest"
import { Turns } from "@toolscope/adapter"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import { atomic } from "@toolscope/promise"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import { format } from "node:util"
import { inThisThread } from "../../../code/test/world.ts"
import { chatOf, type Route, subAgent } from "./chats.ts"
import { call, settle, sleep } from "./path.ts"
import { makeWorld } from "./rules.ts"

afterEach(() => void vi.restoreAllMocks())

const listen = () => {
  const printed = vi.spyOn(console, "error").mockReturnValue()
  return () => format(...printed.mock.calls.flat())
}

const userOf = (toModelOutput: (value: any) => Tool.ModelOutput) =>
  Tool.make("user", {
    contract: Contract.readOnly,
    handler: () => Effect.succeed({ name: "Ada", pin: 7 }),
    toModelOutput
  })

const throwing = (message: string) => () => {
  throw new Error(message)
}

it("finishes an approved call beside a sub-agent that has lost a tool", async () => {
  const beside: Route = {
    options: (tools, setup) => ({
      tools: [tools[0]!, ...subAgent.options(tools.slice(1), setup).tools]
    }),
    calls: ([first, ...rest], setup) => [first!, ...subAgent.calls(rest, setup)]
  }
  const { did, write } = makeWorld()
  const mail = write("mail", {
    contract: { effect: "destructive" },
    approval: "always",
    execute: async (_, { signal }) => (await sleep(200), signal.throwIfAborted(), did.push("mail"))
  })
  const pay = write("pay", { approval: "always" })
  await using chat = await chatOf(beside, false).open({ tools: [mail, write("book"), pay] })
  await chat.turn(call("mail"), call("book"), call("pay"))
  await chat.deploy!([mail, pay])
  await chat.approve!(true, "mail")
  assert.deepStrictEqual([did, await chat.inbox!()], [["book", "mail"], []])
})

const programInToolkit = async (tool: Tool.Tool<string, any, any, any, never>) => {
  const { layer, toolkit } = AiTools.toToolkit([CodeMode.tool([tool])])
  const model = ScriptedModel.layer([[{ call: "run_code", params: { code: "return tools.user()" } }]])
  const answer = LanguageModel.generateText({ prompt: "Who?", toolkit }).pipe(Effect.provide([layer, model]))
  return (await Effect.runPromise(inThisThread()(answer) as Effect.Effect<any>)).toolResults[0].result
}

it("hides fields from a program that a model calls through a toolkit", async () => {
  assert.deepStrictEqual(await programInToolkit(userOf(({ name }) => name)), { value: "Ada" })
})

it("warns if toModelOutput throws in a program", async () => {
  const printed = listen()
  await programInToolkit(userOf(throwing("a bug in a program")))
  assert.include(printed(), "a bug in a program")
})

const atGateway = (tool: Tool.Any) =>
  Effect.gen(function* () {
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    const host = new Client({ name: "host", version: "1.0.0" })
    yield* Gateway.serve(ours, { tools: [tool] })
    yield* Effect.promise(() => host.connect(theirs))
    return (yield* Effect.promise(() => host.callTool({ name: "user" }))).content
  }).pipe(Effect.scoped, Effect.runPromise)

it("gives a host the files of toModelOutput", async () => {
  const files = userOf(() => [
    { type: "file", mediaType: "image/png", data: new Uint8Array([1, 2, 3]) },
    { type: "file", mediaType: "application/pdf", data: "AQID", fileName: "a b.pdf" },
    { type: "file", mediaType: "image/png", data: new URL("https://example.com/a.png") }
  ])
  assert.deepStrictEqual(await atGateway(files), [
    { type: "image", data: "AQID", mimeType: "image/png" },
    { type: "resource", resource: { uri: "attachment:a%20b.pdf", mimeType: "application/pdf", blob: "AQID" } },
    { type: "resource_link", uri: "https://example.com/a.png", name: "file", mimeType: "image/png" }
  ])
})

it("gives a host no value if toModelOutput throws", async () => {
  const printed = listen()
  const content = JSON.stringify(await atGateway(userOf(throwing("a bug at the gateway"))))
  assert.include(content, "do not repeat it")
  assert.notInclude(content, "Ada")
  assert.include(printed(), "a bug at the gateway")
})

it.each([
  ["plan throws", { plan: throwing("a bug in plan") }, /option plan threw.*a bug in plan/s],
  ["plan returns nothing", { plan: () => undefined }, /no call of a turn runs/],
  ["plan is refused", { plan: ([first]: any) => atomic(first.plan) }, /no call of a turn runs.*undo/],
  ["onReport throws", { onReport: throwing("a bug in onReport") }, /option onReport threw.*a bug in onReport/s]
])("warns if an adapter's %s", async (_, options, expected) => {
  const printed = listen()
  const turns = new Turns("paths", options as never)
  await turns.join({ conversation: "7", turn: "1", id: "a", tool: "pay", input: {}, run: async () => "paid" })
  await settle()
  assert.match(printed(), expected)
})
