import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { describe, expect, it } from "vitest"
import * as z from "zod"
import { CodeMode } from "../src/index.ts"
import { typeOf } from "../src/internal/typeOf.ts"
import { run } from "./world.ts"

const handler = () => Effect.die("not called")

it("declares the types, descriptions and undos of the tools", () => {
  const Order = Schema.Struct({ id: Schema.String, total: Schema.Number, status: Schema.Literals(["late", "sent"]) })
  const { description } = CodeMode.tool([
    Tool.make("find_orders", {
      description: "Lists orders",
      parameters: Schema.Struct({ email: Schema.String.annotate({ description: "Of the customer" }) }),
      success: Schema.Array(Order),
      contract: Contract.readOnly,
      handler
    }),
    Tool.fromPromise("hotel-book", {
      description: "Books */ a room.\nReally.",
      parameters: z.object({ nights: z.int().min(1).default(1) }),
      success: z.object({ id: z.string().nullable() }),
      contract: Contract.compensable({ compensate: () => Effect.void }),
      execute: async () => ({ id: null })
    }),
    Tool.make("save", { contract: Contract.idempotent, handler })
  ])
  expect(description.slice(description.indexOf("declare const tools"))).toMatchInlineSnapshot(`
    "declare const tools: {
      /** Lists orders. Reads. */ find_orders(p: { /** Of the customer */ email: string }): Promise<{ id: string; total: number; status: "late" | "sent" }[]>
      /** Books * / a room. Really. Can be undone. */ "hotel-book"(p: { /** Integer. @minimum 1 @default 1 */ nights?: number }): Promise<{ id: string | null }>
      /** Cannot be undone; safe to repeat. */ save(): Promise<unknown>
    }"
  `)
})

it("declares the descriptions of numbers, dates and classes, also if they are optional", () => {
  class Price extends Schema.Class<Price>("Price")({ net: Schema.Int }, { description: "Without tax" }) {}
  const parameters = Schema.Struct({
    amount: Schema.optional(Schema.Number.annotate({ description: "In cents" })),
    due: Schema.NullOr(Schema.Date.annotate({ description: "In UTC" })),
    price: Price
  })
  const { description } = CodeMode.tool([Tool.make("bill", { parameters, contract: Contract.readOnly, handler })])
  expect(description).toMatch(/In cents \*\/ amount.*In UTC \*\/ due.*Without tax \*\/ price/)
})

describe("a JSON Schema", () => {
  it.each([
    [{ type: ["string", "null"] }, "string | null"],
    [{ type: "array", items: { anyOf: [{ const: 1 }, { type: "boolean" }] } }, "(1 | boolean)[]"],
    [{ type: "array", prefixItems: [{ type: "string" }], items: { type: "number" } }, "[string, ...number[]]"],
    [{ type: "object", additionalProperties: { type: "number" } }, "{ [key: string]: number }"],
    [
      { allOf: [{ properties: { a: true } }, { properties: { "b c": false }, required: ["b c"] }] },
      '({ a?: unknown } & { "b c": never })'
    ],
    [{ $ref: "#/$defs/T", $defs: { T: { properties: { next: { $ref: "#/$defs/T" } } } } }, "{ next?: unknown }"],
    [{ $ref: "https://example.com/elsewhere" }, "unknown"],
    [
      { properties: { a: { enum: [{ toString: 1 }], default: { toString: 1 } } } },
      '{ /** @default {"toString":1} */ a?: {"toString":1} }'
    ],
    [{ anyOf: [{ enum: [{ toString: 1 }] }] }, '{"toString":1}'],
    [undefined, "unknown"]
  ])("%j", (schema, type) => {
    expect(typeOf(schema)).toBe(type)
  })

  it("stays small if its references double at each level", () => {
    const level = (n: number) => ({ properties: { a: { $ref: `#/$defs/${n + 1}` }, b: { $ref: `#/$defs/${n + 1}` } } })
    expect(typeOf({ $ref: "#/$defs/0", $defs: Array.from({ length: 40 }, (_, n) => level(n)) }).length).toBeLessThan(
      50_000
    )
  })
})

it("only names 200 tools, and lets a program look their types up", async () => {
  const parameters = Schema.Struct({ query: Schema.String.annotate({ description: "A long description. ".repeat(5) }) })
  const tools = Array.from({ length: 200 }, (_, n) =>
    Tool.make(`tool_${n}`, {
      description: n === 7 ? "Finds invoices" : "Other",
      parameters,
      contract: Contract.readOnly,
      handler
    })
  )
  const { description } = CodeMode.tool(tools)
  expect(description.length).toBeLessThan(5_000)
  expect(description).toMatch(/describeTools[^]*tool_199/)
  const { value } = await run(`return describeTools("tool_1", "invoice")`, { tools })
  expect(value.match(/tool_\d+(?=\(p: )/g)).toEqual(["tool_1", "tool_7"])
})

it("calls a tool whose name needs an escape, and refuses one that a program could not call", async () => {
  const named = (name: string) => Tool.make(name, { contract: Contract.readOnly, handler: () => Effect.succeed(1) })
  expect((await run(String.raw`return tools["a\"b"]()`, { tools: [named('a"b')] })).value).toBe(1)
  expect(() => CodeMode.tool([named("then")])).toThrow('a program cannot call a tool named "then": rename it')
})

it("refuses an invalid limit by its name", () => {
  expect(() => CodeMode.tool([], { sandbox: { memory: 64 } })).toThrow("sandbox.memory must be between 2097152 and")
  expect(() => CodeMode.tool([], { sandbox: { fuel: 1 } as never })).toThrow("sandbox.fuel is no limit")
})
