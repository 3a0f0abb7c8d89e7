import { assert, describe, it } from "@effect/vitest"
import { ToolMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { ToolNode, toolscopeMiddleware } from "@toolscope/langgraph"
import { AIMessage, createAgent, createMiddleware, fakeModel } from "langchain"
import * as z from "zod"
import { asking, make, said } from "./support.ts"

const asWrites = (tools: Array<any>) => ({
  contracts: Object.fromEntries(tools.map(({ name }) => [name, "irreversible" as const]))
})
const inAgent = async (
  tools: Array<any>,
  message: AIMessage,
  more: Array<any> = [toolscopeMiddleware(asWrites(tools))]
) => {
  const model = fakeModel().respond(message).respond(new AIMessage("done"))
  return said(await createAgent({ model, tools, middleware: more }).invoke({ messages: "go" }))
}
const inNode = async (tools: Array<any>, message: AIMessage) =>
  said(await new ToolNode(tools, asWrites(tools)).invoke({ messages: [message] }))

describe.each([
  ["ToolNode", inNode],
  ["createAgent", inAgent]
])("in %s", (_, run) => {
  const find = async (id: z.ZodType, literal: string, keepsText = false) => {
    const text = `{"id":${literal}}`
    const raw = { id: "1", type: "function" as const, function: { name: "find", arguments: text } }
    const message = new AIMessage({
      content: "",
      tool_calls: [{ id: "1", name: "find", args: JSON.parse(text) }],
      additional_kwargs: keepsText ? { tool_calls: [raw] } : {}
    })
    const schema = z.object({ id })
    return (await run([tool(({ id }) => `${typeof id} ${String(id)}`, { name: "find", schema })], message))[0]!
  }

  it("no tool runs with a rounded integer", async () => {
    for (const keepsText of [false, true])
      assert.match(
        await find(z.number(), "4100200300400500601", keepsText),
        /^Error: the number at \/id .* as a string/
      )
    assert.match(await find(z.coerce.number(), `"4100200300400500601"`), /^Error: .* at \/id, which cannot hold/)
  })

  it("a long integer arrives exactly where the schema allows", async () => {
    assert.strictEqual(await find(z.string(), `"4100200300400500601"`), "string 4100200300400500601")
    assert.strictEqual(await find(z.coerce.bigint(), `"4100200300400500601"`), "bigint 4100200300400500601")
    assert.strictEqual(await find(z.number(), `"1000000000000000000"`), "number 1000000000000000000")
    assert.strictEqual(await find(z.number(), "1000000000000000000", true), "number 1000000000000000000")
  })

  it("a tool may have acted if it passes wrong input to another", async () => {
    const inner = tool(() => "", { name: "inner", schema: z.object({ n: z.number() }) })
    const [told] = await run([make("outer", () => inner.invoke({} as never))], asking("outer"))
    assert.match(told!, /It may have happened/)
  })

  it("a call without a name does not keep its siblings from running", async () => {
    assert.strictEqual((await run([make("a", () => "ran")], asking("a", "")))[0], "ran")
  })
})

it("createAgent reports wrong input in its own words", async () => {
  const [told] = await inAgent([tool(() => "", { name: "a", schema: z.object({ n: z.number() }) })], asking("a"))
  assert.match(told!, /^Error invoking tool 'a'.*Please fix the error and try again.$/s)
})

it("later middleware recognises a tool by its identity", async () => {
  const erase = make("erase", () => "erased")
  const guard = createMiddleware({
    name: "guard",
    wrapToolCall: (request, handler) =>
      request.tool === erase ? new ToolMessage("blocked", request.toolCall.id!) : handler(request)
  })
  assert.deepStrictEqual(await inAgent([erase], asking("erase"), [toolscopeMiddleware(), guard]), ["blocked"])
  assert.strictEqual(await erase.invoke({}), "erased")
})
