import { assert, expect, it, vi } from "@effect/vitest"
import { contract, inboxOf, openLog, tool as ownTool } from "@toolscope/promise"
import { jsonSchema, tool } from "ai"
import * as z from "zod"
import * as z3 from "zod/v3"
import { toolscope } from "../src/index.ts"
import { generate, modelOf, said } from "./support.ts"

const inputSchema = z.object({ order: z.string().regex(/^\w+$/) })
const asData = { effect: "destructive", identity: ["order"], once: true } as const
const pay = tool({ inputSchema, execute: () => "paid" })

it("takes the kinds by name, and once as data", async () => {
  await using log = await openLog()
  const contracts = { mail: "request", shell: "command", pay: asData } as const
  const did: Array<string> = []
  const refused = (name: string) =>
    tool({ inputSchema, execute: async (): Promise<string> => Promise.reject({ status: 429, sent: did.push(name) }) })
  const tools = { mail: refused("mail"), shell: refused("shell"), pay: refused("pay") }
  const ts = await toolscope(tools, { contracts, conversation: "kinds", log })
  const turn = (n: number) => Object.keys(tools).map((name) => said(`${name}${n}`, name, { order: "7" }))
  await generate({ model: modelOf(turn(1), turn(2)).model, tools: ts.tools, prompt: "Go" })
  assert.sameMembers(did, ["mail", "mail", "shell", "shell", "pay"])
})

it.each(["once", contract.once, { effect: "destructive", once: true }, { effect: "destructive", once: ["order"] }])(
  "says what to write in place of a wrong once (%#)",
  async (wrong) => {
    await using log = await openLog()
    const made = toolscope({ pay }, { contracts: { pay: wrong as never }, conversation: "7", log })
    await expect(made).rejects.toThrow(/Contract\.once\(\["order"\]\)|"identity": \["order"\], "once": true/)
  }
)

it("refuses once without a log, and the same tools still serve a route that has one", async () => {
  await using log = await openLog()
  const own = ownTool({ name: "pay", parameters: inputSchema, contract: asData, execute: () => "paid" })
  const remedy = '"pay" has once, and needs a log: pass the options conversation and log, or leave the tool out'
  await expect(toolscope({ pay }, { contracts: { pay: asData }, conversation: "7" })).rejects.toThrow(remedy)
  await expect(toolscope({ pay: own })).rejects.toThrow(remedy)
  const { tools } = await toolscope({ pay: own }, { conversation: "7", log })
  const { model, shown } = modelOf([said("a", "pay", { order: "7" })])
  await generate({ model, tools, prompt: "Pay" })
  assert.strictEqual(shown[1]!.at(-1).content[0].output.value, "paid")
})

it("refuses a name that is no parameter, whatever the schema", async () => {
  await using log = await openLog()
  const json = { type: "object", properties: { order: { type: "string", pattern: "^\\d+$" } } } as const
  const schemas = [inputSchema, z3.object({ order: z3.string().regex(/^\d+$/) }), z.object({ order: z.date() })]
  const misspelt = contract.once(["id"])
  for (const schema of [
    ...schemas,
    jsonSchema(json),
    jsonSchema({ $ref: "#/definitions/A", definitions: { A: json } })
  ]) {
    const tools = { pay: tool({ inputSchema: schema as never, execute: () => "paid" }) }
    const options = { conversation: "7", log }
    await expect(toolscope(tools, { ...options, contracts: { pay: misspelt } })).rejects.toThrow('names "id"')
    await toolscope(tools, { ...options, contracts: { pay: asData } })
  }
  for (const parameters of [...schemas, json]) {
    const given = { name: "pay", parameters: parameters as never, execute: () => "paid" }
    assert.throws(() => ownTool({ ...given, contract: misspelt }), TypeError, 'names "id"')
    ownTool({ ...given, contract: asData })
  }
  const mayHaveOrder = [
    z3.object({}).passthrough(),
    z3.object({ note: z3.string().regex(/^\d+$/) }).catchall(z3.number()),
    z.looseObject({ day: z.date() }).refine(() => true),
    { ...json, $ref: "#/$defs/A", $defs: { A: { type: "object", properties: { note: {} } } } }
  ]
  for (const parameters of mayHaveOrder)
    ownTool({ name: "pay", parameters: parameters as never, contract: asData, execute: () => "paid" })
  const strict = { name: "pay", parameters: z3.object({}).strict(), execute: () => "paid" }
  assert.throws(() => ownTool({ ...strict, contract: asData }), TypeError, 'names "order"')
})

it("a toModelOutput that cannot read the JSON of a shared result neither fails the turn nor shows the value", async () => {
  using printed = vi.spyOn(console, "error").mockReturnValue()
  await using log = await openLog(":memory:")
  const linked = tool({
    inputSchema,
    execute: () => ({ link: new URLSearchParams("page=1"), pin: "hidden" }),
    toModelOutput: ({ output }) => ({ type: "text", value: output.link.get("page")! })
  })
  const { tools } = await toolscope({ pay: linked }, { contracts: { pay: asData }, conversation: "linked", log })
  const { model, shown } = modelOf([said("a", "pay", { order: "7" })], [said("b", "pay", { order: "7" })])
  await generate({ model, tools, prompt: "Pay" })
  const read = JSON.stringify(shown[2]!.at(-1))
  assert.include(read, "was not done again")
  assert.notInclude(read, "hidden")
  assert.include(String(printed.mock.calls), "shared result")
})

it("gives the inbox's worker the probes of its tools", async () => {
  await using log = await openLog()
  const asked: Array<unknown> = []
  const probe = async ({ params }: { params: unknown }) => asked.push(params) > 1 || Promise.reject(new Error("down"))
  const lost = tool({ inputSchema, execute: async (): Promise<string> => Promise.reject({ status: 502 }) })
  const open = (conversation: string) =>
    toolscope({ pay: lost }, { contracts: { pay: { ...asData, probe } }, conversation, log })
  await generate({
    model: modelOf([said("a", "pay", { order: "7" })]).model,
    tools: (await open("7")).tools,
    prompt: "Pay"
  })
  await inboxOf(log).work({ tools: (await open("worker")).inboxTools, signal: AbortSignal.timeout(30_000) })
  assert.deepInclude((await inboxOf(log).list({ closed: true })).items[0]!.closed, { as: "happened", through: "probe" })
  assert.deepStrictEqual(asked[1], { order: "7" })
})

const payWith = async (order: object, spellings: ReadonlyArray<unknown>) => {
  await using log = await openLog()
  const paid: Array<unknown> = []
  const inputSchema = jsonSchema<{ order: unknown }>({ type: "object", properties: { order }, required: ["order"] })
  const tools = { pay: tool({ inputSchema, execute: ({ order }) => paid.push(order) }) }
  const ts = await toolscope(tools, { contracts: { pay: asData }, conversation: "7", log })
  const { model, shown } = modelOf(spellings.map((order, i) => said(`c${i}`, "pay", { order })))
  await generate({ model, tools: ts.tools, prompt: "Pay" })
  return { paid, read: JSON.stringify(shown.at(-1)) }
}

it("checks the identity of a jsonSchema(), which the AI SDK only shows to the model", async () => {
  const { paid, read } = await payWith({ type: "string", pattern: "^[1-9]\\d*$" }, ["#1042", 1042, undefined, "1042"])
  assert.deepStrictEqual(paid, ["1042"])
  assert.include(read, "the parameter order must fit")
  assert.deepStrictEqual((await payWith({ type: "integer" }, ["7", 7])).paid, [7])
})

it.each([{ format: "uuid" }, { pattern: "(" }])("does not believe %j, which nobody checks", async (keywords) => {
  await expect(payWith({ type: "string", ...keywords }, [])).rejects.toThrow("give order a pattern")
})
