/** Which identities a model could spell in two ways. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import * as z from "zod"
import { Contract } from "../../src/index.ts"
import { findLooseIdentity } from "../../src/internal/tool/looseIdentity.ts"
import { withMcpInfo } from "../../src/internal/tool/mcpInfo.ts"

const toolWith = (parameters: unknown, contract = Contract.once(["order"])) => ({ name: "pay", contract, parameters })
const inEffect = (order: Schema.Top) => Schema.Struct({ order, card: Schema.String })
const inZod = (order: z.ZodType) => z.object({ order, card: z.string() })
const inJson = (order: object, more = {}) => ({ type: "object", properties: { order }, ...more })

it.each(
  Object.entries({
    "a string": inEffect(Schema.String),
    "a string that is not empty": inEffect(Schema.NonEmptyString),
    "an optional string": inEffect(Schema.optional(Schema.String)),
    "a member of a union": Schema.Union([inEffect(Schema.Int), inEffect(Schema.String)]),
    "a trimmed string of zod": inZod(z.string().trim()),
    "an object of zod with a transform": inZod(z.string()).transform((params) => params),
    "JSON Schema": inJson({ type: ["string", "null"] }),
    "a reference": inJson({ $ref: "#/$defs/Id" }, { $defs: { Id: { type: "string" } } }),
    "the schema of Gemini": inJson({ type: "STRING" })
  })
)("refuses %s, and shows a pattern", (_, parameters) => {
  assert.include(findLooseIdentity(toolWith(parameters)), String.raw`z.string().regex(/^[1-9]\d*$/)`)
})

const isDigits = (text: string) => /^\d+$/.test(text)

it.each(
  Object.entries({
    "a pattern": inEffect(Schema.String.check(Schema.isPattern(/^[a-z0-9-]+$/))),
    "a number": inEffect(Schema.Int),
    literals: inEffect(Schema.Literals(["a", "b"])),
    "a UUID": inZod(z.uuid()),
    "an address": inZod(z.email()),
    "a custom check": inZod(z.string().refine(isDigits)),
    "a custom check behind a transform": inZod(z.string().refine(isDigits)).transform((params) => params),
    "a transform to one spelling": inZod(z.string().transform((text) => text.replace("#", ""))),
    "a pattern in JSON Schema": inJson({ type: "string", allOf: [{ pattern: "^\\d+$" }] }),
    "an unknown schema": undefined
  })
)("accepts %s", (_, parameters) => {
  assert.isUndefined(findLooseIdentity(toolWith(parameters)))
})

it("accepts free text without once, behind a function, and from an MCP server", () => {
  const parameters = inEffect(Schema.String)
  const server = { server: "shop", onlyReads: false, timeout: 0, asksIfPossible: false }
  const tools = [
    toolWith(parameters, Contract.request({ identity: ["order"] })),
    toolWith(
      parameters,
      Contract.once(() => "7")
    ),
    withMcpInfo(toolWith(parameters), server)
  ]
  assert.deepStrictEqual(
    tools.map((tool) => findLooseIdentity(tool)),
    [undefined, undefined, undefined]
  )
})
