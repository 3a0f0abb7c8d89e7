/**
 * A program never goes wrong in silence, and a model's program sees only what the model may see.
 */
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { describe, expect, it } from "vitest"
import { CodeMode } from "../src/index.ts"
import { endOf, inThisThread, programOf, run } from "./world.ts"

const sink = (contract = Contract.irreversible) => {
  const got: Array<unknown> = []
  const parameters = Schema.Struct({ it: Schema.Unknown })
  return {
    got,
    tools: [Tool.make("send", { parameters, contract, handler: ({ it }) => Effect.succeed(got.push(it)) })]
  }
}
const valueOf = async (code: string) => {
  const { error, value } = await run(code)
  return error ?? value
}

describe("the order", () => {
  const withResource = Contract.make({ effect: "additive", resource: "document" })
  it.each([
    [Contract.irreversible, {}],
    [Contract.irreversible, { budget: { calls: 99 } }],
    [Contract.irreversible, { concurrency: 2 }],
    [withResource, {}]
  ])("of calls is that of the program: %#", async (contract, options) => {
    const { got, tools } = sink(contract)
    await run("await Promise.all([1, 2, 3, 4, 5].map((it) => tools.send({ it })))", { tools, ...options })
    expect(got).toEqual([1, 2, 3, 4, 5])
  })

  it("of the fan-outs that a handler starts is that of the handler", async () => {
    const { got, tools } = sink()
    const started = Effect.forEach([1, 2, 3], (it) => Fanout.start(Plan.call(tools[0]!, { it })))
    const handler = () => Effect.orDie(Effect.flatMap(started, (all) => Effect.forEach(all, ({ report }) => report)))
    await Effect.runPromise(
      Fanout.call(Tool.composite("all", { tools, handler: () => Effect.asVoid(Effect.scoped(handler())) }), {})
    )
    expect(got).toEqual([1, 2, 3])
  })

  it.each([0, 10])("of timers of %i ms is that in which they were set", async (millis) => {
    const code = `let seen = ""; for (const c of "abcde") setTimeout(() => (seen += c), ${millis}); await sleep(99); seen`
    expect(await valueOf(code)).toBe("abcde")
  })
})

describe("the result", () => {
  it.each([
    "async function main() { return 7 }\nawait main()",
    "main()\nasync function main() { await sleep(1); return 7 }",
    "(async () => 7)();",
    "const n = 7\nif (n > 1) n\nelse 0",
    "try { await Promise.reject(1) } catch { 7 } finally { 8 }",
    "const unused = () => tools.get()\nawait tools.get()\nreturn 7"
  ])("of %j is 7", async (code) => expect(await valueOf(code)).toBe(7))

  it.each([
    "const A = 1\nasync function main() { await tools.pay() }",
    "const pay = () => tools.pay()\nconst main = async () => pay()\nconsole.log('start')",
    "const first = await tools.get()\nasync function main() { await tools.pay(first) }",
    "const A = 1\nfunction main() { return A }\nmain",
    "async function main() { await tools.pay() }\nreturn main"
  ])("of %j is a refusal, before any call", async (code) => {
    const { error, lines } = await run(code)
    expect([error, lines]).toEqual([expect.stringContaining("never called"), []])
  })
})

describe("values", () => {
  it.each([
    "`${p}`",
    '"owed: " + p',
    "JSON.stringify({ p })",
    "[p].join()",
    "p.toString()",
    "p * 2",
    "structuredClone([p])"
  ])("a promise in %s throws before it reaches a tool", async (text) => {
    const { got, tools } = sink()
    const { error } = await run(`const p = tools.get(); await tools.send({ it: ${text} })`, { tools })
    expect([error, got]).toEqual([expect.stringContaining("await it first"), []])
  })

  it("bytes arrive as bytes, also in a replay", async () => {
    const file = { name: "[2 bytes]", parts: [new Uint8Array([0, 255]), Buffer.from("Grüße")] }
    const tools = [Tool.make("file", { contract: Contract.readOnly, handler: () => Effect.succeed(file) })]
    const Ask = Tool.make("ask", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })
    const code = `const { name, parts } = await tools.file(); await tools.ask(); [name, parts[0], new TextDecoder().decode(parts[1])]`
    const log = Log.memory()
    const program = Session.run(programOf(code, [...tools, Ask]), { id: "s", log }).pipe(inThisThread())
    await Effect.runPromise(Effect.ignore(program))
    const [question] = await Effect.runPromise(Session.questions(log, "s"))
    const end = await Effect.runPromise(Effect.andThen(Session.answer(log, "s", question!.id, true), program))
    expect(endOf(end).value).toEqual(["[2 bytes]", [0, 255], "Grüße"])
  })

  it("text can be encoded, and values cloned", async () => {
    const code = `const a = { d: new Date(5), m: new Map([[1, [2]]]) }, b = structuredClone(a); b.m.get(1).push(3)
      return [new TextEncoder().encode("ü"), a.m.get(1), b.d.getTime()]`
    expect(await valueOf(code)).toEqual([[195, 188], [2], 5])
  })

  it("async recursion reaches a depth of 300", async () =>
    expect(await valueOf("const f = async (n) => (n === 0 ? 0 : 1 + (await f(n - 1))); f(300)")).toBe(300))
})

describe("a format for a locale", () => {
  it("is that of Intl", async () => {
    const values = `[0, -0, 1.0005, 1.005, 999.9995, -0.0001, 1234567.891, 1e21, 1e-7, 10, 1000, NaN, -Infinity, -(10n ** 20n),
      [1e3, null], ...[0, 1804161605000, 1804204800000].map((ms) => new Date(ms))]`
    const expected = (eval(values) as Array<any>).map((one) => one.toLocaleString("en-US", { timeZone: "UTC" }))
    expect(await valueOf(`${values}.map((one) => one.toLocaleString())`)).toEqual(expected)
  })

  it.each([
    '(1.5).toLocaleString("de")',
    '(1n).toLocaleString(undefined, { style: "percent" })',
    '[1000].toLocaleString("fr")',
    'new Date().toLocaleDateString("en-GB")',
    'new Date().toLocaleTimeString("en-US", { timeZone: "Asia/Tokyo" })',
    '"ä".localeCompare("z", "sv")',
    '"i".toLocaleUpperCase("tr")'
  ])("throws for %s", async (code) => expect(await valueOf(code)).toMatch(/TypeError: \w+ (knows only|does not know)/))
})

describe("a tool with toModelOutput", () => {
  const staff = (more: object = {}) => [
    Tool.make("staff", {
      contract: Contract.irreversible,
      handler: () => Effect.succeed({ desk: "4B", salary: 91 }),
      toModelOutput: (value: any) => `desk ${value.desk}`,
      ...more
    })
  ]

  it("gives a model's program that output, as its declaration says", async () => {
    expect((await run("tools.staff()", { tools: staff(), author: "model" })).value).toBe("desk 4B")
    const failed = await run("await tools.staff(); throw 1", { tools: staff(), author: "model" })
    expect(failed.calls[0].returned).toBe('"desk 4B"')
    expect(CodeMode.tool(staff()).description).toContain("staff(): Promise<string>")
  })

  it("gives the whole value to the application's program, or with wholeInPrograms", async () => {
    const own = Fanout.call(CodeMode.tool(staff()), { code: "tools.staff()" })
    expect((await Effect.runPromise(inThisThread()(own))).value).toHaveProperty("salary")
    const tools = staff({ wholeInPrograms: true })
    expect((await run("tools.staff()", { tools, author: "model" })).value).toHaveProperty("salary")
  })

  it("gives nothing if that function throws, and is not retried", async () => {
    const tools = staff({ toModelOutput: (value: any) => value.missing.field })
    const { error, outcomes } = await run("retry(3, () => tools.staff())", { tools, author: "model" })
    expect([error, outcomes]).toEqual([expect.stringContaining("do not repeat it"), ["staff Succeeded remain"]])
  })
})
