/**
 * A list of choices is a field of the form for hosts that know such fields, and JSON text for older ones.
 */
import { assert, it } from "@effect/vitest"
import { Client, InMemoryTransport } from "@modelcontextprotocol/client"
import { Contract, Question, Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const schema = Schema.Struct({ extras: Schema.Array(Schema.Literals(["cot", "desk", "view"])) })
const Book = Tool.make("book", {
  parameters: Schema.Struct({}),
  success: Schema.String,
  contract: Contract.readOnly,
  handler: () => Effect.map(Question.ask({ prompt: "Which extras?", schema }), ({ extras }) => extras.join("+"))
})

const field = { extras: { type: "array", items: { type: "string", enum: ["cot", "desk", "view"] } } }
const json = { answer: { type: "string", title: "Answer, as JSON" } }

for (const [revision, shows, form, content] of [
  ["2026-07-28", "a multi-select field", field, { extras: ["cot", "view"] as Array<string> }],
  ["2025-11-25", "a multi-select field", field, { extras: ["cot", "view"] as Array<string> }],
  ["2025-06-18", "a field for JSON", json, { answer: '{"extras":["cot","view"]}' }]
] as const) {
  it.live(`a host of ${revision} shows ${shows}`, () =>
    Effect.gen(function* () {
      const [ours, theirs] = InMemoryTransport.createLinkedPair()
      yield* Gateway.serve(ours, { tools: [Book] })
      const host = new Client(
        { name: "host", version: "1" },
        {
          capabilities: { elicitation: { form: {} } },
          supportedProtocolVersions: [revision],
          versionNegotiation: { mode: revision === "2026-07-28" ? "auto" : "legacy" }
        }
      )
      const forms: Array<unknown> = []
      host.setRequestHandler("elicitation/create", ({ params }) => {
        forms.push("requestedSchema" in params && params.requestedSchema.properties)
        return { action: "accept", content }
      })
      yield* Effect.promise(() => host.connect(theirs))
      const result = yield* Effect.promise(() => host.callTool({ name: "book" }))
      assert.deepStrictEqual(forms, [form])
      assert.deepStrictEqual(result.content, [{ type: "text", text: "cot+view" }])
    })
  )
}
