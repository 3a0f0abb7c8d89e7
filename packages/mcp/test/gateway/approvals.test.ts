/**
 * An approval through the host's form covers exactly what runs.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as z from "zod"
import { connect, textOf } from "./host.ts"

const shop = () => {
  const ran: Array<unknown> = []
  const handler = (params: unknown) => Effect.sync(() => (ran.push(params), "done"))
  const parameters = z.object({ to: z.string(), euros: z.number(), notify: z.boolean().default(true) })
  const Refund = Tool.make("refund", { parameters, contract: Contract.irreversible, approval: "always", handler })
  return { ran, tools: [Refund, Tool.make("mail", { contract: Contract.irreversible, handler })] }
}

describe("an approval at the gateway", () => {
  it.live("shows invisible characters and defaults, takes an edit, and tells the model", () =>
    Effect.gen(function* () {
      const { ran, tools } = shop()
      const messages: Array<string> = []
      const forms = [{ euros: 80 }, { params: '{"euros": "80"}' }, { params: '{"euros": 80}' }]
      const { call } = yield* connect(tools, {
        elicit: ({ message }) => {
          messages.push(message)
          return { action: "accept", content: { approved: true, ...forms.shift() } }
        }
      })
      const result = yield* call("refund", { to: "a\u200bda", euros: 800 })
      assert.include(messages[0], 'The tool will get: {"to":"a\\u200bda","euros":800,"notify":true}')
      assert.include(messages[1], "/euros: this is a parameter of the call")
      assert.include(messages[2], "/params/euros: ")
      assert.deepStrictEqual(ran, [{ to: "a\u200bda", euros: 80, notify: true }])
      assert.match(JSON.stringify(result.content), /changed the parameters.*euros\\":80\b/)
    })
  )

  it.live("expires, and with approveFirst nothing of its plan has acted by then", () =>
    Effect.gen(function* () {
      const { ran, tools } = shop()
      const elicit = () => new Promise<never>(() => {})
      const { call } = yield* connect(tools, { elicit, approvalExpires: 50, approveFirst: true })
      const all = [
        { id: "mail", call: "mail" },
        { id: "refund", call: "refund", params: { to: "ada", euros: 8 } }
      ]
      assert.include(textOf(yield* call("fanout", { toolscope: 1, plan: { all } })), "nobody answered in time")
      assert.deepStrictEqual(ran, [])
    })
  )
})
